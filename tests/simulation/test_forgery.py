"""Of 16 validators, three sampled seats can get an invalid block crosslinked. With wide committees it takes six, over a third."""

import pytest

from node.core.chains.blocks import BlockStore
from primitives.errors import BlockReason, InvalidBlock
from primitives.parameters import Committees
from tests.simulation.corrupted import state_of
from tests.simulation.forgery import TOLERATED, Attack, attacked_world, invented_receipt, wrong_state_root, wrong_version

pytestmark = pytest.mark.release

ATTEMPTS = 4
TIMEOUT_MS = 600_000
ATTACKS = pytest.mark.parametrize(
    ("forgery", "is_hidden", "reason"),
    [
        pytest.param(wrong_state_root, False, BlockReason.BAD_STATE_ROOT, id="wrong state root"),
        pytest.param(invented_receipt, False, BlockReason.BAD_INBOUND, id="invented receipt"),
        pytest.param(wrong_version, False, BlockReason.BAD_VERSION, id="wrong version"),
        pytest.param(invented_receipt, True, BlockReason.BAD_INBOUND, id="invalid ancestor"),
    ],
)


def test_three_sampled_seats_get_an_invalid_block_crosslinked():
    attack = Attack(wrong_state_root)
    world = attacked_world(Committees.SAMPLED, 3, attack)
    assert world.run_until(lambda: attack.is_crosslinked(world), TIMEOUT_MS)


@ATTACKS
def test_five_wide_seats_get_no_honest_vote_and_no_crosslink_for_an_invalid_block(forgery, is_hidden, reason, monkeypatch):
    attack = Attack(forgery, is_hidden)
    world = attacked_world(Committees.WIDE, TOLERATED, attack)
    rejections = set()
    set_outcome = BlockStore.set_outcome

    def record(blocks, entry, outcome):
        if isinstance(outcome, InvalidBlock) and entry.info.root in attack.forged:
            rejections.add(outcome.reason)
        set_outcome(blocks, entry, outcome)

    monkeypatch.setattr(BlockStore, "set_outcome", record)

    def run_until(is_done):
        assert world.run_until(lambda: attack.is_crosslinked(world) or is_done(), TIMEOUT_MS), world.checks.violations
        assert not attack.is_crosslinked(world)

    run_until(lambda: len(attack.announced) >= ATTEMPTS)
    height = state_of(world.honest[0]).shards[0].height
    run_until(lambda: state_of(world.honest[0]).shards[0].height >= height + 2)
    assert reason in rejections
    assert attack.honest_votes == []
    assert world.checks.violations == []


@ATTACKS
def test_six_wide_seats_get_an_invalid_block_crosslinked(forgery, is_hidden, reason):
    attack = Attack(forgery, is_hidden)
    world = attacked_world(Committees.WIDE, TOLERATED + 1, attack)
    assert world.run_until(lambda: attack.is_crosslinked(world), TIMEOUT_MS), world.checks.violations
