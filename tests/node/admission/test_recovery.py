"""The sender recovery process: its results, and its behaviour after a crash, a timeout or a cancelled request."""

import logging
import os
import signal
from collections import Counter

import pytest
import trio
import trio.testing

from node.admission import recovery as module
from node.admission.recovery import SenderRecovery
from primitives.parameters import Parameters
from shard.transactions import decode_transaction, signing_hash
from shardnet.simulator.workload import make_users, sign

USERS = make_users(0, 3)
NO_KEY = b"\1" * 32 + bytes(31) + b"\5" + bytes(31) + b"\1\0"
"""No point of the curve has 5 for its x."""


def signed(user):
    transaction = decode_transaction(sign(user, Parameters(), 0, bytes(20), 1))
    return signing_hash(transaction) + transaction.signature.encoded


@pytest.fixture
def limits():
    return Counter()


@pytest.fixture
async def recovery(limits):
    made = SenderRecovery(lambda name, labels, value: limits.update([labels["limit"]]))
    yield made
    await made.close()


async def test_recovery_returns_signers_in_order_and_none_for_invalid_signatures(recovery):
    items = [signed(USERS[0]), NO_KEY, signed(USERS[1])]
    assert await recovery.signers(items) == [USERS[0].address, None, USERS[1].address]


async def test_killed_recovery_process_is_restarted_without_failing_the_request(recovery, caplog):
    await recovery.signers([signed(USERS[0])])
    lost = recovery.pid
    os.kill(lost, signal.SIGKILL)
    with caplog.at_level(logging.WARNING):
        assert await recovery.signers([signed(USERS[1])]) == [USERS[1].address]
    assert "the sender recovery process failed" in caplog.text
    assert await recovery.signers([signed(USERS[2])]) == [USERS[2].address]
    assert recovery.pid not in {lost, None}


async def test_cancelled_sender_recovery_does_not_leak_its_response_to_the_next_request(recovery):
    await recovery.signers([signed(USERS[0])])
    os.kill(recovery.pid, signal.SIGSTOP)
    async with trio.open_nursery() as nursery:
        nursery.start_soon(recovery.signers, [signed(USERS[0])])
        await trio.testing.wait_all_tasks_blocked()
        nursery.cancel_scope.cancel()
    assert recovery.pid is None
    assert await recovery.signers([signed(USERS[1])]) == [USERS[1].address]


async def test_hung_recovery_process_is_killed_and_requests_still_succeed(recovery, limits, mock_clock):
    await recovery.signers([signed(USERS[0])])
    stopped, found = recovery.pid, {}
    os.kill(stopped, signal.SIGSTOP)

    async def ask(user):
        found[user.address] = await recovery.signers([signed(user)])

    async with trio.open_nursery() as nursery:
        for user in USERS:
            nursery.start_soon(ask, user)
        await trio.testing.wait_all_tasks_blocked()
        mock_clock.jump(module.RECOVERY_TIMEOUT_SECONDS)
    assert found == {user.address: [user.address] for user in USERS}
    assert limits["recovery_seconds_max"] == 1
    assert recovery.pid != stopped


async def test_late_response_is_not_returned_to_the_next_request(recovery, monkeypatch):
    await recovery.signers([signed(USERS[0])])
    read, found = module._read, {}

    async def late(process, size):
        monkeypatch.setattr(module, "_read", read)
        await trio.lowlevel.wait_readable(process.stdout.fileno())
        raise trio.TooSlowError

    async def ask(user):
        found[user.address] = await recovery.signers([signed(user)])

    monkeypatch.setattr(module, "_read", late)
    async with trio.open_nursery() as nursery:
        for user in USERS:
            nursery.start_soon(ask, user)
    assert found == {user.address: [user.address] for user in USERS}
