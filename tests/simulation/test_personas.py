"""Byzantine validators with under a third of the stake: each persona misbehaves as named, and the chains keep progressing."""

import pytest
from click.testing import CliRunner

from node.core import effects as fx
from node.faults.personas import persona
from node.faults.personas.names import PERSONA_NAMES
from p2p.messages import ConsensusBatch
from primitives.blocks import ShardBlock
from primitives.errors import InvalidConfig
from primitives.headers import ShardHeader
from primitives.votes import VoteKind
from shardnet.cli.verify.simulate import simulate
from shardnet.simulator import World, run

BUILDERS = ("equivocating-proposer", "fork-builder", "invalid-root-proposer")
"""They have executors build blocks that no honest node asks for. To the others it is all the same who executes."""
RUNS = [
    *(pytest.param(name, 1, "none", "reference", marks=pytest.mark.release) for name in BUILDERS),
    *(pytest.param(name, 2, "standard", "stand-in", marks=() if name == BUILDERS[0] else pytest.mark.release) for name in PERSONA_NAMES),
]


@pytest.mark.parametrize(("name", "seed", "faults", "executors"), RUNS)
def test_chains_progress_without_violations_under_every_faulty_behaviour(name: str, seed: int, faults: str, executors: str) -> None:
    report = run(seed, nodes=4, shards=2, views=12, faults=faults, personas={seed: name}, executors=executors)
    assert report.violations == []
    assert min(report.blocks.values()) >= 5


def heard_from(world: World, persona: int, limit_ms: int = 40_000) -> list[ConsensusBatch]:
    """Run the world, and return the consensus messages that one persona sends to node 0 and to others."""
    said = []
    plain = world.gossip

    def gossip(source: int, event: fx.GossipReceived, *rest: object) -> None:
        if source == persona and isinstance(event.message, ConsensusBatch):
            said.append(event.message)
        plain(source, event, *rest)  # type: ignore[arg-type]

    world.gossip = gossip  # type: ignore[method-assign, assignment]
    world.run_until(lambda: False, limit_ms)
    assert world.checks.violations == []
    return said


def world_of(name: str, seed: int = 5) -> World:
    world = World(seed, nodes=4, shards=1, faults="none", personas={3: name}, executors="stand-in")
    world.plan(views=15)
    return world


def test_equivocating_proposer_sends_two_blocks_in_one_view_and_is_slashed() -> None:
    world = world_of("equivocating-proposer")
    roots: dict[object, set[bytes]] = {}
    for batch in heard_from(world, 3):
        for proposal in batch.proposals:
            roots.setdefault((proposal.vote.instance, proposal.vote.view), set()).add(proposal.vote.root)
    assert max(map(len, roots.values())) == 2
    assert {instance.chain for (instance, _), found in roots.items() if len(found) == 2} == {0, 1}  # type: ignore[misc, has-type]
    assert world.checks.conduct.guilty == {3}
    assert world.has_slashed_all()


def test_a_double_voter_is_slashed_at_every_honest_node() -> None:
    world = world_of("double-voter")
    assert world.run_until(lambda: world.checks.conduct.guilty == {3}, 20_000)
    assert not world.has_slashed_all()
    assert world.run_until(world.has_slashed_all, 20_000)
    for node in world.honest:
        state = node.core.beacon.final_state
        assert [bool(record.slashed_at) for record in state.validators] == [False, False, False, True]


def test_vote_withholder_appears_in_fewer_than_half_of_the_certificates() -> None:
    world = world_of("vote-withholder")
    certificates = {c for batch in heard_from(world, 0) for c in batch.certificates if c.kind == VoteKind.FINALIZE}
    assert len(certificates) > 5
    assert sum(certificate.participation[3] for certificate in certificates) < len(certificates) / 2


def test_fork_builder_creates_competing_blocks_without_slashable_evidence() -> None:
    world = world_of("fork-builder")
    batches = heard_from(world, 3)
    proposed = [ShardBlock.decode(one.block) for batch in batches for one in batch.proposals if one.vote.instance.chain == 0 and one.block]
    final = [ShardHeader.decode(ShardBlock.decode(data).header) for data in world.honest[0].executors[0].blocks(1, 1000)]
    forks = 0
    for header in [ShardHeader.decode(block.header) for block in proposed]:
        beside = [one for one in final if one.number == header.number and one.hash() != header.hash()]
        forks += any(one.extra().view < header.extra().view for one in beside)
    assert forks > 2
    assert world.checks.conduct.guilty == set()


def proposers(world: World) -> list[int]:
    """Return the proposers of shard 0's finalized blocks."""
    executor, found = world.honest[0].executors[0], []
    for data in executor.blocks(1, world.honest[0].core.shards[0].tree.head.info.height):
        found.append(ShardHeader.decode(ShardBlock.decode(data).header).extra().proposer)
    return found


@pytest.mark.parametrize("name", ["block-withholder", "invalid-root-proposer"])
def test_withheld_or_invalid_blocks_are_never_finalized(name: str, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(persona, "LEAKED_SHARE", 0.0)
    world = world_of(name)
    heard_from(world, 3)
    finals = proposers(world)
    assert len(finals) > 5
    assert 3 not in finals


def test_only_the_certificate_forger_is_penalized_for_forged_certificates() -> None:
    world = world_of("certificate-forger")
    blamed = []
    plain = world.checks.on_penalty
    world.checks.on_penalty = lambda node, peer, reason, now: (blamed.append((node, peer, reason.code)), plain(node, peer, reason, now))[1]  # type: ignore[method-assign]
    heard_from(world, 3)
    assert {peer for _, peer, _ in blamed} == {"node-3"}
    assert {code for _, _, code in blamed} >= {"bad_certificate", "bad_vote_signature"}


def test_invalid_configuration_of_faulty_behaviours_is_rejected() -> None:
    with pytest.raises(InvalidConfig, match="give personas to at most 1 "):
        World(1, nodes=4, personas={0: "lagger", 1: "lagger"})
    with pytest.raises(InvalidConfig, match="use one of 0 to 3"):
        World(1, nodes=4, personas={4: "lagger"})
    with pytest.raises(InvalidConfig, match="there is no persona 'liar'"):
        World(1, nodes=4, personas={0: "liar"})


def test_checker_reports_slashing_of_an_honest_validator() -> None:
    world = world_of("double-voter")
    world.checks.personas = world.checks.conduct._personas = frozenset()
    world.run_until(lambda: False, 40_000)
    assert any("validator 3, which keeps the rules, is slashed" in violation for violation in world.checks.violations)


def test_simulate_command_accepts_valid_faulty_behaviours_and_rejects_invalid_ones() -> None:
    wanted = ["--seed", "3", "--nodes", "4", "--shards", "1", "--views", "6", "--persona", "double-voter@2"]
    done = CliRunner().invoke(simulate, wanted, standalone_mode=False)
    assert done.return_value == 0, done.output
    for wrong in ("double-voter", "double-voter@x", "@2"):
        failed = CliRunner().invoke(simulate, [*wanted[:-1], wrong], standalone_mode=False)
        assert isinstance(failed.exception, InvalidConfig)
