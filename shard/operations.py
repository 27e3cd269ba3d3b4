"""Developer operations, such as setBalance: transactions that the engine applies directly to the state of a development network.

An operation is a transaction from the developer account to itself, with an ABI-encoded call as its data. Nobody has that account's key, so
operations are unsigned, and valid only if genesis enables `developer_controls`. Setting a balance moves the difference from or to the
developer account, so that no wei is created (docs/contributing/decisions/development-controls.md).
"""

from __future__ import annotations

from dataclasses import dataclass
from enum import IntEnum, StrEnum
from typing import Any

from eth_abi import decode as abi_decode
from eth_abi import encode as abi_encode
from eth_abi.exceptions import DecodingError, InsufficientDataBytes

from primitives.economy import BANK_WEI, STAKING
from primitives.forks import PRAGUE
from primitives.genesis import GenesisAccount
from primitives.hashing import keccak256
from primitives.parameters import Parameters
from primitives.rules import Rules
from shard.contracts import ACCOUNTS, BEACON_ROOTS, BLOCK_HASHES, DEVELOPER, INBOX, MOVER, OUTBOX, SYSTEM_ADDRESS

CODE_BYTES_MAX = 24_576
"""Size limit of a contract's code (EIP-170)."""
FREE_CODE_BYTES_MAX = 127 * 1024
"""Size limit of the code that a developer sets, if the rules have `has_free_edits`. The operation must fit in a transaction."""
BASE_FEE_MAX = 2**64 - 1
"""Highest base fee that a developer can set, in wei per gas."""
NONCE_MAX = 2**64 - 2
"""Highest nonce that a developer can set: the last one that a transaction may use (EIP-2681)."""
RANDOM_MAX = 2**256 - 1
"""Largest random value (`PREVRANDAO`) of a block."""
PROTECTED = frozenset({OUTBOX, INBOX, BEACON_ROOTS, BLOCK_HASHES, SYSTEM_ADDRESS, DEVELOPER})
"""System accounts that developer controls such as setBalance must not touch, because that could break the protocol or the coin supply."""

PROTECTED_SINCE_2 = frozenset({STAKING, MOVER, ACCOUNTS})
"""System accounts added in version 2 of the rules, which a developer can neither change nor impersonate."""


class OperationKind(StrEnum):
    """The kinds of developer operation. Each value is the function name in the operation's call data."""

    BALANCE = "setBalance"
    NONCE = "setNonce"
    CODE = "setCode"
    STORAGE = "setStorageAt"
    BLOCK = "setBlock"
    FAILURE = "failMessage"
    """Marks a message for a failure (shard/failures.py). It exists only as an edit, and has no call data."""


class BlockField(IntEnum):
    """The header fields that a developer can override for later blocks."""

    GAS_LIMIT = 1
    COINBASE = 2
    """The fee recipient. This override stays in effect until a developer changes it again."""
    BASE_FEE = 3
    PREV_RANDAO = 4


ONCE = (BlockField.BASE_FEE, BlockField.PREV_RANDAO)
"""Header fields that a developer overrides for one block only. Blocks that contain only developer operations do not use up the override."""
_UNPROTECTED = frozenset({(BLOCK_HASHES, OperationKind.CODE), (SYSTEM_ADDRESS, OperationKind.BALANCE)})
"""Changes to system accounts that `has_free_edits` allows. Tests of EIP-2935 make them, and the protocol does not depend on them."""
_FORMS = {
    OperationKind.BALANCE: ("address", "uint256"),
    OperationKind.NONCE: ("address", "uint64"),
    OperationKind.CODE: ("address", "bytes"),
    OperationKind.STORAGE: ("address", "uint256", "uint256"),
    OperationKind.BLOCK: ("address", "uint256", "uint256"),
}
_SELECTORS = {kind: keccak256(f"{kind}({','.join(form)})".encode())[:4] for kind, form in _FORMS.items()}
_KINDS = {selector: kind for kind, selector in _SELECTORS.items()}


@dataclass(frozen=True, slots=True)
class Operation:
    """A developer's change to one account, or to a header field of later blocks."""

    kind: OperationKind
    address: bytes
    value: int = 0
    """The value to set. Depending on `kind`, it is a balance in wei, a nonce, a storage word or a header field."""
    slot: int = 0
    """The storage slot to set. For a BLOCK operation, the `BlockField` to override. For a FAILURE, the message's source."""
    code: bytes = b""

    def encode(self) -> bytes:
        """Return the operation as transaction call data."""
        last: dict[OperationKind, tuple[object, ...]] = {
            OperationKind.BALANCE: (self.value,),
            OperationKind.NONCE: (self.value,),
            OperationKind.CODE: (self.code,),
            OperationKind.STORAGE: (self.slot, self.value),
            OperationKind.BLOCK: (self.slot, self.value),
        }
        return _SELECTORS[self.kind] + abi_encode(_FORMS[self.kind], (self.address, *last[self.kind]))


