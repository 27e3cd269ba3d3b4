"""The file of `shardnet dev --state`, which holds all chains with their history: a signature line, then compressed MessagePack."""

from __future__ import annotations

import fcntl
import os
import zlib
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import replace
from io import BufferedReader
from itertools import combinations
from pathlib import Path
from typing import Any, BinaryIO

import msgspec

from node.core.records import GENESIS_KEY, marked_version
from primitives.errors import InvalidEncoding, InvalidGenesis, StartupRefused, StorageFailed
from primitives.forks import AMSTERDAM, FORKS, GENESIS_VERSION, UPGRADES
from primitives.genesis import Genesis, parse_genesis
from primitives.hashing import keccak256
from primitives.parameters import Parameters
from primitives.settings.message_limit import OPTION, SendingLimit
from primitives.support.code_size import CODE_SIZE_LIMIT_MAX
from primitives.support.disks import disk_remedy
from primitives.support.stored_values import from_msgpack
from shard.database.fsync import fsync
from shard.database.locks import take_lock
from shard.executor.store.schema import SKIPPED_TABLE, STATE_TABLE
from shard.executor.store.skipped import is_valid_record
from shardnet.dev.fork.pin import Pin
from shardnet.dev.genesis import contradicts_alloc
from shardnet.dev.rules import DevGenesis
from shardnet.dev.settings import ACCOUNTS_MAX, SAVED_OPTIONS, Settings

SIGNATURE = b"shardnet dev state 4\n"
_READABLE_SIGNATURES = (b"shardnet dev state 1\n", b"shardnet dev state 2\n", b"shardnet dev state 3\n", SIGNATURE)
"""First lines of the state files of all releases. One decoder reads them all, because the newer fields of `SavedState` have defaults."""
STATE_BYTES_MAX = 2 * 1024**3
EXPANSION_MAX = 16
"""Contents above `STATE_BYTES_MAX` may be at most this many times as large as their file. That keeps a small file from filling memory."""
_CHUNK_BYTES = 16 * 1024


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
    options: dict[str, int | bool | str] = {}
    """The values of those `SAVED_OPTIONS` that were given."""
    forks: dict[int, Pin] = {}
    """The block that each forked shard continues."""
    inherits_amsterdam: bool = False
    """True if the chains follow Amsterdam because a forked block does. Genesis does not show that."""
    hardfork: str | None = None
    """The name of the hard fork that was in force. Releases before 0.4.0 did not save it."""

    def resume(self, settings: Settings) -> Settings:
        """Return a copy of `settings` in which the options saved in this state file override the given ones."""
        stored: dict[str, Any] = {name: self.options.get(name) for name in SAVED_OPTIONS}
        return replace(settings, accounts=self.accounts, resumed_hardfork=settings.hardfork, **stored)


def _contents_bytes_max(file_bytes: int) -> int:
    return max(STATE_BYTES_MAX, EXPANSION_MAX * file_bytes)


def encode_state(state: SavedState) -> bytes:
    """Return the bytes of a state file."""
    contents = msgspec.msgpack.encode(state)
    data = zlib.compress(contents, 1)
    # Skip compression if `StateFile.load` would mistake the result for a decompression bomb.
    return SIGNATURE + (data if len(contents) <= _contents_bytes_max(len(data)) else zlib.compress(contents, 0))


