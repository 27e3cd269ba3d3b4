"""The health monitor reports isolation and stalled chains, and nothing on a healthy node."""

from dataclasses import replace

import msgspec
import pytest

from node.backend.health import NO_PEERS_TIMEOUT_MS, HealthMonitor, stall_timeout_ms
from node.core.effects import Now, PeerConnected, PeerDisconnected, Tick
from primitives import bls
from primitives.genesis import GenesisValidator
from primitives.parameters import Parameters
from tests.node.support import make_core, make_genesis

START = 1_000
STILL = stall_timeout_ms(Parameters())
OTHER = bls.derive_secret_key(b"\2" * 32)


def at(ms: int) -> Now:
    return Now(START + ms, 1_000_000 + ms)


def make(*, alone: bool):
    genesis = make_genesis()
    if not alone:
        other = GenesisValidator(
            public_key=OTHER.public_key, proof_of_possession=OTHER.prove_possession(), stake=32 * 10**18, fee_address=b"\xfd" * 20
        )
        genesis = genesis.model_copy(update={"validators": (*genesis.validators, other)})
    core = make_core(genesis=genesis)
    return core, HealthMonitor(core, at(0))


def grow(chain) -> None:
    info = chain.tree.head.info
    chain.tree.head.info = replace(info, height=info.height + 1, root=bytes([info.height + 1]) * 32)


def test_node_without_peers_is_isolated_after_the_timeout():
    core, monitor = make(alone=False)
    assert not monitor.is_isolated(at(NO_PEERS_TIMEOUT_MS - 1))
    assert monitor.problems(at(NO_PEERS_TIMEOUT_MS - 1)) == []
    assert monitor.is_isolated(at(NO_PEERS_TIMEOUT_MS))
    assert monitor.problems(at(NO_PEERS_TIMEOUT_MS)) == ["no peers: this node is cut off; its log shows why dials fail"]
    core.handle(PeerConnected("a"), at(NO_PEERS_TIMEOUT_MS + 1))
    assert not monitor.is_isolated(at(NO_PEERS_TIMEOUT_MS + 1))
    core.handle(PeerDisconnected("a"), at(NO_PEERS_TIMEOUT_MS + 2))
    monitor.update(at(NO_PEERS_TIMEOUT_MS + 2))
    assert not monitor.is_isolated(at(2 * NO_PEERS_TIMEOUT_MS + 1))
    assert monitor.is_isolated(at(2 * NO_PEERS_TIMEOUT_MS + 2))


def test_node_with_its_own_quorum_is_never_isolated():
    _, monitor = make(alone=True)
    assert not monitor.is_isolated(at(10 * NO_PEERS_TIMEOUT_MS))


def test_node_counts_as_isolated_if_all_its_peers_have_another_genesis():
    core, monitor = make(alone=False)
    core.handle(PeerConnected("a"), at(0))
    core.peer_messages.on_status("a", b"\7" * 32, ())
    core.peer_messages.on_status("a", b"\7" * 32, ())
    told = [e for e in core.handle(PeerConnected("b"), at(1)) if getattr(e, "name", "") == "peers_of_other_networks"]
    assert [e.labels for e in told] == [{"peer": "a", "genesis_root": "07" * 32}]
    core.handle(PeerDisconnected("b"), at(2))
    monitor.update(at(2))
    assert monitor.problems(at(NO_PEERS_TIMEOUT_MS + 2)) == [
        "no peers of this network: 1 connected with another genesis; compare genesis files, correct peers"
    ]
    core.handle(PeerDisconnected("a"), at(3))
    assert monitor.problems(at(NO_PEERS_TIMEOUT_MS + 3)) == ["no peers: this node is cut off; its log shows why dials fail"]


def test_stalled_chain_is_reported_with_duration_and_pending_work():
    core, monitor = make(alone=True)
    assert monitor.problems(at(STILL - 1)) == []
    grow(core.beacon)
    monitor.update(at(STILL - 1))
    core.shards[1].pool.counts = lambda: (3, 0)
    assert monitor.problems(at(STILL + 500)) == [
        f"chain 0 has finalized nothing for {(STILL + 500) // 1000} s although idle blocks are due",
        f"chain 1 has finalized nothing for {(STILL + 500) // 1000} s although transactions wait",
    ]
    grow(core.shards[0])
    core.shards[1].halted = "its root differs"
    assert monitor.problems(at(STILL + 501)) == []


def test_stalled_chain_report_names_validators_that_have_not_voted():
    core, monitor = make(alone=False)
    core.handle(PeerConnected("a"), at(0))
    core.start()
    core.peer_messages.on_status("a", core.context.genesis.root, ())
    core.handle(Tick(), at(1))
    core.handle(Tick(), at(STILL))
    assert monitor.problems(at(STILL))[0] == (
        f"chain 0 has finalized nothing for {STILL // 1000} s although idle blocks are due; no vote has come from validator 1"
    )


def test_health_reports_a_clock_that_is_behind_the_newest_block():
    core, monitor = make(alone=True)
    head = core.shards[1].tree.head
    head.outcome = replace(head.outcome, result=msgspec.structs.replace(head.outcome.result, timestamp=1_000))
    assert monitor.problems(Now(START, 999_000)) == []
    assert monitor.problems(Now(START, 960_000)) == [
        "this machine's clock is 40 s behind the newest block: correct it, or block timestamps stay frozen for that long"
    ]


def test_proposer_that_uses_the_whole_allowed_drift_makes_no_node_unhealthy():
    core = make_core(genesis=make_genesis().model_copy(update={"parameters": Parameters(clock_drift_max_ms=5_000)}))
    head = core.shards[1].tree.head
    head.outcome = replace(head.outcome, result=msgspec.structs.replace(head.outcome.result, timestamp=1_005))
    monitor = HealthMonitor(core, at(0))
    assert monitor.problems(Now(START, 999_000)) == [], "this clock is one second behind the voters'"
    assert monitor.problems(Now(START, 994_000)) != []


def test_stall_timeout_exceeds_any_idle_block_time():
    for idle_ms in (1_000, 5_000, 60_000):
        assert stall_timeout_ms(Parameters(idle_block_time_ms=idle_ms)) > idle_ms + 10_000


@pytest.mark.parametrize("delta_ms", [100, 1_000])
def test_stall_timeout_grows_with_network_delay(delta_ms):
    assert (stall_timeout_ms(Parameters(delta_ms=delta_ms)) - 5_000 - 8 * 500) == delta_ms * 3 * (3 + 3 * 2 + 2 * 4)
