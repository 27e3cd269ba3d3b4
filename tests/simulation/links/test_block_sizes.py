"""Leaders fit their blocks to the links, and everything valid still gets through."""

from dataclasses import replace
from random import Random

import pytest

from node.monitoring.collectors import size_limit_family
from node.monitoring.health import public_health_fields
from p2p.messages import ConsensusBatch
from p2p.transfers import BULK_BYTES_MIN
from primitives.blocks import TRANSACTION_BYTES_MAX
from primitives.limits import MESSAGES_PER_BLOCK
from shardnet.cli.operate.status import _print_health
from shardnet.simulator.congestion.loads import DESTINATION, RECIPIENT, Load, payments_of
from shardnet.simulator.congestion.senders import Senders
from shardnet.simulator.congestion.world import CongestedWorld
from shardnet.simulator.links.plan import draw_links
from shardnet.simulator.links.transport import LimitedTransport
from shardnet.simulator.links.wires import MBIT, Bandwidth
from shardnet.simulator.workload import sign

pytestmark = pytest.mark.long
FAST = 1000 * MBIT


class Network:
    """Validators without faults, on the real executor. `rates` has each one's bandwidth."""

    def __init__(self, rates, shards=1):
        plan = replace(draw_links(1), messages_per_block=MESSAGES_PER_BLOCK)
        drawn = replace(plan.network, personas={}, is_sampled=False, has_staking=True, epoch_length=60, peer_fault=None)
        self.world = CongestedWorld(1, replace(plan, nodes=len(rates), shard_count=shards, network=drawn, distance_ms=0), "none")
        self.rates = rates
        self.world.transport = LimitedTransport(self.world, lambda node: Bandwidth(self.rates[node], self.rates[node]))
        self.nonce = 0
        assert self.world.run_until_finalized(1)

    def signed(self, data_bytes):
        parameters = self.world.genesis.parameters
        return sign(self.world.wallets[0], parameters, 0, RECIPIENT, 1, bytes(data_bytes), self.nonce, 21_000 + 10 * data_bytes)

    def pool(self, count, data_bytes):
        """Put transactions into every pool at once."""
        for _ in range(count):
            raw = self.signed(data_bytes)
            self.nonce += 1
            for node in self.world.nodes:
                node.submit(0, raw, is_local=False)

    def wait(self, seconds, is_done):
        for _ in range(seconds):
            self.world.at(self.world.now_ms + 1000, lambda: None)
            self.world.run_until(lambda: False, 1000)
            assert self.world.checks.violations == []
            if is_done():
                return True
        return False

    def mined(self, node=0):
        return self.world.nodes[node].executors[0].account(self.world.wallets[0].address)[0]

    def is_mined(self):
        return self.mined() == self.nonce

    def limits(self):
        return [node.core.shards[0].policy.limits.bytes_max for node in self.world.nodes]


def test_blocks_shrink_on_slow_links_and_grow_again_on_fast_ones():
    network = Network([MBIT] * 4)
    network.pool(50, 20_000)
    assert network.wait(24, network.mined), "a block with all transactions would take 24 s"
    assert network.wait(120, network.is_mined)
    assert all(limit is not None and limit < 200_000 for limit in network.limits())
    network.rates = [FAST] * 4
    network.pool(80, 100_000)
    assert network.wait(30, lambda: None in network.limits())


def test_largest_transaction_reaches_a_committee_of_seven():
    network = Network([MBIT] * 7)
    network.pool(2, 120_000)
    data_bytes = next(size for size in range(TRANSACTION_BYTES_MAX, 0, -1) if len(network.signed(size)) <= TRANSACTION_BYTES_MAX)
    network.pool(1, data_bytes)
    assert network.wait(90, network.is_mined)


def test_one_slow_validator_limits_only_its_own_blocks_and_shows_it(capsys):
    network = Network([FAST, FAST, FAST, MBIT])
    for _ in range(6):
        network.pool(1, 100_000)
        assert network.wait(30, lambda: network.mined(3) == network.nonce)
    *others, limit = network.limits()
    assert all(node.core.context.has_slow_links for node in network.world.nodes)
    assert others == [None] * 3
    assert [size_limit_family(node.core).samples[0].value for node in network.world.nodes] == [0, 0, 0, limit]
    for node in network.world.nodes:
        _print_health(node.name, public_health_fields(node.core, None))
    (line,) = [line for line in capsys.readouterr().out.splitlines() if "slow links" in line]
    assert line.startswith(f"node-3  warning: slow links have limited its blocks of shard 0 to about {limit} bytes")


def test_node_whose_blocks_arrive_after_their_certificates_keeps_finalizing():
    """The load takes three quarters of its downlink, so it cannot afford to download blocks twice."""
    network = Network([FAST, FAST, FAST, MBIT])
    for _ in range(30):
        network.pool(1, 100_000)
        assert network.wait(30, network.is_mined)
    assert network.mined(3) >= 22


def test_failed_views_on_fast_links_set_no_limit():
    network = Network([FAST] * 4)
    network.world.network.stalled.add(0)
    network.pool(10, 100_000)
    assert not network.wait(30, network.mined)
    network.world.network.stalled.clear()
    assert network.wait(60, network.is_mined)
    assert network.limits() == [None] * 4


def test_leader_with_a_limit_proposes_large_blocks_by_root():
    network = Network([MBIT] * 4)
    gossip = network.world.gossip
    sizes = []

    def watch(source, event, *rest):
        if isinstance(event.message, ConsensusBatch) and event.topic.chain == 0 and network.limits()[source]:
            sizes.extend(len(proposal.block) for proposal in event.message.proposals)
        gossip(source, event, *rest)

    network.world.gossip = watch
    network.pool(20, 50_000)
    assert network.wait(120, network.is_mined)
    assert max(sizes) <= BULK_BYTES_MIN


def test_backlog_of_required_deliveries_goes_in_portions():
    """Without portions, leaders leave the receipts out after each failure. Those blocks succeed, so the timeouts never grow."""
    network = Network([FAST] * 4, shards=2)
    world = network.world
    senders = Senders(world, Random(1))
    world.network.stalled.add(DESTINATION)
    senders.send(payments_of(Load.BATCHES, world.genesis.parameters, Random(1)))
    assert network.wait(60, senders.are_mined)
    assert not network.wait(5, senders.have_arrived)
    network.rates = [MBIT] * 4
    world.network.stalled.clear()
    assert network.wait(90, senders.have_arrived)
