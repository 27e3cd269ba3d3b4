"""What a developer may do to an account of a network of its own: ordinary transactions that the engine itself carries out.

An operation is a transaction from the developer account to itself, whose data is the ABI encoding of one of `_FORMS`. Nobody has
that account's key: such transactions are not signed (`Transaction.is_impersonated`), and valid only where genesis grants
`developer_controls`. A balance that is set is taken from the developer account or goes to it, so that no wei comes out of nothing
(docs/decisions/0015).
"""

from __future__ import annotations

from dataclasses import dataclass
from enum import IntEnum, StrEnum
from typing import Any

from eth_abi import decode as abi_decode
from eth_abi import encode as abi_encode
from eth_abi.exceptions import DecodingError, InsufficientDataBytes

from primitives.economy import BANK_WEI, STAKING
from primitives.genesis import GenesisAccount
from primitives.hashing import keccak256
from primitives.parameters import Parameters
from primitives.rules import Rules
from shard.contracts import ACCOUNTS, BEACON_ROOTS, BLOCK_HASHES, DEVELOPER, INBOX, MOVER, OUTBOX, SYSTEM_ADDRESS

CODE_BYTES_MAX = 24_576
"""EIP-170."""
GAS_LIMIT_MIN = 100_000
"""Least gas limit of a block that can be set: an operation that raises it again still fits."""
BASE_FEE_MAX = 2**64 - 1
"""Wei a gas that can be set."""
NONCE_MAX = 2**64 - 2
"""EIP-2681."""
BUILT_IN_MAX = 0x11
"""Highest address of a precompiled contract in Prague (EIP-2537)."""
PROTECTED = frozenset({OUTBOX, INBOX, BEACON_ROOTS, BLOCK_HASHES, SYSTEM_ADDRESS, DEVELOPER})
"""Accounts on which the supply of all shards rests, or that stand for the protocol: nobody acts as they do, or changes them."""

PROTECTED_SINCE_2 = frozenset({STAKING, MOVER, ACCOUNTS})
"""Likewise. Version 1 of the rules does not have them."""


class OperationKind(StrEnum):
    """What an operation sets."""

    BALANCE = "setBalance"
    NONCE = "setNonce"
    CODE = "setCode"
    STORAGE = "setStorageAt"
    BLOCK = "setBlock"


class BlockField(IntEnum):
    """What a developer may set of the blocks after the operation's."""

    GAS_LIMIT = 1
    COINBASE = 2
    """This and the one above hold until they are set again; those below once."""
    BASE_FEE = 3
    PREV_RANDAO = 4


ONCE = (BlockField.BASE_FEE, BlockField.PREV_RANDAO)
"""What holds for the next block with a transaction; blocks that only hold operations leave it to the next."""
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
    """One change of one account."""

    kind: OperationKind
    address: bytes
    value: int = 0
    """Wei, the nonce, the word of storage, or what a field of blocks is to be."""
    slot: int = 0
    """For BLOCK the field; its address is the developer account's."""
    code: bytes = b""

    def encode(self) -> bytes:
        """The transaction's data."""
        last: dict[OperationKind, tuple[object, ...]] = {
            OperationKind.BALANCE: (self.value,), OperationKind.NONCE: (self.value,), OperationKind.CODE: (self.code,),
            OperationKind.STORAGE: (self.slot, self.value), OperationKind.BLOCK: (self.slot, self.value),
        }  # fmt: skip
        return _SELECTORS[self.kind] + abi_encode(_FORMS[self.kind], (self.address, *last[self.kind]))


def decode_operation(data: bytes) -> Operation | None:
    """The operation that a transaction's data is; None where it is none."""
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
    """Whether a transaction is an operation, by whom it goes from and to."""
    return sender == to == DEVELOPER


def is_protected(address: bytes, rules: Rules) -> bool:
    """Whether an account is no developer's to change or to act as."""
    is_built_in = 0 < int.from_bytes(address, "big") <= BUILT_IN_MAX
    return address in PROTECTED or is_built_in or (rules.has_staking and address in PROTECTED_SINCE_2)


def operation_error(operation: Operation, *, nonce: int, balance: int, is_empty: bool, bank: int, rules: Rules) -> str:
    """Why an operation cannot be done, as a sentence; empty where it can.

    Args:
        operation: to be done.
        nonce: of its account.
        balance: of its account, wei.
        is_empty: whether its account is (EIP-161).
        bank: balance of the developer account, wei.
        rules: of the network.
    """
    who = f"0x{operation.address.hex()}"
    if operation.kind is OperationKind.BLOCK:
        return _block_operation_error(operation, rules)
    if is_protected(operation.address, rules):
        return f"{who} is a system contract and cannot be changed"
    match operation.kind:
        case OperationKind.BALANCE if operation.value - balance > bank:
            return f"the developer account has {bank} wei left on this shard, not the {operation.value - balance} that {who} would get"
        case OperationKind.NONCE if operation.value < nonce:
            return f"the nonce of {who} is {nonce} and cannot decrease, or old transactions would become valid again"
        case OperationKind.NONCE if operation.value > NONCE_MAX:
            return f"nonce {operation.value} is above the last one, {NONCE_MAX}"
        case OperationKind.CODE if len(operation.code) > CODE_BYTES_MAX:
            return f"{len(operation.code)} bytes of code are more than the {CODE_BYTES_MAX} that an account can have"
        case OperationKind.STORAGE if is_empty:
            return f"{who} is an empty account, which has no storage: give it code, a nonce or a balance first"
    return ""


def _block_operation_error(operation: Operation, rules: Rules) -> str:
    if operation.address != DEVELOPER or operation.slot not in set(BlockField):
        return "there is no such field of a block"
    if operation.slot == BlockField.BASE_FEE and operation.value > BASE_FEE_MAX:
        return f"a base fee of {operation.value} wei is more than anybody could pay: at most {BASE_FEE_MAX}"
    if operation.slot != BlockField.COINBASE:
        return ""
    if operation.value >> 160 or is_protected(operation.value.to_bytes(20, "big"), rules):
        return f"0x{operation.value:040x} belongs to the protocol: choose another coinbase"
    return ""


def block_slot(field: BlockField, number: int) -> int:
    """Where the developer account keeps what a field of block `number` is to be: the value and 1, modulo 2^256; 0 where it is not set."""
    return field if field <= BlockField.COINBASE else field | number << 8


def developer_account(parameters: Parameters) -> tuple[GenesisAccount, ...]:
    """The account in genesis, where there is one."""
    return (GenesisAccount(address=DEVELOPER, balance=BANK_WEI),) if parameters.developer_controls else ()
