"""The order of inbound receipts: examples, and the property that every chosen order passes validation."""

import dataclasses

import pytest
from hypothesis import given
from hypothesis import strategies as st

from primitives.errors import BlockReason, InvalidBlock
from primitives.forks import GENESIS_VERSION
from primitives.parameters import Parameters
from primitives.receipts import EMPTY_CHANNEL, CrossShardReceipt, ReceiptKind
from primitives.rules import DRAFT, NEWEST
from shard.inbound import check_inbound, choose_inbound, choose_more
from shard.inbound_budget import InboundBudget, counted_gas

SHARD, SHARDS = 0, 3
PARAMETERS = Parameters(
    shard_count=SHARDS, gas_limit=600_000, inbound_call_gas_max=300_000, inbound_bytes_max=12_000, receipt_gas_max=200_000
)
A = b"\xaa" * 20


def message(source, nonce, kind=0, gas_limit=0, size=0):
    return CrossShardReceipt(source, SHARD, nonce, kind, A, A, 1, gas_limit, 0, A, bytes(size))


class Channels:
    """Channels in which each source sent one receipt per entry of `gases[source]`.

    A positive entry is a call with that gas, zero is a credit, and a negative entry is an unknown kind with that much data. Per source,
    `taken` receipts are already delivered, and `held` are available locally.
    """

    def __init__(self, gases, taken=None, held=None):
        self.sent = {s: [self._message(s, n, gas) for n, gas in enumerate(gases.get(s, []))] for s in range(SHARDS + 1)}
        counts = {s: (taken or {}).get(s, 0) for s in self.sent}
        self.taken = [EMPTY_CHANNEL.add(self.sent[s][: counts[s]], PARAMETERS.receipt_form) for s in self.sent]
        self.recorded = [EMPTY_CHANNEL.add(self.sent[s], PARAMETERS.receipt_form) for s in self.sent]
        self.available = {s: sent[: (held or {}).get(s, len(sent))] for s, sent in self.sent.items()}

    @staticmethod
    def _message(source, nonce, gas):
        return message(source, nonce, 9, size=-gas) if gas < 0 else message(source, nonce, 1 if gas else 0, gas)

    def choose(self, height):
        return choose_inbound(height, self.taken, self.recorded, self.available, PARAMETERS)

    def check(self, receipts, missing, height, available=None):
        held = self.available if available is None else available
        return check_inbound(
            height, self.taken, self.recorded, receipts, missing, PARAMETERS, shard=SHARD, version=GENESIS_VERSION, available=held
        )


def names(receipts):
    return [(r.source, r.nonce) for r in receipts]


def test_inbound_receipts_are_selected_round_robin_from_source_shards():
    channels = Channels({1: [0, 0, 0], 2: [0], 3: [0, 0]})
    assert names(channels.choose(2)[0]) == [(2, 0), (3, 0), (1, 0), (3, 1), (1, 1), (1, 2)]
    assert names(channels.choose(5)[0]) == [(1, 0), (2, 0), (3, 0), (1, 1), (3, 1), (1, 2)]


def test_later_receipts_of_a_shard_wait_behind_one_that_does_not_fit():
    # the 200,000 gas call of source 1 leaves no room for the 150,000 of source 2, whose next credit must then wait too
    channels = Channels({1: [200_000, 0], 2: [150_000, 0]})
    receipts, missing = channels.choose(1)
    assert (names(receipts), missing) == ([(1, 0), (1, 1)], 0)
    assert channels.check(receipts, missing, 1) == {}


def test_plain_transfers_are_still_included_after_the_gas_for_inbound_calls_is_exhausted():
    channels = Channels({1: [200_000, 100_000, 0], 2: [0, 0, 0], 3: [0, 21_000]})
    roomy = PARAMETERS.model_copy(update={"gas_limit": 6_000_000})
    chosen, _ = choose_inbound(1, channels.taken, channels.recorded, channels.available, roomy)
    assert names(chosen) == [(1, 0), (2, 0), (3, 0), (1, 1), (2, 1), (1, 2), (2, 2)], "the call of source 3 waits, credits do not"
    assert (
        check_inbound(1, channels.taken, channels.recorded, chosen, 0, roomy, shard=SHARD, version=GENESIS_VERSION, available=channels.sent)
        == {}
    )


