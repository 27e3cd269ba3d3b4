"""Under rules 4, the executor gets a few samples of the whole backlog's prices."""

from dataclasses import replace

import msgspec
import pytest

from node.core.receipts.samples import sample_backlogs
from primitives.forks import GENESIS_VERSION
from primitives.receipts import ReceiptKind
from primitives.upgrades import version_of
from shard.results import WaitingCall
from shard.views import big
from tests.node.core.receipts.test_backlog import Destination, running_totals
from tests.shard.executor.support import GWEI, receipts
from tests.shard.executor.test_optional_usage import calls


@pytest.mark.parametrize(("version", "places"), [(GENESIS_VERSION, []), (version_of(4, "osaka"), [16, 32, 64, 100])])
def test_leader_samples_the_backlog_only_under_rules_4(version, places):
    node = Destination(0)
    sent = calls(100)
    node.sent[1] = sent, running_totals(sent)
    node.crosslink(100)
    node.download()
    reference = replace(node.chain.newest_reference(), inbound=node.totals(100))
    node.chain.newest_reference = lambda: reference
    proposer, head = node.chain.proposer, node.chain.tree.head
    context = proposer._build_context(head, 1, 0, 1_000_000)
    started = proposer._start_block(head, msgspec.structs.replace(context, version=version))
    assert started.context.waiting == tuple(WaitingCall(1, place, big(2 * GWEI)) for place in places)


def test_place_counts_the_turns_of_other_channels():
    assert [each.place for each in sample_backlogs([calls(20), receipts(18, source=2)])] == [32, 38]


def test_calls_that_cannot_run_are_left_out():
    first, second = calls(2)
    assert sample_backlogs([(replace(first, gas_limit=0), replace(second, fee=0))]) == ()


def test_part_is_represented_by_its_first_and_last_callback():
    results = [replace(each, kind=ReceiptKind.RESULT, data=each.nonce.to_bytes(32) + b"\1") for each in calls(5)]
    assert [each.call_id for each in sample_backlogs([results])] == [bytes(32), (4).to_bytes(32)]
