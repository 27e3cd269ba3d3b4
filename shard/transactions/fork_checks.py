"""The checks by hard fork of a transaction that enters a pool (docs/reference/json-rpc.md#when-the-fork-changes)."""

from __future__ import annotations

from primitives.errors import InvalidTransaction, TransactionReason, ValidInOtherFork
from primitives.forks import FORKS, GENESIS_VERSION, ChainConfig, Fork
from shard.transactions.checks import check_for_fork, check_prices
from shard.transactions.model import Transaction


class ForkChecks:
    """Checks one shard's transactions against the next block's fork. It blames a peer only if no fork of the network accepts them."""

    def __init__(self, chain: ChainConfig, genesis_timestamp: int) -> None:
        self._chain = chain
        # A peer can learn of an upgrade before this node does. So every later fork counts, even if none is scheduled.
        self._possible = [fork.prices for fork in FORKS[chain.fork_at(genesis_timestamp, GENESIS_VERSION).number :]]

    def is_invalid_in_every_fork(self, transaction: Transaction, sender: bytes | None = None) -> bool:
        """Return whether the gas limit is too low, or the init code too large, in every fork that the network can have.

        Without `sender`, assume the one who pays least: the recipient. That needs no signature recovery.
        """
        sender = sender or transaction.to or b""
        for prices in self._possible:
            try:
                check_prices(transaction, sender, prices)
            except InvalidTransaction:
                continue
            return False
        return True

    def check(self, transaction: Transaction, sender: bytes, fork: Fork) -> None:
        """Run `check_for_fork`. The error is a `ValidInOtherFork` unless the transaction is invalid in every fork."""
        try:
            check_for_fork(transaction, sender, self._chain, fork)
        except InvalidTransaction as error:
            if self.is_invalid_in_every_fork(transaction, sender):
                raise
            raise ValidInOtherFork(TransactionReason(error.reason), error.message, **error.details) from None
