"""Every search cautions if messages could share a block, and fails for a message that nothing relays or a failed Solidity `assert`."""

from functools import partial

import pytest

from primitives.errors import UserError
from shardnet.testing import OrderFailed
from shardnet.testing.explore.cautions import unreported
from tests.shardnet.adapters.support import send
from tests.shardnet.states.support import call_data, users

pytestmark = [pytest.mark.long, pytest.mark.e2e]
SHARING = "Each message ran in a block of its own, but on a real network several can share one."


@pytest.fixture(autouse=True)
def restored(probes):
    start = probes.network.snapshot()
    yield
    probes.network.revert(start)


def cautions_of(probes, capsys, scenario, search="delays"):
    summary = probes.explore(scenario, search=search).summary
    printed = capsys.readouterr()
    assert printed.out == summary + "\n"
    assert SHARING not in summary
    assert printed.err.splitlines() == [each for each in unreported if each != summary]
    unreported.clear()
    return [line.removeprefix("Caution: ") for line in printed.err.splitlines()]


@pytest.mark.parametrize("search", ["delays", "random", "states"])
@pytest.mark.parametrize("function", ["noteTime()", "noteNumber()"])
def test_a_delivery_that_reads_its_block_gets_a_caution(probes, capsys, search, function):
    (caution,) = cautions_of(probes, capsys, users(alice=[probes.asks(function)] * 2), search)
    assert caution.startswith(SHARING)
    assert f" in Probe at {probes.there.address} on shard 1: " in caution


def test_there_is_none_if_sharing_a_block_cannot_matter(probes, capsys):
    assert cautions_of(probes, capsys, users(alice=[probes.asks("noteTime()")])) == []
    assert cautions_of(probes, capsys, users(alice=[probes.asks("add()")] * 2, bob=[probes.there.write.noteTime])) == []


@pytest.mark.parametrize("is_strict", [False, True])
@pytest.mark.parametrize("standard", ["layerzero", "hyperlane"])
def test_an_adapter_is_no_cause_but_its_application_is(probes, capsys, standard, is_strict):
    adapter = probes.network.adapter(standard, strict=is_strict)
    app = "0x" + "a7" * 20
    sends = users(alice=[partial(send, adapter, 0, 1, app, call_data("add()"))])
    # The first returns 1, except from `nextNonce`.
    accepts = "60443614155f5260205ff3" if standard == "layerzero" else "00"
    probes.far.rpc("anvil_setCode", app, "0x" + accepts)
    assert cautions_of(probes, capsys, sends) == []
    probes.far.rpc("anvil_setCode", app, "0x4250" + accepts)
    (caution,) = cautions_of(probes, capsys, sends)
    assert f" in the contract at {app} on shard 1: " in caution.lower()


@pytest.mark.parametrize(("is_hyperlane", "name"), [(False, "LayerZero endpoint"), (True, "Hyperlane mailbox")])
def test_a_message_that_nothing_relays_fails_the_test(probes, capsys, is_hyperlane, name):
    here, there = probes.network.deploy_everywhere("Foreign").on
    sends = partial(here.write.send, is_hyperlane, 1)
    expected = f"The {name} at {here.address} on shard 0 sent a message that never arrived, because nothing relays it"
    with pytest.raises(UserError, match=expected):
        probes.explore(users(alice=[sends, partial(there.write.relay, is_hyperlane, 2)]), search="delays")
    assert cautions_of(probes, capsys, users(alice=[sends, partial(there.write.relay, is_hyperlane, 1)])) == []
    with pytest.raises(UserError, match=expected):
        probes.explore(users(alice=[sends]))
    # In its serial order, this scenario sends nothing.
    with pytest.raises(UserError, match=expected):
        probes.explore(users(alice=[probes.if_open(sends)], bob=[probes.opens]), orders_max=1)


@pytest.mark.parametrize("place", ["call", *(pytest.param(each, marks=pytest.mark.release) for each in ("step", "job", "recovery"))])
def test_a_failed_assert_fails_the_test_and_its_replay(probes, place):
    actions = {"call": probes.asks("assertClosed()")}
    if place == "job":
        actions["job"] = partial(send, probes.network.adapter("hyperlane", strict=False), 0, 1, probes.there.address, b"")
    action = actions.get(place, probes.there.write.assertClosed)
    scenario = users(alice=[probes.closes if place == "recovery" else action], bob=[probes.opens])
    options = {"recover": users(all=[action])["all"]} if place == "recovery" else {}
    with pytest.raises(OrderFailed, match="Solidity assert") as found:
        probes.explore(scenario, orders_max=1, **options)
    assert found.value.lines[-1].endswith(": assert(false)")
    with pytest.raises(OrderFailed) as replayed:
        probes.explore(scenario, replay=found.value.replay, **options)
    assert replayed.value.lines == found.value.lines
