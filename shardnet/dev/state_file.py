"""The file of `shardnet dev --state`, which holds all chains with their history: a signature line, then compressed MessagePack."""

from __future__ import annotations

import fcntl
import os
import tempfile
import zlib
from pathlib import Path
from typing import BinaryIO

import msgspec

from primitives.errors import InvalidGenesis, StartupRefused, StorageFailed
from primitives.genesis import Genesis, parse_genesis
from shard.database.fsync import fsync
from shardnet.dev.settings import Settings

SIGNATURE = b"shardnet dev state 1\n"
STATE_BYTES_MAX = 2 * 1024**3
"""Maximum size of a state file's contents after decompression."""
_CHUNK_BYTES = 16 * 1024
_REMEDY = "name another file with --state, or delete this one to start from genesis"


class SavedState(msgspec.Struct, frozen=True):
    """The contents of a state file."""

    genesis: str
    """The text of a genesis file."""
    accounts: int
    """Number of test accounts that genesis funds."""
    databases: list[dict[bytes, bytes]]
    """The contents of each shard's database, and then of the node's store."""
    pools: list[list[bytes]]
    """Each shard's pooled transactions, in order of arrival."""


class StateFile:
    """Loads and saves one state file. It keeps the file locked, so that two networks cannot overwrite each other's chains."""

    def __init__(self, path: Path) -> None:
        self._name, self._path = path, Path(os.path.realpath(path))
        self._locked: BinaryIO | None = None

    def load(self, settings: Settings) -> tuple[Genesis, SavedState] | None:
        """Return the saved chains, or None if the file is missing or empty. Raise StartupRefused if it does not suit `settings`."""
        if not self._path.exists():
            return None
        if not self._path.is_file():
            raise StartupRefused(f"{self._name} is not a regular file: name another file with --state")
        self._locked = file = self._path.open("rb")
        try:
            fcntl.flock(file, fcntl.LOCK_EX | fcntl.LOCK_NB)
        except BlockingIOError as error:
            raise StartupRefused(f"another shardnet dev uses {self._name}: stop it, or name another file with --state") from error
        signature = file.read(len(SIGNATURE))
        if not signature:
            return None
        if signature != SIGNATURE:
            raise StartupRefused(f"{self._name} is not a state file of shardnet dev: name another file, or load a dump with dev_loadState")
        try:
            saved = msgspec.msgpack.decode(self._decompress(file), type=SavedState)
            genesis = parse_genesis(saved.genesis)
        except (zlib.error, msgspec.DecodeError) as error:
            raise StartupRefused(f"{self._name} is damaged: {_REMEDY}") from error
        except InvalidGenesis as error:
            raise StartupRefused(f"{self._name} follows rules that this release does not know: {_REMEDY}") from error
        parameters = genesis.parameters
        for option, given, stored in (
            ("--shards", settings.shards, parameters.shard_count), ("--accounts", settings.accounts, saved.accounts),
            ("--chain-id-base", settings.chain_id_base, parameters.chain_id_base),
        ):  # fmt: skip
            if given not in (None, stored):
                raise StartupRefused(f"{self._name} was saved with {option} {stored}, not {given}: leave {option} out, or {_REMEDY}")
        return genesis, saved

    def _decompress(self, file: BinaryIO) -> bytearray:
        contents, decompressor = bytearray(), zlib.decompressobj()
        while not decompressor.eof:
            if not (chunk := file.read(_CHUNK_BYTES)):
                raise zlib.error("truncated")
            contents += decompressor.decompress(chunk)
            if len(contents) > STATE_BYTES_MAX:
                raise StartupRefused(f"{self._name} holds over {STATE_BYTES_MAX} bytes: {_REMEDY}")
        return contents

    def save(self, state: SavedState) -> None:
        """Replace the file atomically. Raise StorageFailed if that fails, in which case the file is unchanged."""
        data = SIGNATURE + zlib.compress(msgspec.msgpack.encode(state), 1)
        try:
            self._replace(data)
        except OSError as error:
            repair = "create its folder" if isinstance(error, FileNotFoundError) else "make room on the disk"
            remedy = f"{repair}, or name a file in a writable folder with --state"
            raise StorageFailed(f"the chains cannot be saved to {self._name} ({error.strerror}): {remedy}") from error

    def _replace(self, data: bytes) -> None:
        handle, draft = tempfile.mkstemp(prefix=self._path.name + ".", suffix=".new", dir=self._path.parent)
        file = open(handle, "wb")
        try:
            fcntl.flock(file, fcntl.LOCK_EX)
            os.fchmod(handle, self._path.stat().st_mode & 0o777 if self._path.exists() else 0o644)
            file.write(data)
            file.flush()
            fsync(handle)
            os.replace(draft, self._path)
        except BaseException:
            os.unlink(draft)
            file.close()
            raise
        self.close()
        self._locked = file

    def close(self) -> None:
        """Release the lock."""
        if self._locked is not None:
            self._locked.close()
