"""`explore` searches the orders of jobs and their retries."""

import re

import pytest

from primitives.dev_accounts import COIN
from primitives.errors import UserError
from shardnet.client.abis.adapters import kit_contract
from shardnet.testing import Adapter, OrderFailed, Step
from tests.e2e.harness import ROOT
from tests.shardnet.adapters.support import (
    NOBODY,
    ON_BOTH_KINDS,
    STANDARDS,
    Mode,
    count,
    enroll,
    hyperlane_router,
    lz_options,
    padded,
    send,
    send_oft,
    skip_next_delivery,
    wired_oapp,
)

pytestmark = [pytest.mark.long, pytest.mark.e2e]
DELAYS = {"search": "delays"}
"""This search runs each order of the jobs on the real chains, so a test can count them."""


def rebasing_vault(network, version):
    """Set up Hyperlane's yield route. Return its users, and the invariant that the remote exchange rate is current."""
    mailbox = network.adapter("hyperlane")
    owner, bob = network.accounts[:2]
    asset = network.deploy("PlainToken", [owner], shard=0)
    vault = network.deploy("YieldVault", [asset], shard=0)
    collateral = hyperlane_router(network, version, "HypERC4626Collateral", 0, [vault, mailbox], [])
    synthetic = hyperlane_router(network, version, "HypERC4626", 1, [18, mailbox, mailbox.ids[0]], [0, "Yield", "YLD"])
    enroll(mailbox, [collateral, synthetic])
    asset.write.approve(collateral, 100 * COIN)
    fee = collateral.read.quoteGasPayment(mailbox.ids[1])
    collateral.write.transferRemote(mailbox.ids[1], padded(owner), 10 * COIN, value=fee)
    rebase_fee = mailbox.on[0].read.quoteDispatch(mailbox.ids[1], padded(synthetic.address), b"")

    def rebase():
        asset.write.transfer(vault, COIN)
        collateral.write.rebase(mailbox.ids[1], *([] if version == "5.3.0" else [b"", NOBODY]), value=rebase_fee)

    def rate_is_current():
        assert abs(synthetic.read.exchangeRate() - vault.read.convertToAssets(10**10)) <= 1, "shard 1 has an outdated rate"

    users = {
        "alice": [Step("bridges 10", lambda: collateral.write.transferRemote(mailbox.ids[1], padded(bob), 10 * COIN, value=fee), shard=0)],
        "keeper": [Step("adds yield and rebases", rebase, shard=0)],
    }
    return users, rate_is_current


@ON_BOTH_KINDS
def test_hyperlane_5_3_0_lets_an_old_exchange_rate_overwrite_a_new_one(network):
    users, invariant = rebasing_vault(network, "5.3.0")
    with pytest.raises(OrderFailed) as failed:
        network.explore(users, invariant)
    assert sorted(failed.value.lines[:2]) == ["alice bridges 10", "keeper adds yield and rebases"]
    assert failed.value.lines[2:] == ("shard 1 runs the job from line 2", "shard 1 runs the job from line 1")
    assert failed.value.replay == "alice,keeper,keeper>1.1,alice>1.1"
    guide = (ROOT / "docs/guide/standards.md").read_text()
    (shown,) = re.findall(r"^```text\n(Searched \d+ states.*?)```", guide, re.MULTILINE | re.DOTALL)
    assert str(failed.value).startswith(f"{shown}Call tree of line 1")
    with pytest.raises(OrderFailed, match=r"a replay.*\n(.*\n)*.*line 1  \[handle\]"):
        network.explore(users, invariant, replay=failed.value.replay)


@ON_BOTH_KINDS
def test_hyperlane_5_8_0_passes_in_every_order(network):
    exploration = network.explore(*rebasing_vault(network, "5.8.0"), **DELAYS)
    assert exploration.summary == "Ran 4 orders (all that are distinct), and none failed."


