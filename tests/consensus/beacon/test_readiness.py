"""A committee hands over once most of its successors have the shard's state, or after eight epochs."""

from dataclasses import replace

import pytest

from consensus.beacon.crosslinks import apply_crosslink, check_crosslink
from consensus.beacon.readiness import WAIT_EPOCHS_MAX, enables_close, may_close, ready_error
from consensus.beacon.state import changed
from consensus.beacon.verifier import Verifier
from primitives.errors import BlockReason, EncodingReason, InvalidBlock, InvalidEncoding
from primitives.operations import Ready, decode_operation, encode_operation, ready_signing_root
from primitives.parameters import Committees
from tests.consensus.beacon.test_sampled import EPOCH, make_network


def sign(network, validator, shard, epoch):
    message = ready_signing_root(network.parameters.fork_version, network.genesis.root, shard, epoch)
    return Ready(validator, shard, epoch, network.scheme.sign(validator, message))


def make_strangers(**options):
    """Return a network at the end of epoch 0, whose committees of epoch 1 share no member with the current ones."""
    network = make_network(**options)
    for _ in range(EPOCH - 1):
        network.extend()
    seats = network.state.seats
    swapped = tuple(reversed(seats[0]))
    first, second = network.state.epoch_sets
    state = replace(
        network.state, seats=(seats[0], swapped), epoch_sets=(first, replace(second, runs=(1, 1, 0))), crosslinked_at=(EPOCH - 1,) * 2
    )
    network.state = state
    network.extend()
    return network


def tell(network, *readies):
    return network.accept(network.next_block(operations=readies))


def test_handover_starts_when_over_two_thirds_of_next_committee_are_ready():
    network = make_strangers()
    network.extend()
    assert [record.closes_from for record in network.state.shards] == [0, 0]
    new = network.state.seats[-2][0]
    for known, validator in enumerate(new[:3]):
        ready = sign(network, validator, 0, 1)
        assert enables_close(network.state, (ready,), EPOCH) == (known == 2)
        tell(network, ready)
        assert (network.state.shards[0].closes_from > 0) == (known == 2)
    assert network.state.shards[1].closes_from == 0


def test_handover_near_the_end_of_an_epoch_requires_the_next_two_committees_to_be_ready():
    network = make_strangers()
    while network.state.height % EPOCH != EPOCH - 3:
        network.extend()
    next_one = tuple(network.state.seats[0][0][:2] + network.state.seats[-2][0][2:])
    network.state = replace(network.state, seats=(*network.state.seats[:-1], changed(network.state.seats[-1], 0, next_one)))
    new = network.state.seats[-2][0]
    ready = [sign(network, validator, 0, 1) for validator in new[:3]]
    assert may_close(tell(network, *ready[:2]), 0, network.state.height, EPOCH) is False
    tell(network, ready[2])
    assert network.state.shards[0].closes_from == network.state.height
    known = {*new[:3], *network.state.seats[0][0]}
    strangers = changed(network.state.seats[-1], 0, tuple(set(range(8)) - known))
    assert not may_close(replace(network.state, seats=(*network.state.seats[:-1], strangers)), 0, network.state.height, EPOCH)
    assert may_close(replace(network.state, seats=(*network.state.seats[:-1], strangers)), 0, 2 * EPOCH - 3, EPOCH)


def test_boundary_block_is_accepted_as_first_crosslink_of_an_epoch():
    """A leader validates it against the state after the last block, which no longer holds the validator set of that epoch."""
    network = make_strangers()
    new = network.state.seats[-2][0]
    while network.state.height < 2 * EPOCH - 2:
        network.extend(network.crosslink(1))
    # make the following committee equal to this one, so that it is equally ready
    network.state = replace(network.state, seats=(*network.state.seats[:-1], network.state.seats[-2]))
    tell(network, *(sign(network, validator, 0, 1) for validator in new[:3]))
    assert network.state.shards[0].closes_from == 2 * EPOCH - 1
    ended = network.root
    network.extend()
    sets = tuple(replace(held, runs=(held.epoch,) * 3) for held in network.state.epoch_sets if held.epoch != 1)
    seats = tuple(seats for held, seats in zip(network.state.epoch_sets, network.state.seats, strict=True) if held.epoch != 1)
    network.state = replace(network.state, epoch_sets=sets, seats=seats)
    boundary = network.crosslink(0, parent_beacon_block_root=ended)
    check_crosslink(network.state, boundary, network.parameters, Verifier(network.scheme, network.genesis.root, 1))
    assert apply_crosslink(network.state, boundary, network.parameters).shards[0].instance_epoch == 2