class StateFile:
    """Loads and saves one state file. It keeps the file locked, so that two networks cannot overwrite each other's chains."""

    _remedy = "name another file with --state, or move this one aside to start from genesis"
    _chain_id_option = "--chain-id-base"

    def __init__(self, path: Path, option: str = "--state") -> None:
        self._option = option
        self._name = path
        self._path = Path(os.path.realpath(path))
        self._locked: BinaryIO | None = None
        self._is_placeholder = False
        """True while the file is an empty one that was created only to hold the lock."""

    def load(self, settings: Settings) -> tuple[Genesis, SavedState] | None:
        """Return the saved chains, or None if the file is missing or empty. Raise StartupRefused if they conflict with `settings`."""
        file = self._open()
        signature = file.read(len(SIGNATURE))
        if not signature:
            return None
        if signature not in _READABLE_SIGNATURES:
            raise StartupRefused(f"{self._name} is not a state file of shardnet dev: name another file, or load a dump with --load-state")
        try:
            saved = from_msgpack(self._decompress(file), SavedState)
            genesis = parse_genesis(saved.genesis, DevGenesis)
        except (zlib.error, ValueError) as error:
            raise StartupRefused(f"{self._name} is damaged: {self._remedy}") from error
        except InvalidGenesis as error:
            raise StartupRefused(f"{self._name} has a genesis that this shardnet release does not support: {self._remedy}") from error
        parameters = genesis.parameters
        is_whole = len(saved.databases) - 1 == len(saved.pools) == parameters.shard_count
        if not (is_whole and parameters.has_edits and 0 <= saved.accounts <= ACCOUNTS_MAX):
            raise StartupRefused(f"{self._name} is damaged: {self._remedy}")
        ranges = (item for values in saved.databases[:-1] for item in values.items() if item[0].startswith(SKIPPED_TABLE))
        if not all(is_valid_record(key, value) for key, value in ranges):
            raise StartupRefused(f"{self._name} is damaged (a record of skipped blocks is invalid): {self._remedy}")
        nodes = (item for values in saved.databases[:-1] for item in values.items() if item[0].startswith(STATE_TABLE))
        if any(key != STATE_TABLE + keccak256(value) for key, value in nodes):
            raise StartupRefused(f"{self._name} is damaged (a trie node or a contract's code does not match its hash): {self._remedy}")
        # Both the command that created the chains and one that names their present fork resume them.
        created_with = AMSTERDAM if saved.inherits_amsterdam else parameters.chain_config(0).fork_at(genesis.timestamp, GENESIS_VERSION)
        if settings.hardfork not in (None, created_with.name, saved.hardfork):
            present = saved.hardfork or created_with.name
            can_upgrade = any(old.name == present and new.name == settings.hardfork for old, new in combinations(FORKS, 2))
            then = f" (then `shardnet upgrade --hardfork {settings.hardfork}` changes it and keeps the chains)" if can_upgrade else ""
            raise StartupRefused(
                f"{self._name} was saved with --hardfork {present}, not {settings.hardfork}: leave --hardfork out{then}, or {self._remedy}"
            )
        self._require_same_limit(parameters, marked_version(saved.databases[-1].get(GENESIS_KEY, b"")), settings)
        code_limit = saved.options.get("code_bytes_max")
        if not (code_limit is None or (isinstance(code_limit, int) and 0 <= code_limit <= CODE_SIZE_LIMIT_MAX)):
            raise StartupRefused(f"{self._name} is damaged: {self._remedy}")
        for option, given, stored in (
            ("--shards", settings.shards, parameters.shard_count),
            ("--accounts", settings.accounts, saved.accounts),
            (self._chain_id_option, settings.chain_id_base, parameters.chain_id_base),
            ("--code-size-limit", None if code_limit is None else settings.named_code_bytes_max, code_limit),
            *((option, getattr(settings, name), saved.options.get(name)) for name, option in SAVED_OPTIONS.items() if name != "hardfork"),
        ):
            if given not in (None, stored):
                saved_setting = f"without {option}" if stored is None else f"with {option} {stored}, not {given}"
                raise StartupRefused(f"{self._name} was saved {saved_setting}: leave {option} out, or {self._remedy}")
        if contradicts_alloc(genesis, saved.resume(settings)):
            raise StartupRefused(
                f"{self._name} was saved with other genesis accounts or another --cap-balances: leave --alloc out, or {self._remedy}"
            )
        return genesis, saved

    def _open(self) -> BinaryIO:
        """Lock the file, and return the stream of its signature and contents."""
        return self.lock()

    def _require_same_limit(self, parameters: Parameters, version: int, settings: Settings) -> None:
        """Raise StartupRefused unless --rules and --messages-per-block describe genesis, or the saved block `version`."""
        created = SendingLimit(parameters.rules_version, parameters.receipts_per_block_max)
        now = created.under(UPGRADES[version].rules_version) if version in UPGRADES else created
        if (rules := settings.rules) is not None and rules not in (created.rules, now.rules):
            then = f" (then `shardnet upgrade --rules {rules}` changes it and keeps the chains)" if rules > now.rules else ""
            raise StartupRefused(
                f"{self._name} was saved with --rules {now.rules}, not {rules}: leave --rules out{then}, or {self._remedy}"
            )
        if (messages := settings.messages_per_block) is not None and messages not in (created.messages, now.messages):
            remedy = f"leave {OPTION} out{now.upgrade_hint(messages)}, or {self._remedy}"
            since = "" if now.messages == created.messages else f" (an upgrade has since raised it to {now.messages})"
            raise StartupRefused(f"{self._name} was saved with {OPTION} {created.messages}{since}, not {messages}: {remedy}")

    @contextmanager
    def opening(self) -> Iterator[None]:
        """Raise StartupRefused if the `with` block, which opens the saved chains, cannot decode one of their records."""
        try:
            yield
        except (msgspec.DecodeError, UnicodeDecodeError, RecursionError, InvalidEncoding) as error:
            raise StartupRefused(f"{self._name} is damaged (a record of its chains is invalid): {self._remedy}") from error

    def _decompress(self, file: BinaryIO) -> bytearray:
        contents = bytearray()
        decompressor = zlib.decompressobj()
        size_max = _contents_bytes_max(self._path.stat().st_size)
        while not decompressor.eof:
            if not (chunk := file.read(_CHUNK_BYTES)):
                raise zlib.error("truncated")
            contents += decompressor.decompress(chunk)
            if len(contents) > size_max:
                raise StartupRefused(f"{self._name} exceeds the limit of {size_max} bytes when decompressed: {self._remedy}")
        return contents

    def lock(self) -> BufferedReader:
        """Open and lock the file. A missing file is created first, so that it can be locked against another new network."""
        is_new = not self._path.exists()
        if not is_new and not self._path.is_file():
            raise StartupRefused(f"{self._name} is not a regular file: name another file with {self._option}")
        file = open(os.open(self._path, os.O_RDONLY | os.O_CREAT, 0o666), "rb")
        self._locked = file
        try:
            is_locked = take_lock(file, fcntl.LOCK_EX | fcntl.LOCK_NB, self._name)
        except StartupRefused:
            self._is_placeholder = is_new
            raise
        if is_locked:
            # Another network that saves replaces the file, and then unlocks the old one.
            if os.path.samestat(status := os.fstat(file.fileno()), self._path.stat()):
                self._is_placeholder = is_new and not status.st_size
                return file
        raise StartupRefused(f"another shardnet dev uses {self._name}: stop that process, or name another file with {self._option}")

    def save(self, state: SavedState) -> None:
        """Write the state to the file. Raise StorageFailed if that fails."""
        self.write(encode_state(state))

    def write(self, data: bytes) -> None:
        """Replace the file atomically. Raise StorageFailed if that fails, in which case the file is unchanged."""
        try:
            self._replace(data)
        except OSError as error:
            repair = "create its folder" if isinstance(error, FileNotFoundError) else "make room on the disk"
            remedy = disk_remedy(error, f"{repair}, or name a file in a writable folder with {self._option}")
            raise StorageFailed(f"the chains cannot be saved to {self._name} ({error.strerror}): {remedy}") from error

    def _replace(self, data: bytes) -> None:
        # The name is fixed, so that processes that are killed while saving leave at most one draft.
        draft = self._path.with_name(f".{self._path.name}.draft")
        draft.unlink(missing_ok=True)
        file = draft.open("xb")
        try:
            fcntl.flock(file, fcntl.LOCK_EX)
            os.fchmod(file.fileno(), self._path.stat().st_mode & 0o777 if self._path.exists() else 0o644)
            file.write(data)
            file.flush()
            fsync(file.fileno())
            os.replace(draft, self._path)
        except BaseException:
            os.unlink(draft)
            file.close()
            raise
        self._is_placeholder = False
        self.close()
        self._locked = file

    def close(self) -> None:
        """Release the lock. Delete the file if it was newly created and nothing was saved to it."""
        if self._is_placeholder:
            self._is_placeholder = False
            self._path.unlink(missing_ok=True)
        if self._locked is not None:
            self._locked.close()
