"""Client of a zk rollup's contract, `shard/contracts/kit/zk_rollup.vy`."""

from __future__ import annotations

import struct
from collections.abc import Iterator, Sequence
from typing import Any, NamedTuple

from eth_abi.exceptions import DecodingError

from primitives.errors import UserError
from shard.contracts.artefacts import artefact, created_address
from shardnet.apps.settling import RollupContract
from shardnet.apps.zk.rules.ledger import Ledger
from shardnet.apps.zk.rules.operations import Operation
from shardnet.apps.zk.rules.poseidon import constants
from shardnet.apps.zk.rules.versions import CIRCUIT_VERSION, VOIDED_NONCES
from shardnet.client.rpc import CallRefused

NAME = "kit/zk_rollup"
PROTECTING_NAME = "kit/zk_rollup_v2"
"""The contract of every new rollup, which holds payouts to aliases. Its ABI extends that of `NAME`, which is only resumed."""
FEE_WEI = 10**15
"""The operator's fee for an operation. The contract has the same constant."""
ACCOUNT_FEE_WEI = 10**17
"""The operator's fee for a new account. The contract has the same constant."""
WAITING_MAX = 256
"""Deposits are refused while this many requests wait."""
NATIVE_COIN = "0x" + "00" * 20
"""The token address that stands for coins in `owed` and `withdraw`."""
_KEY_PART_BYTES = (384, 256, 256, 128, 128, 128, 128)
"""Sizes of the parts of the contract's `VerifyingKey`."""
_IMMUTABLES = struct.Struct(">12x20s32s32s32x" + "".join(f"32x{size}s" for size in _KEY_PART_BYTES) + f"{(68 + 5) * 5 * 32}x")
"""The end of the deployed code. It yields the operator, slots, exit time and verifying key, and skips the domain and hash constants."""


class State(NamedTuple):
    """The contract's state at one block."""

    domain: int
    """The number that ties signatures and proofs to this deployment. It changes if the contract is created again after a reset."""
    root: int
    batches: int
    records: int
    queued: int
    """The number of requests ever made."""
    taken: int
    """The number of requests that are in batches."""
    accounts: int
    is_frozen: bool


class Request(NamedTuple):
    """A deposit or a forced withdrawal in the contract's queue."""

    word: int
    key: int
    start: int
    """The Unix time from which its deadlines count."""
    charge: int
    """The fees that came with it, in wei, or 0 after its refund."""

    @property
    def account(self) -> int:
        operation = Operation.decode(self.word)
        return operation.sender or operation.receiver


def creation_code(
    operator: str,
    slots: int,
    exit_seconds: int,
    verifying_key: Sequence[bytes],
    version: int = CIRCUIT_VERSION,
    name: str = PROTECTING_NAME,
) -> bytes:
    """Return the creation code of an empty rollup. If the operator ignores a request for `exit_seconds`, users can freeze the rollup."""
    return artefact(name).creation((operator, slots, exit_seconds, Ledger(0, version=version).root, tuple(verifying_key), *constants()))


class ZkContract(RollupContract):
    """The contract of one zk rollup. Every read uses the latest state only, so a pruned node is enough."""

    artefact_name = NAME
    start_command = "zk start"

    def require_genuine(self) -> None:
        """Raise Lookalike unless the `zk start` of some release created this contract. Call this before paying into it.

        The address commits to the creation code and its arguments. So unlike a comparison of deployed code, this also excludes forged
        storage and hash constants. It says nothing about the setup behind the verifying key.
        """
        if not self._is_created_from(NAME, PROTECTING_NAME):
            raise self._lookalike()

    def protects_aliases(self) -> bool:
        """Return whether this is the contract that holds payouts to aliases."""
        return self._is_created_from(PROTECTING_NAME)

    def _is_created_from(self, *names: str) -> bool:
        """Return whether `zk start` gives this address to one of the named artefacts."""
        code = bytes.fromhex(self.rpc.call("eth_getCode", self.address, "latest")[2:])
        if not code:
            raise self._no_rollup()
        if len(code) < _IMMUTABLES.size:
            return False
        operator, slots, exit_seconds, *key = _IMMUTABLES.unpack(code[-_IMMUTABLES.size :])
        settings = "0x" + operator.hex(), int.from_bytes(slots), int.from_bytes(exit_seconds), key
        released = (creation_code(*settings, version, name) for name in names for version in VOIDED_NONCES)
        return self.address.lower() in (created_address(self.shard.to_bytes(32), creation) for creation in released)

    def view(self, name: str, *arguments: object) -> Any:
        """Return the decoded result of a view function. Raise NoRollup if the address has another contract, or none."""
        try:
            return artefact(NAME).decode_result(name, len(arguments), bytes.fromhex(self.read(name, *arguments)[2:]))
        except DecodingError as error:
            raise self._no_rollup() from error
        except CallRefused as error:
            if error.is_revert:
                raise self._no_rollup() from error
            raise

    def state(self) -> State:
        domain, root, counts = self.view("state")
        return State(domain, root, *counts)

    def records(self, first: int, end: int) -> Iterator[int]:
        return self._pages("recordsFrom", first, end)

    def requests(self, first: int, end: int) -> Iterator[Request]:
        return (Request(*each) for each in self._pages("requestsFrom", first, end))

    def owners(self, first: int, end: int) -> Iterator[str]:
        return (each.lower() for each in self._pages("ownersFrom", first, end))

    def owed(self, address: str) -> int:
        """Return the wei that the contract still owes an address because the address rejected earlier payouts."""
        return int(self.view("owed", address, NATIVE_COIN))

    def seconds_to_freeze(self, state: State) -> int | None:
        """Return the seconds until anybody may freeze the rollup for ignoring a queued request, or None if the queue is empty."""
        oldest = next(self.requests(state.taken, state.queued), None)
        return None if oldest is None else max(0, oldest.start + int(self.view("EXIT_SECONDS")) + 1 - self.now())

    def revert_reason(self, sender: str, method: str, *arguments: object) -> str | None:
        """Return the reason for which a call would fail in the next block, or None if it would succeed."""
        call = {"from": sender, "to": self.address, "data": "0x" + artefact(NAME).call(method, arguments).hex()}
        try:
            self.rpc.call("eth_estimateGas", call)
        except CallRefused as error:
            if not error.is_revert:
                raise
            return error.message.removeprefix("execution reverted: ")
        return None

    def _pages(self, name: str, first: int, end: int) -> Iterator[Any]:
        while first < end:
            page = self.view(name, first)[: end - first]
            if not page:
                raise UserError("a reorg of the shard changed the rollup contract while it was being read: try again")
            yield from page
            first += len(page)
