"""Rebuilds a zk rollup's accounts from the records in its contract's storage."""

from __future__ import annotations

from collections import deque
from collections.abc import Iterator

from primitives.errors import UserError
from shardnet.apps.zk.contract import FEE_WEI, State, ZkContract
from shardnet.apps.zk.rules.ledger import Ledger
from shardnet.apps.zk.rules.operations import SIGNED, Operation
from shardnet.apps.zk.rules.tree import ACCOUNTS_MAX
from shardnet.apps.zk.rules.versions import CIRCUIT_VERSION, VOIDED_NONCES

RECENT_MAX = 1024
"""Number of the newest operations that a replica remembers."""
_LONG = 2**255
_ENTRY_BITS = 63
_UNIT_WEI = 10**12


def decode_record(record: int) -> Iterator[Operation]:
    """Decode the operations in one storage word of zk_rollup.vy. For deposits and forced withdrawals, the word holds only the `kind`."""
    if record >= _LONG:
        yield Operation.decode(record - _LONG)
        return
    for place in reversed(range(4)):
        if entry := (record >> place * _ENTRY_BITS) % 2**_ENTRY_BITS:
            fee = FEE_WEI if entry & SIGNED else 0
            yield Operation(entry & 7, entry >> 3 & ACCOUNTS_MAX, entry >> 15 & ACCOUNTS_MAX, fee, (entry >> 27) * _UNIT_WEI)


class Replica:
    """A local copy of a zk rollup's accounts as of the last `sync`. The accounts always match the Merkle root in `state`.

    The version of `ledger` is the rollup's, because no other version leads to that root.
    """

    def __init__(self, contract: ZkContract) -> None:
        self._contract = contract
        self._clear(contract.state(), CIRCUIT_VERSION)
        self.sync()

    def _clear(self, state: State, version: int) -> None:
        self.ledger = Ledger(state.domain, version=version)
        self.state = State(domain=state.domain, root=self.ledger.root, batches=0, records=0, queued=0, taken=0, accounts=0, is_frozen=False)
        self.owners: dict[int, str] = {}
        """The address of each account of the ledger."""
        self.recent: deque[Operation] = deque(maxlen=RECENT_MAX)
        """The newest operations, with their nonces."""

    def sync(self) -> State:
        """Update this replica with the rollup's new batches, and return the contract's state. After a reorg, replay all batches."""
        state = self._contract.state()
        if state.domain == self.state.domain and self._advance(state):
            return state
        # Replaying from the start has just failed for this version, unless the replica had a history.
        failed = self.ledger.version if (state.domain, 0) == (self.state.domain, self.state.records) else None
        for version in VOIDED_NONCES:
            if version != failed:
                self._clear(state, version)
                if self._advance(state):
                    return state
        raise UserError("the rollup's stored operations do not match its state root: try again, use another node, or upgrade shardnet")

    def _advance(self, state: State) -> bool:
        """Replay new operations up to the contract's `state`. If they do not lead to its Merkle root, change nothing and return False."""
        if state.records < self.state.records:
            return False
        ledger = self.ledger.copy()
        recent = self.recent.copy()
        requests = self._contract.requests(self.state.taken, state.taken)
        for record in self._contract.records(self.state.records, state.records):
            for entry in decode_record(record):
                if entry.kind & SIGNED:
                    operation = entry._replace(nonce=ledger.account(entry.sender).nonce)
                elif (request := next(requests, None)) is not None:
                    operation = ledger.requested(request.word, request.key)
                else:
                    return False
                ledger.replay(operation)
                recent.append(operation)
        if ledger.root != state.root:
            return False
        first = len(self.owners) + 1
        self.owners = self.owners | dict(enumerate(self._contract.owners(first, max(ledger.accounts, default=0) + 1), first))
        self.ledger = ledger
        self.recent = recent
        self.state = state
        return True
