"""Each test has two orders whose states differ in only one part of the key, and needs both to be seen.

Without a base fee, deliveries are free. So orders do not differ in coins by accident.
"""

from functools import partial

import pytest

from tests.shardnet.states.support import users

pytestmark = [pytest.mark.long, pytest.mark.e2e]
DEV_OPTIONS = ("--base-fee", "0")
HOUR = 3600


def toggling(probes, *actions):
    return users(alice=actions, bob=[probes.opens, probes.closes])


def log_field(probes, field):
    return lambda: tuple(log[field] for log in probes.far.rpc("eth_getLogs", {"fromBlock": "0x0", "address": probes.there.address}))


def test_orders_with_equal_results_merge(probes):
    exploration = probes.explore(toggling(probes, probes.asks("add()")))
    # Each user has three positions, if Alice's delivery counts as one.
    assert (exploration.states, exploration.outcomes) == (9, 1)


def test_orders_merge_although_their_messages_had_another_sequence(probes):
    accounts = probes.network.accounts
    noting = [partial(probes.asks("set(bool)", value), sender=accounts[value]) for value in (0, 1)]
    closing = [probes.asks("set(bool)", False)]
    assert probes.explore(users(alice=noting[:1], bob=noting[1:]), recover=users(all=closing)["all"]).outcomes == 1


def test_the_mark_of_a_forced_failure_is_no_part(probes):
    # The call succeeds, or fails in one of two ways.
    assert probes.explore(users(alice=[probes.asks("add()")]), failures_max=1).outcomes == 2


def test_storage(probes):
    assert probes.seen(toggling(probes, probes.asks("addIfClosed()")), probes.there.read.count) == {0, 1}


def test_coins(probes):
    assert probes.seen(toggling(probes, probes.asks("pay()")), lambda: probes.far.balance(f"0x{0xC0FFEF:040x}")) == {0, 1}


@pytest.mark.parametrize(("edit", "read", "value"), [("setNonce", "getTransactionCount", "0x7"), ("setCode", "getCode", "0x5f")])
def test_nonce_and_code(probes, edit, read, value):
    address = "0x" + "77" * 20
    scenario = toggling(probes, probes.if_open(partial(probes.far.rpc, f"anvil_{edit}", address, value)))
    assert len(probes.seen(scenario, partial(probes.far.rpc, f"eth_{read}", address, "latest"))) == 2


def test_height(probes):
    assert probes.seen(toggling(probes, probes.if_open(probes.mines)), probes.far_height) == {probes.height + 2, probes.height + 3}


def test_timestamp(probes):
    early, late = sorted(probes.seen(users(alice=[probes.waits], bob=[probes.opens]), probes.there.read.time))
    assert late - early == 2 * HOUR


def test_clock(probes):
    def waits_once_closed():
        return probes.there.read.switches() == 1 and probes.waits()

    def pending_time():
        return int(probes.far.rpc("eth_getBlockByNumber", "pending", False)["timestamp"], 16)

    early, late = sorted(probes.seen(users(alice=[waits_once_closed], bob=[probes.closes]), pending_time))
    assert late - early == 2 * HOUR


def test_waiting_messages(probes):
    def reports():
        probes.asks("note(uint256)", 1 + probes.there.read.isOpen())()

    assert probes.seen(toggling(probes, reports), probes.there.read.mark) == {1, 2}


def test_positions(probes):
    assert probes.seen(users(alice=[probes.there.read.isOpen, probes.opens]), probes.there.read.isOpen) == {True}


def test_count_of_forced_failures(probes):
    def asks_at_the_end():
        assert probes.there.read.switches() <= 2
        if probes.far_height() == probes.height + 3:
            probes.asks("add()")()

    # Neither call adds only if the first one fails by itself, and the second one is forced to.
    scenario = toggling(probes, probes.asks("addIfClosed()"), asks_at_the_end)
    assert (4, 0) in probes.seen(scenario, lambda: (probes.far_height() - probes.height, probes.there.read.count()), failures_max=1)