def publishes(mirror, rate, **options):
    return Step(f"publishes {rate}", lambda: mirror.on[0].write.publish(2, rate, lz_options(**options), value=COIN // 100), shard=0)


def test_the_ordered_option_leaves_one_order_if_the_receiver_enforces_it(network):
    mirror = wired_oapp(network, "RateMirror", False)

    def newest_wins():
        assert mirror.on[1].read.rate() == 2

    with pytest.raises(OrderFailed, match=r"Ran 2 orders .* and 1 failed"):
        network.explore({"owner": [publishes(mirror, rate) for rate in (1, 2)]}, newest_wins, **DELAYS)
    with pytest.raises(UserError, match="has no nextNonce above 0, so LayerZero may reorder"):
        network.explore({"owner": [publishes(mirror, rate, is_ordered=True) for rate in (1, 2)]}, newest_wins, **DELAYS)
    ordered = network.deploy("OrderedRecorder", shard=1)
    step = Step("sends", lambda: send(network.adapter("layerzero"), 0, 1, ordered.address, b"x", is_ordered=True), shard=0)
    assert network.explore({"alice": [step] * 2}, lambda: count(ordered, b"x") == 2, **DELAYS).orders == 1


@ON_BOTH_KINDS
def test_a_failed_job_is_retried_once_it_can_succeed(network):
    mirror = wired_oapp(network, "RateMirror", True)
    admin = [
        Step(name, lambda is_on=is_on: mirror.on[1].write.pause(is_on), shard=1) for name, is_on in (("pauses", True), ("resumes", False))
    ]
    users = {"owner": [publishes(mirror, 1)], "admin": admin}

    def rate_has_arrived():
        assert mirror.on[1].read.rate() == 1

    assert network.explore(users, rate_has_arrived, **DELAYS).summary == "Ran 6 orders (all that are distinct), and none failed."
    with pytest.raises(OrderFailed, match=r"runs the job from line \d, which fails: Paused\(\)  \[lzReceive\]"):
        network.explore(users, rate_has_arrived, retries=False)


@ON_BOTH_KINDS
def test_a_bug_that_needs_a_retry_is_found(network):
    mirror = wired_oapp(network, "RateMirror", False)
    mirror.on[1].write.pause(True)
    publishes(mirror, 1).run()
    mirror.on[1].write.pause(False)
    with pytest.raises(OrderFailed) as failed:
        network.explore({"owner": [publishes(mirror, 2)]}, lambda: mirror.on[1].read.rate() == 2)
    assert failed.value.lines[-1] == "shard 1 retries the job from shard 0"
    assert failed.value.replay == "owner,owner>1.1,>0.1"
    with pytest.raises(OrderFailed):
        network.explore({"owner": [publishes(mirror, 2)]}, lambda: mirror.on[1].read.rate() == 2, replay=failed.value.replay)


@ON_BOTH_KINDS
def test_a_compose_call_is_a_move_of_its_own(network):
    token = wired_oapp(network, "OmniToken")
    alice, bob = network.accounts[:2]
    token.on[0].write.transfer(bob, COIN)
    deposits = network.deploy("Deposits", [network.adapter("layerzero"), token], shard=1)
    options = lz_options(composes=[(0, 120_000, 0)])
    users = {
        name: [Step("deposits 1", lambda who=who: send_oft(token.on[0], 2, deposits.address, COIN, options, b"hi", who), shard=0)]
        for name, who in (("alice", alice), ("bob", bob))
    }
    with pytest.raises(OrderFailed, match=r"Ran 12 orders \(all that are distinct\), and 8 failed") as failed:
        network.explore(users, lambda: (deposits.read.credit(alice), deposits.read.credit(bob)) == (COIN, COIN), shrink=False, **DELAYS)
    assert {"alice>1.1.1", "bob>1.1.1"} <= set(failed.value.replay.split(","))


@pytest.mark.parametrize("standard", [STANDARDS[0], *(pytest.param(standard, marks=pytest.mark.release) for standard in STANDARDS[1:])])
@ON_BOTH_KINDS
def test_every_permutation_of_jobs_runs_and_the_network_is_restored(network, standard):
    adapter = network.adapter(standard)
    recorder = network.deploy("Recorder", shard=1)
    start = hex(int(network.shards[1].rpc("eth_blockNumber"), 16) + 1)
    seen = []

    def note_order():
        logs = network.shards[1].rpc("eth_getLogs", {"address": recorder.address, "fromBlock": start})
        seen.append(tuple(log["data"][:66] for log in logs))

    def send_three():
        for payload in (b"a", b"b" * 3_000, b"c"):
            send(adapter, 0, 1, recorder.address, payload, value=5)

    assert network.explore({"alice": [Step("sends three", send_three, shard=0)]}, note_order, **DELAYS).is_complete
    assert len(seen) == len(set(seen)) == 6
    assert {len(order) for order in seen} == {3}
    send(adapter, 0, 1, recorder.address, b"after")
    assert (count(recorder, b"a"), count(recorder, b"after")) == (0, 1)


@ON_BOTH_KINDS
def test_a_job_that_never_succeeds_gets_a_caution(network):
    recorder = network.deploy("Recorder", shard=1)
    recorder.write.setMode(Mode.REVERT, b"")
    step = Step("sends", lambda: send(network.adapter("hyperlane"), 0, 1, recorder.address, b""), shard=0)
    caution = 'In every order, the job of handle from "alice sends" fails on shard 1: Refused()'
    assert network.explore({"alice": [step]}, lambda: True, **DELAYS).summary.splitlines()[1:] == [caution]
    caution = f"In every order that sends it, the job of handle to Recorder at {recorder.address} on shard 1 fails: Refused()"
    assert network.explore({"alice": [step]}, lambda: True).summary.splitlines()[1:] == [caution]


def test_a_native_drop_is_a_move(network):
    recorder = network.deploy("Recorder", shard=1)
    stranger = "0x" + "77" * 20
    step = Step("sends", lambda: send(network.adapter("layerzero"), 0, 1, recorder.address, b"", value=1, drops=[(stranger, 5)]), shard=0)
    with pytest.raises(OrderFailed) as failed:
        network.explore({"alice": [step]}, lambda: False)
    assert failed.value.lines == ("alice sends", "shard 1 receives the transfer from line 1", "shard 1 runs the job from line 1")


def test_the_jobs_of_an_adapter_that_a_step_deploys_are_searched(network):
    recorder = network.deploy("Recorder", shard=1)

    def deploy_and_send():
        mailbox = Adapter("hyperlane", network.deploy_everywhere(kit_contract("HyperlaneMailbox"), salt=7).address, network.shards)
        network.shards[0].send(mailbox, value=COIN)
        for payload in (b"a", b"b"):
            send(mailbox, 0, 1, recorder.address, payload)

    assert network.explore({"alice": [Step("sends two", deploy_and_send)]}, lambda: count(recorder, b"b") == 1, **DELAYS).orders == 2


@pytest.mark.parametrize("seed", range(3))
@ON_BOTH_KINDS
def test_the_reduced_search_sees_every_outcome_of_a_step_that_notices_an_arrival(network, seed):
    endpoint = network.adapter("layerzero")
    mirror = wired_oapp(network, "RateMirror", False)
    guid = endpoint.on[0].read.nextGuid(mirror, 2, padded(mirror.address))

    def clear():
        endpoint.on[1].write.clear(mirror, (1, padded(mirror.address), 1), guid, (7).to_bytes(32))

    rates = []
    users = {"owner": [publishes(mirror, 7)], "admin": [Step("clears", clear, shard=1)]}
    assert network.explore(users, lambda: rates.append(mirror.on[1].read.rate()), seed=seed, **DELAYS).is_complete
    assert sorted(rates) == [0, 7, 7]


@ON_BOTH_KINDS
def test_a_search_refuses_to_start_behind_an_undelivered_message(network):
    network.hold_messages()
    send(network.adapter("layerzero"), 0, 1, network.accounts[1], b"")
    skip_next_delivery(network, 0, 1)
    with pytest.raises(UserError, match="undelivered: send it again"):
        network.explore({}, lambda: True)
