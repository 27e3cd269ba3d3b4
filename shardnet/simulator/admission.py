"""The checks that a transaction passes before it enters a simulated node's pool. They are those of `node.admission.submission`."""

from __future__ import annotations

from node.core.core import Core
from node.core.effects import Submission
from primitives.forks import Fork
from primitives.types import Address
from shard.transactions import Transaction
from shard.transactions.checks import check_against_account, check_for_fork, stateless_check_of
from shard.views import small
from shardnet.simulator.executors import Executor


def pool_fork(core: Core, shard: int) -> Fork:
    """Return the fork whose rules the transactions in a shard's pool must meet."""
    head = core.shards[shard].tree.head.executed.result
    return core.context.parameters.chain_config(shard).fork_at(head.timestamp, core.beacon.upgrades.active)


def admit(core: Core, shard: int, executor: Executor, transaction: Transaction, sender: bytes, *, is_local: bool) -> Submission:
    """Return a transaction's submission to the pool at the shard's final head, or raise `InvalidTransaction`."""
    parameters = core.context.parameters
    # The executor may be one block ahead of the core.
    head = core.shards[shard].tree.head
    nonce, balance = executor.account(sender, head.info.root)
    stateless_check_of(parameters, shard)(transaction)
    check_for_fork(transaction, sender, parameters.chain_config(shard), pool_fork(core, shard))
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
