"""The checks that a transaction passes before it enters a simulated node's pool. They are those of `node.admission.submission`."""

from __future__ import annotations

from node.core.core import Core
from node.core.effects import Now, Submission
from primitives.errors import Fault, InvalidTransaction
from primitives.types import Address
from shard.transactions import Transaction
from shard.transactions.checks import check_against_account, stateless_check_of
from shard.transactions.fork_checks import ForkChecks
from shard.views import small
from shardnet.simulator.executors import Executor


def admit(core: Core, shard: int, executor: Executor, transaction: Transaction, sender: bytes, now: Now, *, is_local: bool) -> Submission:
    """Return a transaction's submission to the pool at the shard's final head, or raise `InvalidTransaction`."""
    parameters = core.context.parameters
    # The executor may be one block ahead of the core.
    head = core.shards[shard].tree.head
    nonce, balance = executor.account(sender, head.info.root)
    stateless_check_of(parameters, shard)(transaction)
    fork_checks = ForkChecks(parameters.chain_config(shard), core.context.genesis.timestamp)
    fork_checks.check(transaction, sender, core.shards[shard].next_fork(now.wall_ms))
    check_against_account(
        transaction,
        nonce=nonce,
        balance=balance,
        sender_has_code=False,
        base_fee=small(head.executed.result.next_base_fee),
        allow_nonce_gap=True,
        allow_fee_below_base=True,
    )
    return Submission(transaction, Address(sender), nonce, balance, is_local)


def is_peer_fault(error: InvalidTransaction) -> bool:
    """Return whether a rejection is the peer's fault."""
    return error.fault is Fault.PEER
