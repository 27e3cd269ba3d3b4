"""The file of `shardnet-anvil --state`: an anvil dump of shard 0's accounts, with one more field that holds all chains with their history.

anvil and `--load-state` ignore that field, so the file stays a valid dump. If another program has written or changed the accounts, the
chains no longer match them. Only the accounts are then loaded, and the file is backed up.
"""

from __future__ import annotations

import hashlib
import io
from pathlib import Path
from typing import BinaryIO

import msgspec

from node.rpc.methods.dev.state_dump import STATE_NESTING_MAX
from primitives.genesis import parse_genesis
from primitives.support.json_depth import exceeds_depth
from shardnet.dev.files.dump_file import CHAINS_FIELD, back_up_foreign, encode_dump, is_foreign, read_dump, read_open_dump
from shardnet.dev.files.state_file import SavedState, StateFile, encode_state
from shardnet.dev.rules import DevGenesis, with_dev_rules


class _Chains(msgspec.Struct):
    accounts_hash: str
    """SHA-256 of the accounts that were saved with these chains."""
    state: bytes
    """The contents of a file of `shardnet dev --state`."""


class _Dump(msgspec.Struct):
    accounts: msgspec.Raw
    shardnet: _Chains | None = None

    def hash_accounts(self) -> str:
        """Return the hash of the accounts. It ignores white space, so the file may be reformatted."""
        return hashlib.sha256(msgspec.json.format(self.accounts, indent=-1)).hexdigest()


def _saved_chains(text: bytes) -> bytes:
    """Return the chains in a dump. Return no bytes if it has none, if its accounts have changed since, or if it is malformed."""
    if CHAINS_FIELD not in text or exceeds_depth(text, STATE_NESTING_MAX):
        return b""
    try:
        dump = msgspec.json.decode(text, type=_Dump)
    except (msgspec.DecodeError, ValueError):
        return b""
    if dump.shardnet is None or dump.shardnet.accounts_hash != dump.hash_accounts():
        return b""
    return dump.shardnet.state


def has_chains(path: Path) -> bool:
    """Return whether `shardnet-anvil --state` resumes saved chains from `path`, instead of starting new ones."""
    try:
        return path.is_file() and bool(_saved_chains(read_dump(path, "--state")))
    except (OSError, ValueError):
        return False


def describe_lost_history(path: Path) -> str | None:
    """Return the warning for a dump from which --state loads only the accounts, although it holds more. Return None for other files."""
    try:
        text = read_dump(path, "--state") if path.is_file() else b""
        if not is_foreign(text) or exceeds_depth(text, STATE_NESTING_MAX) or _saved_chains(text):
            return None
        msgspec.json.decode(text, type=_Dump)
    except (OSError, msgspec.DecodeError, ValueError):
        return None  # Loading reports the damage.
    return (
        f"{path} was edited, or another program wrote it, so --state loads only its accounts, without blocks, receipts or logs: "
        f"if you need those, keep the copy in {path}.bak"
    )


class AnvilStateFile(StateFile):
    """Loads and saves the state file of `shardnet-anvil`. `load` returns None for a dump without chains."""

    _remedy = "replace --state with --load-state to start a new chain with its accounts"
    _chain_id_option = "--chain-id"

    def __init__(self, path: Path) -> None:
        super().__init__(path)
        self._is_own = False
        """True if the file holds the chains that are running, so that a save overwrites nothing else."""

    def _open(self) -> BinaryIO:
        file = self.lock()
        try:
            state = _saved_chains(read_open_dump(file, self._name, self._option))
        except ValueError:
            state = b""  # Loading the accounts reports the damage.
        self._is_own = bool(state)
        return io.BytesIO(state)

    def save(self, state: SavedState) -> None:
        if not self._is_own:
            back_up_foreign(self._name, self._option)
        genesis = with_dev_rules(parse_genesis(state.genesis, DevGenesis), is_anvil=True)
        text = encode_dump(genesis, *state.databases[:-1])
        chains = _Chains(msgspec.json.decode(text, type=_Dump).hash_accounts(), encode_state(state))
        self.write(b"%s,%s:%s}" % (text.removesuffix(b"}"), CHAINS_FIELD, msgspec.json.encode(chains)))
        self._is_own = True
