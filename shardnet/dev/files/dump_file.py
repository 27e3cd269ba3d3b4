"""The files of `--load-state` and `--dump-state`, which hold the accounts of shard 0 in anvil's format.

The size limits of the JSON-RPC methods do not apply to them, so that every file that is saved can be loaded.
"""

from __future__ import annotations

import gzip
import io
import os
import shutil
import time
from pathlib import Path

import trio

from node.hosting.dumps import OversizedDump, dumped_block, read_within, unwrap_dump
from node.rpc.errors import RpcError
from node.rpc.methods.dev.state_dump import parse_dump
from primitives.errors import InvalidControl, InvalidQuery, OriginFailed, StartupRefused, StorageFailed
from primitives.genesis import Genesis
from shard.engines import DEFAULT_ENGINE, make_engine
from shard.executor.executor import ShardExecutor
from shard.executor.queries.dump import Dumper
from shard.executor.queries.reads import ShardReader
from shard.executor.store.schema import StateReader
from shardnet.dev.database import UndoDatabase
from shardnet.dev.network import DevNetwork

_OWN_START = b'{"block":null,'
CHAINS_FIELD = b'"shardnet"'
"""The JSON key under which `shardnet-anvil --state` adds its chains to a dump."""
FILE_BYTES_MAX = 1024**3
"""Size limit of a dump, also after decompression. It does not apply to a file that shardnet has saved."""


def read_dump(path: Path, option: str) -> bytes:
    """Return the JSON in a dump's file, as UTF-8. Raise StartupRefused if it is too large, or else OSError or ValueError."""
    with path.open("rb") as file:
        return read_open_dump(file, path, option)


def read_open_dump(file: io.BufferedReader, path: Path, option: str) -> bytes:
    """Return the JSON in the open file at `path`, as `read_dump` does."""
    size = os.fstat(file.fileno()).st_size  # 0 for a pipe
    remedy = f"give {option} a dump with only the accounts that you need, without blocks and transactions"
    try:
        bytes_max = max(size, FILE_BYTES_MAX) if file.peek(len(_OWN_START)).startswith(_OWN_START) else FILE_BYTES_MAX
        if size > bytes_max:
            raise OversizedDump
        return unwrap_dump(read_within(file, bytes_max), FILE_BYTES_MAX).encode()
    except OversizedDump:
        raise StartupRefused(f"{path} holds over {FILE_BYTES_MAX:,} bytes: {remedy}") from None
    except MemoryError:
        raise StartupRefused(f"{path} does not fit into memory: {remedy}") from None


async def load_dump(network: DevNetwork, path: Path, option: str = "--load-state") -> int:
    """Load the accounts of a state dump into shard 0. Return the dump's block number, or 0 if it names none or has no contracts.

    Raise StartupRefused if the file is malformed or has a forbidden value. `option` is the flag that gave the file.
    """
    try:
        # An empty file is left by a network that was killed before its first save.
        text = await trio.to_thread.run_sync(read_dump, path, option) or b'{"accounts": {}}'
        operations = parse_dump(text, network.genesis.parameters.rules, is_limited=False)
        await network.backend.controls.load(0, operations)
    except OSError as error:
        raise StartupRefused(f"{path} cannot be read ({error.strerror}): name another file with {option}") from error
    except (RpcError, ValueError) as error:
        if option == "--state":
            remedy = "restore it from a copy, or move it aside to start from genesis"
            raise StartupRefused(f"{path} is damaged, or is not a state file: {remedy}") from error
        raise StartupRefused(f"{path} is not a state dump: name a file that --dump-state has written") from error
    except OriginFailed as error:
        raise StartupRefused(str(error)) from error
    except InvalidControl as error:
        raise StartupRefused(f"{path} cannot be loaded, because {error.message}: correct that account in the file") from error
    if not any(operation.code for operation in operations):
        return 0
    return dumped_block(text)


def encode_dump(genesis: Genesis, values: dict[bytes, bytes], *others: dict[bytes, bytes]) -> bytes:
    """Return shard 0's accounts as a state dump in anvil's format, or raise StorageFailed. Thread-safe.

    `values` is shard 0's database. `others` are the other shards' databases, which are searched for preimages of hashed storage keys.
    """
    database = UndoDatabase(dict(values))
    engine = make_engine(DEFAULT_ENGINE, genesis.parameters, 0, StateReader(database))
    executor = ShardExecutor(database, genesis, 0, engine, time.monotonic, time.thread_time, counts_lazily=True)
    dumper = Dumper(executor, ShardReader(executor), [StateReader(UndoDatabase(each)) for each in others])
    try:
        return gzip.decompress(dumper.dump("latest", lambda: None, is_limited=False))
    except InvalidQuery as error:
        raise StorageFailed("shard 0 cannot be dumped, because some hashed storage keys have no known preimage: use --state") from error


def is_foreign(text: bytes) -> bool:
    """Return whether a file's contents hold more than the accounts that `--dump-state` writes."""
    return bool(text) and (not text.startswith(_OWN_START) or CHAINS_FIELD in text)


def back_up_foreign(path: Path, option: str = "--dump-state") -> None:
    """Copy the file that `option` will overwrite to `<path>.bak`, if it holds more than the accounts that `--dump-state` writes.

    That is so if another tool, such as anvil, wrote it, or if it has the chains of `shardnet-anvil --state`.
    """
    try:
        if is_foreign(path.read_bytes()):
            shutil.copy(path, f"{path}.bak")
    except OSError as error:
        raise StartupRefused(f"{path} cannot be backed up ({error.strerror}): name another file with {option}") from error
