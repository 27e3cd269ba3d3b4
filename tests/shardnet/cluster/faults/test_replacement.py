"""A fault that replaces another lasts until its own command ends it. The nodes are stand-ins that record their orders."""

import os

import pytest

from primitives.errors import UserError
from shardnet.cluster.faults import bundle_faults, chaos
from shardnet.cluster.faults.bundle_faults import ChannelFault
from shardnet.cluster.faults.chaos import Partition, Slow
from shardnet.cluster.faults.orders import OrderNotAccepted
from shardnet.cluster.generation.files import write_network
from shardnet.cluster.layout import Layout, Options

OPTIONS = Options(nodes=4)
FAULTS = {
    "partition": lambda layout: Partition(layout, OPTIONS, [[0, 1], [2, 3]]),
    "slow": lambda layout: Slow(layout, OPTIONS, 0, 100),
    "drop": lambda layout: ChannelFault(layout, OPTIONS, [0], {"kind": "drop", "source": 0, "destination": 1}),
    "drop back": lambda layout: ChannelFault(layout, OPTIONS, [0], {"kind": "drop", "source": 1, "destination": 0}),
    "hold": lambda layout: ChannelFault(layout, OPTIONS, [0], {"kind": "hold", "source": 0, "destination": 1}),
}


@pytest.fixture
def layout(tmp_path):
    write_network(tmp_path, OPTIONS)
    return Layout(tmp_path)


@pytest.fixture
def sent(monkeypatch):
    """Return the orders that each node has accepted, by node number."""
    accepted = {node: [] for node in range(OPTIONS.nodes)}
    monkeypatch.setattr(chaos, "find_nodes", lambda *_: dict.fromkeys(accepted, os.getpid()))
    monkeypatch.setattr(chaos, "send_order", lambda layout, options, node, process, order: accepted[node].append(order))
    monkeypatch.setattr(bundle_faults, "fetch_health", lambda *_: None)
    return accepted


@pytest.mark.parametrize("name", FAULTS)
def test_ending_a_replaced_fault_leaves_its_replacement_active(name, layout, sent):
    first, second = FAULTS[name](layout), FAULTS[name](layout)
    first.inject(60.0)
    second.inject(60.0)
    first.end()
    assert len(sent[0]) == 2
    second.end()
    assert sent[0][2:] == [second.orders(0.0)[0]]
    assert not list(layout.folder.glob("node-*/*.owner"))


def test_faults_of_different_kinds_or_channels_end_independently(layout, sent):
    faults = [create(layout) for create in FAULTS.values()]
    for fault in faults:
        fault.inject(60.0)
    for fault in faults:
        fault.end()
    assert sent[0][len(faults) :] == [fault.orders(0.0)[0] for fault in faults]


def test_fault_that_was_replaced_on_one_node_can_still_be_ended_on_the_others(layout, sent):
    first = ChannelFault(layout, OPTIONS, [0, 1], {"kind": "drop", "source": 0, "destination": 1})
    first.inject(60.0)
    FAULTS["drop"](layout).inject(30.0)
    first.end()
    assert [[order["bundles"][0]["seconds"] for order in sent[node]] for node in (0, 1)] == [[60.0, 30.0], [60.0, 0.0]]


@pytest.mark.parametrize("error", [OrderNotAccepted("busy"), KeyboardInterrupt()])
def test_active_fault_can_still_be_ended_after_an_attempt_to_replace_it_fails(error, layout, sent, monkeypatch):
    def fail(*_):
        raise error

    first, second = FAULTS["slow"](layout), FAULTS["slow"](layout)
    first.inject(60.0)
    with monkeypatch.context() as patch:
        patch.setattr(chaos, "send_order", fail)
        with pytest.raises((UserError, KeyboardInterrupt)):
            second.inject(30.0)
    first.end()
    second.end()
    assert [order["delay_seconds"] for order in sent[0]] == [60.0, 0.0]


def test_ending_a_partition_unbans_exactly_the_peers_that_it_banned(layout, sent):
    fault = FAULTS["partition"](layout)
    fault.inject(60.0)
    fault.end()
    assert sent[0][1]["refuse"] == sent[0][0]["refuse"]
