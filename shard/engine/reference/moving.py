"""The privileged opcode that moves contracts between shards (docs/reference/protocol/receipts.md#contract-moves)."""

from __future__ import annotations

from collections.abc import Callable
from typing import Any, cast

from eth.abc import ComputationAPI
from eth.exceptions import Halt, Revert
from eth.vm.logic.invalid import InvalidOpcode
from eth_abi import decode as abi_decode
from eth_abi import encode as abi_encode
from eth_abi.exceptions import DecodingError

from primitives.errors import InvalidTransaction, TransactionReason
from primitives.hashing import keccak256
from shard.contracts import ACCOUNTS, MOVER
from shard.engine.state.account import EMPTY_ACCOUNT, is_delegation
from shard.engine.state.accounts import Accounts
from shard.moving.stubs import ACCOUNTS_OPCODE, MOVING, decode_stub, encode_stub

CHANGE_GAS = 30_000
"""Gas for one account change during a contract's move between shards. It covers the slowest change: writing maximum-size code."""
SLOT_GAS = 200
"""Gas per changed storage slot for computing the storage root of a contract that is moving to another shard."""


def run_accounts_opcode(computation: ComputationAPI) -> None:
    """Run the privileged opcode that edits an account during a move between shards. Only the Mover contract may use it."""
    message = computation.msg
    state = cast(Any, computation.state)
    if bytes(message.sender) != MOVER or bytes(message.storage_address) != ACCOUNTS or message.is_static:
        InvalidOpcode(ACCOUNTS_OPCODE)(computation)
    data = bytes(message.data_as_bytes)
    name, kinds, handler = _HANDLERS.get(data[:4], _UNKNOWN)
    computation.consume_gas(CHANGE_GAS, reason=name)
    try:
        # The first argument is always the account.
        address, *rest = abi_decode(kinds, data[4:])
    except DecodingError:
        # Mover always encodes correctly, but a simulated call can impersonate it.
        raise Revert(b"") from None
    account = bytes.fromhex(address[2:])
    accounts: Accounts = state.accounts
    if message.value:
        # The call's value goes to the account.
        accounts.set_balance(ACCOUNTS, accounts.get_balance(ACCOUNTS) - message.value)
        accounts.set_balance(account, accounts.get_balance(account) + message.value)
    computation.output = handler(computation, accounts, account, *rest)
    raise Halt(name)


def _close(computation: ComputationAPI, accounts: Accounts, address: bytes, target: int) -> bytes:
    """Replace the code of a contract that leaves the shard with a stub that reverts, and give its balance to the Mover contract.

    Return the contract's address, nonce, code hash, storage root and balance, ABI-encoded as the `Carried` struct of mover.vy.
    """
    code = accounts.get_code(address)
    account = accounts.get(address) or EMPTY_ACCOUNT
    if not code or is_delegation(code) or decode_stub(code) is not None:
        raise Revert(b"")
    computation.consume_gas(SLOT_GAS * len(accounts.storage_of(address).changed), reason="storage root")
    root = accounts.storage_root(address)
    accounts.set_code(address, encode_stub(MOVING, target, code))
    accounts.set_balance(address, 0)
    accounts.set_balance(MOVER, accounts.get_balance(MOVER) + account.balance)
    return abi_encode(
        ("address", "uint64", "bytes32", "bytes32", "uint256"), (address, account.nonce, account.code_hash, root, account.balance)
    )


def _write_stub(_: ComputationAPI, accounts: Accounts, address: bytes, error: bytes, shard: int) -> bytes:
    """Install a stub for a contract that lives on another shard. Calls to it revert with the selector `error` and the number `shard`.

    Return an ABI-encoded bool, which is false if the address is already in use.
    """
    code = accounts.get_code(address)
    is_free = decode_stub(code) is not None if code else not accounts.get_nonce(address)
    if is_free:
        accounts.delete_storage(address)
        accounts.set_code(address, encode_stub(error, shard))
    return is_free.to_bytes(32, "big")


def _open(computation: ComputationAPI, accounts: Accounts, address: bytes, nonce: int, code_hash: bytes, storage_root: bytes) -> bytes:
    """Complete a contract's move to this shard: replace the placeholder code at its address with its real code and storage.

    Raises:
        InvalidTransaction: STORAGE_MISSING, if this node is still downloading the code or the storage.
    """
    sign = decode_stub(accounts.get_code(address))
    if sign is None:
        raise Revert(b"")
    if sign.behind and keccak256(sign.behind) == code_hash:
        # The contract never left.
        accounts.set_code(address, sign.behind)
        return b""
    if cast(Any, computation).is_mandatory:
        # A cross-shard call must have the same result on all nodes, whichever storage they have.
        raise Revert(b"")
    if not cast(Any, computation.state).context.is_whole(storage_root, code_hash):
        raise InvalidTransaction(
            TransactionReason.STORAGE_MISSING,
            f"the storage of 0x{address.hex()} is still being copied to this node, so the transaction cannot run yet",
        )
    accounts.install(address, nonce, code_hash, storage_root)
    return b""


def _pay(_computation: ComputationAPI, _accounts: Accounts, _address: bytes) -> bytes:
    """Do nothing. The Mover contract calls `pay` only to transfer coins, and the opcode has transferred them before this handler runs."""
    return b""


def _revert(_computation: ComputationAPI, _accounts: Accounts, _address: bytes) -> bytes:
    raise Revert(b"")


_UNKNOWN = "unknown", ("address",), _revert
_HANDLERS: dict[bytes, tuple[str, tuple[str, ...], Callable[..., bytes]]] = {
    keccak256(f"{name}({','.join(kinds)})".encode())[:4]: (name, kinds, handler)
    for name, kinds, handler in (
        ("close", ("address", "uint32"), _close),
        ("sign", ("address", "bytes4", "uint32"), _write_stub),
        ("open", ("address", "uint64", "bytes32", "bytes32"), _open),
        ("pay", ("address",), _pay),
    )
}
"""Name, argument types and handler of each function that mover.vy calls, by selector."""