def test_handover_starts_after_the_maximum_wait_even_if_the_next_committee_is_not_ready():
    network = make_strangers(handover_blocks=1000)
    closed_in = None
    while closed_in is None:
        # the other seats change with the epochs, and no member of the next draw is ready either
        keep = tuple(tuple(index for index in range(8) if index not in seats) for seats in network.state.seats[0])
        network.state = replace(network.state, seats=(network.state.seats[0], *(keep for _ in network.state.seats[1:])))
        network.extend()
        if network.state.shards[0].closes_from:
            closed_in = network.state.epoch
    assert closed_in == 1 + WAIT_EPOCHS_MAX


def test_current_committee_members_count_as_ready_without_sending_a_ready_message():
    network = make_network(committees=Committees.EVERYONE)
    seats = network.state.seats[-1]
    fewer = replace(network.state, seats=(seats, (seats[0][1:], seats[1])))
    assert may_close(fewer, 0, 1, EPOCH)
    assert "has already reported" in ready_error(network.state, sign(network, 0, 0, 1))


def test_readiness_is_cleared_when_validator_loses_its_seat():
    network = make_strangers()
    validator = network.state.seats[-2][0][0]
    tell(network, sign(network, validator, 0, 1))
    assert network.state.successions[0].ready == (validator,)
    others = changed(network.state.seats[-1], 0, tuple(index for index in range(8) if index != validator))
    while network.state.epoch_sets[-2].epoch < 4:
        network.state = replace(network.state, seats=(*network.state.seats[:-1], others))
        network.extend()
    assert network.state.successions[0].ready == ()


REFUSED = {
    "another shard": (lambda new, old: (new, 2, 1), "no shard 2"),
    "a past epoch": (lambda new, old: (new, 0, 0), "neither the current epoch nor the next"),
    "an epoch nobody has drawn": (lambda new, old: (new, 0, 3), "neither the current epoch nor the next"),
    "no seat": (lambda new, old: (old, 0, 1), "has no seat on shard 0"),
    "no validator": (lambda new, old: (99, 0, 1), "has no seat on shard 0"),
}


@pytest.mark.parametrize("case", REFUSED)
def test_ready_message_from_ineligible_validator_makes_block_invalid(case):
    make, why = REFUSED[case]
    network = make_strangers()
    ready = sign(network, *make(network.state.seats[-2][0][0], network.state.seats[0][0][0]))
    with pytest.raises(InvalidBlock, match=why) as refused:
        tell(network, ready)
    assert refused.value.reason is BlockReason.BAD_OPERATION


def test_repeated_or_forged_ready_message_makes_block_invalid():
    network = make_strangers()
    first, second = network.state.seats[-2][0][:2]
    ready = sign(network, first, 0, 1)
    for readies, why in (
        ((ready, ready), "has already reported"),
        ((replace(ready, validator=second),), "did not sign"),
        ((replace(sign(network, first, 1, 1), shard=0),), "did not sign"),
    ):
        with pytest.raises(InvalidBlock, match=why) as refused:
            tell(network, *readies)
        assert refused.value.reason is BlockReason.BAD_OPERATION
    tell(network, ready)
    with pytest.raises(InvalidBlock, match="has already reported"):
        tell(network, ready)


def test_operation_decoder_accepts_a_ready_message_and_rejects_unknown_kinds():
    ready = Ready(1, 2, 3, b"\4" * 96)
    assert decode_operation(encode_operation(ready)) == ready
    for data in (b"", b"\0", b"\xff" + ready.encode()):
        with pytest.raises(InvalidEncoding) as refused:
            decode_operation(data)
        assert refused.value.reason is EncodingReason.UNKNOWN_KIND
    network = make_strangers()
    with pytest.raises(InvalidBlock, match="operation kind: ff") as refused:
        network.accept(replace(network.next_block(), operations=(b"\xff",)))
    assert refused.value.reason is BlockReason.BAD_OPERATION
