"""The applications whose bug needs a failed message. Alice takes the same step twice, and Bob takes it once."""

from collections.abc import Callable
from dataclasses import dataclass
from functools import partial

from shardnet.testing import Step


def _settles(here, accounts):
    def settle():
        for event in here.events("Requested"):
            here.write.settle(event.args["id"])

    return [Step("settles every request", settle)]


def _claims_again(here, accounts):
    return [Step(f"{user} claims again", partial(here.write.claim, sender=account)) for user, account in accounts.items()]


def _nothing_is_lost(here, there, accounts):
    return here.moved() == there.moved()


@dataclass(frozen=True)
class FailureBug:
    step: str
    holds: Callable = _nothing_is_lost
    """Gets the readers of both shards, and the users' accounts."""
    recover: Callable = lambda here, accounts: []
    """Gets the contract on shard 0, and the accounts by user."""
    failures: int = 1
    """The number of failures that the bug needs."""
    has_jobs: bool = False


FAILURE_BUGS = {
    "Transfers": FailureBug("transfer"),
    "Collateral": FailureBug("lock", holds=lambda here, there, accounts: here.locked() == 0, recover=_settles),
    "Auction": FailureBug("bid", holds=lambda here, there, accounts: here.moved() == there.moved() == there.bids()),
    "Payouts": FailureBug("claim", lambda here, there, accounts: all(there.payments(each) == 1 for each in accounts), _claims_again),
    "Refunds": FailureBug("transfer", recover=_settles, failures=2),
    "Mirror": FailureBug("deposit", recover=lambda here, accounts: [Step("reports", here.write.report)], has_jobs=True),
}


def deploy_mendable(network, folder, name, *, is_mended=False):
    """Deploy an application. Return `explore` with its users, invariant and recovery, but without `failures_max`."""
    bug = FAILURE_BUGS[name]
    here, there = network.deploy_everywhere(folder / f"{name}.json", [is_mended]).on
    mailbox = network.adapter("hyperlane") if bug.has_jobs else "0x" + "00" * 20
    for contract in (here, there):
        contract.write.setUp(mailbox, value=10**18)
    accounts = {"alice": network.accounts[1], "bob": network.accounts[2]}
    steps = {user: Step(bug.step, partial(here.write[bug.step], sender=account), 0) for user, account in accounts.items()}
    users = {"alice": [steps["alice"]] * 2, "bob": [steps["bob"]]}
    invariant = partial(bug.holds, here.read, there.read, accounts.values())
    return partial(network.explore, users, invariant, recover=bug.recover(here, accounts), retries=False)