def decode_operation(data: bytes) -> Operation | None:
    """Decode a developer operation from call data. Return None if the data is not a valid one."""
    kind = _KINDS.get(data[:4])
    if kind is None:
        return None
    try:
        named, *rest = abi_decode(_FORMS[kind], data[4:])
    except (DecodingError, InsufficientDataBytes, OverflowError):
        return None
    values: list[Any] = rest
    address = bytes.fromhex(named[2:])
    if kind is OperationKind.CODE:
        return Operation(kind, address, code=values[0])
    if kind in (OperationKind.STORAGE, OperationKind.BLOCK):
        return Operation(kind, address, values[1], slot=values[0])
    return Operation(kind, address, values[0])


def is_operation(sender: bytes, to: bytes | None) -> bool:
    """Return whether a transaction is a developer operation, that is, sent from the developer account to itself."""
    return sender == to == DEVELOPER


def is_protected(address: bytes, rules: Rules) -> bool:
    """Return whether developers may not change or impersonate an address: a system account or, under most rules, a Prague precompile.

    Osaka's P-256 precompile is not protected, because programs written for Prague install their own P-256 verifier at its address.
    """
    if address in PRAGUE.precompiles:
        return not rules.has_precompile_accounts
    return address in PROTECTED or (rules.has_staking and address in PROTECTED_SINCE_2)


def may_impersonate(sender: bytes, rules: Rules) -> bool:
    """Return whether the protocol rules let a developer send transactions as this address without its key."""
    # `recover_sender` makes further checks.
    return rules.has_free_edits if sender == SYSTEM_ADDRESS else not (rules.has_staking and sender in PROTECTED_SINCE_2)


def operation_error(operation: Operation, *, nonce: int, balance: int, is_empty: bool, bank: int, rules: Rules) -> str:
    """Return the reason why a developer's edit, such as setting a balance, is not allowed. Return "" if it is allowed.

    `bank` is the wei left in the developer account, which pays for balance increases.
    """
    who = f"0x{operation.address.hex()}"
    if operation.kind is OperationKind.BLOCK:
        return _block_operation_error(operation, rules)
    if operation.kind is OperationKind.FAILURE:
        return "" if operation.address == DEVELOPER and not operation.slot >> 32 else "malformed mark of a message"
    if is_protected(operation.address, rules) and not (rules.has_free_edits and (operation.address, operation.kind) in _UNPROTECTED):
        return f"{who} is a system contract and cannot be changed"
    code_bytes_max = FREE_CODE_BYTES_MAX if rules.has_free_edits else CODE_BYTES_MAX
    match operation.kind:
        case OperationKind.BALANCE if operation.value - balance > bank:
            return f"the developer account has {bank} wei left on this shard, not the {operation.value - balance} that {who} would get"
        case OperationKind.NONCE if operation.value < nonce and not rules.allows_lower_nonce:
            return f"the nonce of {who} is {nonce} and cannot decrease, or old transactions would become valid again"
        case OperationKind.NONCE if operation.value > NONCE_MAX:
            return f"nonce {operation.value} is above the maximum, {NONCE_MAX}"
        case OperationKind.CODE if operation.address in PRAGUE.precompiles:
            return f"{who} is a system contract and cannot be changed"
        case OperationKind.CODE if len(operation.code) > code_bytes_max:
            return f"the code has {len(operation.code)} bytes, but the limit is {code_bytes_max}"
        case OperationKind.STORAGE if is_empty and not rules.has_free_edits:
            return f"{who} is an empty account, which has no storage: give it code, a nonce or a balance first"
        case _:
            return ""


def _block_operation_error(operation: Operation, rules: Rules) -> str:
    if operation.address != DEVELOPER or operation.slot not in set(BlockField):
        return "unknown block field"
    if operation.slot == BlockField.BASE_FEE and operation.value > BASE_FEE_MAX:
        return f"a base fee of {operation.value} wei is too high: use at most {BASE_FEE_MAX}"
    if operation.slot != BlockField.COINBASE:
        return ""
    if operation.value >> 160 or is_protected(operation.value.to_bytes(20, "big"), rules):
        return f"0x{operation.value:040x} belongs to the protocol: choose another coinbase"
    return ""


def block_slot(field: BlockField, number: int) -> int:
    """Return the storage slot that holds a developer's override for a block header field.

    The slot belongs to the developer account. It stores the value plus one (mod 2**256), so 0 means no override.
    """
    return field if field <= BlockField.COINBASE else field | number << 8


def largest_random_slot(number: int) -> int:
    """Return the developer account's slot that is 1 if block `number` gets `RANDOM_MAX`, which `block_slot` cannot hold.

    It is written only under `Rules.allows_largest_random`.
    """
    return block_slot(BlockField.PREV_RANDAO, number) | 0x80


def failure_slot(source: int) -> int:
    """Return the developer account's slot that marks a message from `source` for a failure."""
    return source << 8 | 0x40


def developer_account(parameters: Parameters) -> tuple[GenesisAccount, ...]:
    """Return the genesis account that funds setBalance calls, in a tuple. The tuple is empty without developer controls."""
    return (GenesisAccount(address=DEVELOPER, balance=BANK_WEI),) if parameters.developer_controls else ()
