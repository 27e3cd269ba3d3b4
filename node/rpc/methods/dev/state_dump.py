"""Developer controls that dump and load a shard's accounts in anvil's format (docs/contributing/decisions/development-controls.md)."""

from __future__ import annotations

import zlib

import msgspec
import trio

from node.executors.requests.calls import DumpState
from node.rpc.context import Context
from node.rpc.declarations import dev_method
from node.rpc.errors import invalid_params
from node.rpc.methods.dev.control_helpers import controls_of, parse_number
from node.rpc.params.forms import data, parse_address, parse_data
from primitives.errors import ControlReason, InvalidControl
from primitives.forks import PRAGUE
from primitives.rules import Rules
from primitives.support.json_depth import exceeds_depth
from shard.operations import Operation, OperationKind, is_protected

STATE_BYTES_MAX = 32 * 1024 * 1024
"""Maximum size of a state dump after decompression."""
STATE_NESTING_MAX = 64
"""Maximum JSON depth of a state dump. The decoder recurses in C, so deep nesting would crash the process."""
OPERATIONS_MAX = 250_000
"""Maximum number of balances, nonces and storage slots that one dev_loadState call may set. Any dev_dumpState result fits."""
_ENTRIES_PER_OPERATION = 3
"""An account without storage takes two operations and five JSON entries. A storage slot takes one of each."""
_GZIP = 16 + zlib.MAX_WBITS


class _Account(msgspec.Struct, gc=False):
    nonce: int | str
    balance: int | str
    code: str | None = None
    """Empty code removes the code of an existing account. None leaves it."""
    storage: dict[str, str] = {}


class _State(msgspec.Struct):
    """The fields that are loaded from a state dump. The decoder skips anvil's blocks, transactions and traces without allocating them."""

    accounts: msgspec.Raw


@dev_method("dev_dumpState(full?) -> string", aliases="anvil_dumpState hardhat_dumpState")
async def dump(context: Context, arguments: list[object]) -> object:
    """Returns all accounts of the shard as compressed JSON, as anvil does."""
    try:
        controls_of(context)
    except InvalidControl as error:
        if error.reason is not ControlReason.NOT_ALONE:  # An observer of a development chain has no controls, but it serves dumps.
            raise
    return data(await context.execute(DumpState("latest")))


@dev_method("dev_loadState(data) -> boolean", aliases="anvil_loadState hardhat_loadState")
async def load(context: Context, arguments: list[object]) -> object:
    """Loads the accounts of an `anvil_dumpState` result; other accounts are unchanged."""
    raw = parse_data(arguments[0], "argument 0")
    operations = await trio.to_thread.run_sync(parse_dump, raw, context.backend.genesis.parameters.rules)
    await controls_of(context).load(context.chain, operations)
    return True


def unpack_dump(raw: bytes) -> bytes:
    """Return the JSON of a dump that may be gzipped. Decompression stops after one byte more than `STATE_BYTES_MAX`."""
    return zlib.decompressobj(_GZIP).decompress(raw, STATE_BYTES_MAX + 1) if raw[:2] == b"\x1f\x8b" else raw


def parse_dump(raw: bytes, rules: Rules, *, is_limited: bool = True) -> list[Operation]:
    """Parse a state dump (JSON, optionally gzipped) into account edits. `is_limited` applies the size limits of the JSON-RPC method."""
    try:
        text = unpack_dump(raw)
        if len(text) > STATE_BYTES_MAX and (is_limited or text is not raw):
            raise invalid_params(f"invalid argument 0: the state is over {STATE_BYTES_MAX} bytes; load its accounts in smaller parts")
        if exceeds_depth(text, STATE_NESTING_MAX):
            raise invalid_params(f"invalid argument 0: arrays and objects nest deeper than {STATE_NESTING_MAX} levels")
        listed = bytes(msgspec.json.decode(text, type=_State).accounts)
        accounts = _accounts(listed) if is_limited else msgspec.json.decode(listed, type=dict[str, _Account])
        return [operation for address, account in accounts.items() for operation in _of_account(address, account, rules)]
    except (zlib.error, msgspec.DecodeError, ValueError) as error:
        raise invalid_params("invalid argument 0: not a hex-encoded state dump; pass the result of anvil_dumpState") from error


def _accounts(text: bytes) -> dict[str, _Account]:
    """Decode the accounts of a state dump. The size is checked first, because decoding needs twenty times the text's size in memory."""
    if text.count(b":") <= _ENTRIES_PER_OPERATION * OPERATIONS_MAX:
        accounts = msgspec.json.decode(text, type=dict[str, _Account])
        if sum(2 + len(account.storage) for account in accounts.values()) <= OPERATIONS_MAX:
            return accounts
    raise invalid_params(f"invalid argument 0: the state has over {OPERATIONS_MAX} balances, nonces and storage slots; load it in parts")


def _of_account(key: str, account: _Account, rules: Rules) -> list[Operation]:
    address = parse_address(key, "argument 0")
    where = f"argument 0, account {key}"
    if is_protected(address, rules):
        return []
    code = None if account.code is None or address in PRAGUE.precompiles else parse_data(account.code, where)
    words = {_word(slot, where): _word(word, where) for slot, word in account.storage.items()}
    return [
        Operation(OperationKind.BALANCE, address, parse_number(account.balance, where, 256)),
        Operation(OperationKind.NONCE, address, parse_number(account.nonce, where)),
        *([] if code is None else [Operation(OperationKind.CODE, address, code=code)]),
        *(Operation(OperationKind.STORAGE, address, word, slot=slot) for slot, word in words.items()),
    ]


def _word(text: str, where: str) -> int:
    return parse_number(hex(int(text, 16)), where, 256)