def test_inbound_receipts_are_limited_by_bytes():
    channels = Channels({1: [-4096, -4096, 0], 2: [-4096, 0]})
    receipts, missing = channels.choose(1)
    assert (names(receipts), missing) == ([(1, 0), (2, 0), (2, 1)], 0), "12,000 bytes hold two of 4,480 and no third"
    assert channels.check(receipts, missing, 1) == {}
    with pytest.raises(InvalidBlock, match="wrong order"):
        channels.check([receipts[0], receipts[1], channels.sent[1][1]], missing, 1, available=channels.sent)


@pytest.mark.parametrize(
    ("room", "none_fits"),
    [
        (InboundBudget(200_000, 200_000, 200_000, 4_480), False),
        (InboundBudget(200_000, 21_000, 0, 384), False),
        (InboundBudget(200_000, 20_999, 0, 384), True),
        (InboundBudget(200_000, 21_000, 0, 383), True),
    ],
)
def test_budget_reports_when_no_further_receipt_can_fit(room, none_fits):
    assert room.fits_none == none_fits


def test_missing_receipt_bundle_blocks_only_its_own_source_shard():
    channels = Channels({1: [0, 0], 2: [0, 0]}, held={1: 1})
    receipts, missing = channels.choose(1)
    assert (names(receipts), missing) == ([(1, 0), (2, 0), (2, 1)], 0b10)
    # A validator without the bundle cannot tell whether receipt 0 of source 1 is genuine, so it must fetch it.
    assert channels.check(receipts, missing, 1, available={}) == {1: 0}


def test_rules_version_2_counts_contract_move_receipts_against_the_inbound_call_budget():
    """A corrupted shard controls how many it sends, and each takes longer than a credit."""
    moves = [message(1, nonce, ReceiptKind.MOVE) for nonce in range(40)]
    for version, draft, most in ((1, 0, 40), (2, 11, 10), (NEWEST, DRAFT, 10)):
        room = InboundBudget.of(Parameters(rules_version=version, rules_draft=draft))
        assert sum(room.take(move) for move in moves) == most


def test_gas_counted_for_a_receipt_depends_on_its_kind_and_is_clamped():
    assert counted_gas(message(1, 0, 0, 10**6), 200_000) == 21_000
    assert counted_gas(message(1, 0, 9, 10**6), 200_000) == 21_000
    assert counted_gas(message(1, 0, 1, 10**6), 200_000) == 200_000
    assert counted_gas(message(1, 0, 2, 5), 200_000) == 21_000
    assert [counted_gas(message(1, 0, kind, 30_000), 200_000) for kind in range(6)] == [21_000, 30_000, 30_000, 30_000, 30_000, 21_000]


@pytest.mark.parametrize(("kind", "fits"), [(0, True), (1, False), (2, False), (3, False), (4, False), (5, True)])
def test_every_receipt_kind_that_runs_code_counts_as_a_call(kind, fits):
    room = InboundBudget(200_000, 400_000, 100_000, 4_480)
    assert room.take(message(1, 0, kind, 150_000)) == fits
    assert room.call_gas == 100_000


channels_strategy = st.builds(
    lambda gases, taken, held: Channels(
        {s: g for s, g in gases.items() if s != SHARD}, {s: min(taken.get(s, 0), len(gases.get(s, []))) for s in gases}, held
    ),
    st.dictionaries(
        st.integers(1, SHARDS), st.lists(st.sampled_from([0, 0, 50_000, 150_000, 10**6, -100, -4096]), max_size=8), max_size=SHARDS
    ),
    st.dictionaries(st.integers(1, SHARDS), st.integers(0, 4)),
    st.dictionaries(st.integers(1, SHARDS), st.integers(0, 8)),
)


@given(channels_strategy, st.integers(0, 10))
def test_chosen_receipts_fit_the_limits_and_pass_validation(channels, height):
    receipts, missing = channels.choose(height)
    assert sum(counted_gas(r, PARAMETERS.receipt_gas_max) for r in receipts) <= PARAMETERS.inbound_gas_max
    assert sum(counted_gas(r, PARAMETERS.receipt_gas_max) for r in receipts if r.kind == 1) <= PARAMETERS.inbound_call_gas_max
    assert sum(384 + len(r.data) for r in receipts) <= PARAMETERS.inbound_bytes_max
    assert channels.check(receipts, missing, height) == {}
    assert channels.check(receipts, missing, height, available=channels.sent) == {}
    for source, totals in enumerate(channels.taken):
        nonces = [r.nonce for r in receipts if r.source == source]
        assert nonces == list(range(totals.count, totals.count + len(nonces)))
    active = [s for s in range(SHARDS + 1) if channels.taken[s].count < channels.recorded[s].count]
    first = next((s for s in ((height + i) % (SHARDS + 1) for i in range(SHARDS + 1)) if s in active), None)
    assert first is None or missing >> first & 1 or receipts[0].source == first