def test_data_of_a_log(probes):
    scenario = users(alice=[probes.asks("logAndClose()")], bob=[probes.asks("set(bool)", True)], carol=[probes.asks("set(bool)", False)])

    def last_logs():
        return log_field(probes, "blockNumber")(), log_field(probes, "data")()

    assert len([numbers for numbers, _ in probes.seen(scenario, last_logs) if numbers == (hex(probes.height + 3),)]) == 2


def test_block_of_a_log(probes):
    assert len(probes.seen(users(alice=[probes.asks("log()")], bob=[probes.closes]), log_field(probes, "blockNumber"))) == 2


def test_time_of_a_log(probes):
    scenario = users(alice=[probes.waits], bob=[probes.there.write.log])
    assert len(probes.seen(scenario, log_field(probes, "blockTimestamp"), recover=users(all=[probes.mines])["all"])) == 2


def test_transaction_of_a_log(probes):
    alice, bob = (partial(probes.there.write.log, sender=account) for account in probes.network.accounts[1:3])
    assert len(probes.seen(users(alice=[alice], bob=[bob]), log_field(probes, "transactionHash"))) == 2


def test_index_of_a_log(probes):
    scenario = users(alice=[probes.asks("logAfterBell()")], bob=[probes.opens], carol=[probes.mines])
    seen = probes.seen(scenario, lambda: log_field(probes, "blockNumber")() + log_field(probes, "logIndex")())
    assert {index for number, index in seen if number == hex(probes.height + 2)} == {"0x0", "0x1"}


def test_logs_of_any_contract(probes):
    scenario = toggling(probes, probes.asks("logAfterBell()"))
    assert probes.seen(scenario, lambda: len(probes.far.rpc("eth_getLogs", {"fromBlock": hex(probes.height + 1)}))) == {1, 2}


def test_transaction_of_the_latest_block(probes):
    alice, bob = (partial(probes.there.write.log, sender=account) for account in probes.network.accounts[1:3])
    seen = probes.seen(users(alice=[alice], bob=[bob]), lambda: probes.far.rpc("eth_getBlockByNumber", "latest", False)["transactions"][0])
    assert len(seen) == 2


def test_receipt_of_the_latest_block(probes):
    scenario = users(bob=[probes.asks("set(bool)", True)], carol=[probes.asks("set(bool)", False)])
    recover = users(all=[probes.asks("logAndClose()")])["all"]
    assert len(probes.seen(scenario, lambda: probes.far.rpc("eth_getBlockReceipts", "latest")[0]["logs"][0]["data"], recover=recover)) == 2


def test_an_earlier_block(probes):
    def first_sender():
        return probes.far.rpc("eth_getBlockByNumber", hex(probes.height + 1), True)["transactions"][0]["from"]

    assert len(probes.seen(toggling(probes, probes.asks("add()")), first_sender, recover=users(all=[probes.mines])["all"])) == 2


def test_an_earlier_state(probes):
    def first_count():
        return probes.far.rpc("eth_getStorageAt", probes.there.address, "0x3", hex(probes.height + 1))

    assert len(probes.seen(toggling(probes, probes.asks("add()")), first_count)) == 2


def test_an_earlier_receipt(probes):
    start = probes.network.snapshot()
    probes.network.hold_messages()
    probes.asks("add()")()
    (message,) = probes.network.held_messages()
    seen = probes.seen(
        users(bob=[probes.opens, probes.closes]), lambda: probes.far.rpc("eth_getTransactionReceipt", message.id)["blockNumber"]
    )
    probes.network.revert(start)
    assert len(seen) == 3


def test_a_step_that_reads_another_shard_than_it_changes(probes):
    assert probes.seen(toggling(probes, lambda: probes.here.write.note(int(probes.there.read.isOpen()))), probes.here.read.mark) == {0, 1}