@given(channels_strategy, st.integers(0, 10), st.data())
def test_altered_receipt_selection_fails_validation(channels, height, data):
    receipts, missing = (list(part) if isinstance(part, tuple) else part for part in channels.choose(height))
    if not receipts:
        return
    at = data.draw(st.integers(0, len(receipts) - 1))
    change = data.draw(st.sampled_from(["drop", "forge", "swap", "mark"]))
    if change == "drop":
        source = receipts[at].source
        if missing >> source & 1 and not any(later.source == source for later in receipts[at + 1 :]):
            return  # dropping the last receipt before a missing mark is valid here; a separate rule decides whether to vote for it
        del receipts[at]
    elif change == "forge":
        receipts[at] = dataclasses.replace(receipts[at], amount=2)
    elif change == "swap":
        if at == 0 or receipts[at - 1] == receipts[at]:
            return
        receipts[at - 1], receipts[at] = receipts[at], receipts[at - 1]
    else:
        finished = [s for s in range(SHARDS + 1) if channels.recorded[s].count == channels.taken[s].count]
        missing |= 1 << finished[0]
    with pytest.raises(InvalidBlock) as caught:
        channels.check(receipts, missing, height, available=channels.sent)
    assert caught.value.reason is BlockReason.BAD_INBOUND


def test_block_may_omit_receipts_from_a_shard_that_it_marks_unavailable():
    channels = Channels({1: [0, 0]}, held={1: 1})
    receipts, missing = channels.choose(0)
    assert (len(receipts), missing) == (1, 2)
    assert channels.check([], missing, 0, available=channels.sent) == {}


def test_validator_rejects_forged_receipts_before_it_has_downloaded_the_real_ones():
    channels = Channels({1: [0, 0]})
    receipts = [dataclasses.replace(r, to=b"\xbb" * 20) for r in channels.sent[1]]
    with pytest.raises(InvalidBlock, match="differs from the beacon chain"):
        channels.check(receipts, 0, 1, available={})
    assert channels.check(channels.sent[1], 0, 1, available={}) == {}


def test_validator_rejects_a_block_that_omits_a_receipt_once_it_has_downloaded_that_receipt():
    channels = Channels({1: [0]})
    assert channels.check([], 0, 1, available={}) == {1: 0}
    with pytest.raises(InvalidBlock, match="wrong order"):
        channels.check([], 0, 1)


@pytest.mark.parametrize(("recorded", "taken_in"), [(3, 3), (2, 2), (4, 2), (0, 0), (1, 1)])
def test_shard_with_a_wrong_total_of_sent_coins_does_not_block_receipts_from_other_shards(recorded, taken_in):
    """Three receipts carry one wei each, but another total is recorded. None may exceed the total, and the last must reach it exactly."""
    channels = Channels({1: [0, 0, 0], 2: [0]})
    channels.recorded[1] = dataclasses.replace(channels.recorded[1], value=recorded)
    receipts, missing = channels.choose(1)
    assert missing == 0
    assert sorted(names(receipts)) == [*((1, nonce) for nonce in range(taken_in)), (2, 0)]
    assert channels.check(receipts, 0, 1) == {}
    if taken_in < 3:
        whole = sorted((*receipts, channels.sent[1][taken_in]), key=lambda r: (r.nonce, r.source))
        with pytest.raises(InvalidBlock, match="wrong order"):
            channels.check(whole, 0, 1)


def test_validator_requests_the_next_receipt_to_check_that_it_did_not_fit_in_the_block():
    channels = Channels({1: [150_000, 160_000]})
    assert channels.check(channels.sent[1][:1], 0, 1, available={1: channels.sent[1][:1]}) == {1: 1}
    assert channels.check(channels.sent[1][:1], 0, 1) == {}


@pytest.mark.parametrize("missing", [1 << 4, 1 << SHARD, 1 << 2])
def test_block_that_wrongly_marks_a_source_as_unavailable_is_rejected(missing):
    channels = Channels({1: [0]})
    with pytest.raises(InvalidBlock, match="missing-messages bit mask"):
        channels.check(channels.sent[1], missing, 1)


def test_block_with_a_receipt_addressed_to_another_shard_is_rejected():
    channels = Channels({1: [0]})
    with pytest.raises(InvalidBlock, match="invalid source"):
        channels.check([dataclasses.replace(channels.sent[1][0], destination=2)], 0, 1)


flood = st.lists(st.integers(0, 40), min_size=SHARDS, max_size=SHARDS)


@given(flood, st.integers(0, 10))
def test_flooding_source_cannot_reduce_the_fair_share_of_other_sources(counts, height):
    """With credits only, a source gets at most one more receipt into a block than any source that still has a backlog."""
    channels = Channels({1 + index: [0] * count for index, count in enumerate(counts)})
    receipts, _ = channels.choose(height)
    taken = [sum(receipt.source == 1 + index for receipt in receipts) for index in range(SHARDS)]
    share = PARAMETERS.inbound_gas_max // 21_000 // SHARDS
    assert all(got >= min(count, share) for got, count in zip(taken, counts, strict=True))
    left_out = [got for got, count in zip(taken, counts, strict=True) if got < count]
    assert not left_out or max(taken) <= min(left_out) + 1


@given(channels_strategy)
def test_every_source_progresses_within_one_round_robin_cycle(channels):
    """The first source in a block's order always gets one receipt in, however large."""
    waiting = {s for s, totals in enumerate(channels.taken) if totals.count < len(channels.available[s])}
    first = {height % (SHARDS + 1): channels.choose(height)[0][:1] for height in range(SHARDS + 1)}
    for source in waiting:
        assert [receipt.source for receipt in first[source]] == [source]


NEWEST_RULES = PARAMETERS.model_copy(update={"rules_version": NEWEST, "rules_draft": DRAFT})


def test_proposer_may_add_calls_beyond_the_inbound_call_budget_within_the_inbound_gas_limit():
    # receipts may use 300,000 gas, by default all of it for calls; limit calls to a third
    parameters = NEWEST_RULES.model_copy(update={"inbound_call_gas_max": 100_000})
    channels = Channels({1: [60_000, 60_000, 0], 2: [60_000], 3: [0]})
    state = (channels.taken, channels.recorded, channels.available)
    required, missing = choose_inbound(1, *state, parameters)
    assert (names(required), missing) == ([(1, 0), (3, 0)], 0)
    more = list(choose_more(1, *state, required, parameters, GENESIS_VERSION))
    assert names(more) == [(1, 1), (2, 0), (1, 2)]

    def check(receipts, rules=parameters):
        return check_inbound(
            1, channels.taken, channels.recorded, receipts, 0, rules, shard=SHARD, version=GENESIS_VERSION, available=channels.available
        )

    for count in range(len(more) + 1):
        assert check([*required, *more[:count]]) == {}, "the proposer stops where its time ends"
    for wrong in ([*required[1:], *more], [*required, more[2]], [*required, *more, *more]):
        with pytest.raises(InvalidBlock, match="bad_inbound"):
            check(wrong)
    released = PARAMETERS.model_copy(update={"inbound_call_gas_max": 100_000})
    assert list(choose_more(1, *state, required, released, GENESIS_VERSION)) == []
    with pytest.raises(InvalidBlock, match="wrong order"):
        check([*required, *more], released)


def test_optional_receipts_of_rules_3_count_their_reserved_gas_against_the_block_limits():
    parameters = NEWEST_RULES.model_copy(update={"rules_version": 3, "inbound_call_gas_max": 100_000, "receipt_gas_max": 100_000})
    channels = Channels({1: [100_000] * 4})
    required, _ = choose_inbound(1, channels.taken, channels.recorded, channels.available, parameters)
    more = list(choose_more(1, channels.taken, channels.recorded, channels.available, required, parameters, GENESIS_VERSION))
    assert (len(required), len(more)) == (1, 2)
    with pytest.raises(InvalidBlock, match="message 3 from chain 1 exceeds the block's"):
        check_inbound(
            1,
            channels.taken,
            channels.recorded,
            channels.sent[1],
            0,
            parameters,
            shard=SHARD,
            version=GENESIS_VERSION,
            available=channels.available,
        )
