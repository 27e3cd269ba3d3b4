"""Deliberately broken rules, which show that the simulation's checks can fail: `make mutations` prints the table.

Each mutation temporarily replaces one function. A run detects it through a violation or a failed assertion in the code.
"""

from __future__ import annotations

import argparse
import contextlib
import dataclasses
import sys
from collections.abc import Callable, Iterator
from dataclasses import dataclass, field
from typing import Any
from unittest import mock

from consensus.beacon import building, crosslinks, epochs, transition
from consensus.beacon.verifier import Verifier
from consensus.committee import Committee
from consensus.simplex import certificates, intake, journal, proposals, state, votebook, voting
from consensus.simplex.events import Observe
from node.core import effects as fx
from node.core.building.pool_fork import PoolFork
from node.core.chains import upgrades
from node.core.chains.beacon import chain as beacon_chain
from node.core.chains.beacon import evidence
from node.core.chains.beacon import proposer as beacon_proposer
from node.core.chains.shard import chain as shard_chain
from node.core.chains.shard import forks
from node.core.chains.shard import validation as shard_validation
from node.core.history import pruning as history
from node.core.receipts import channels, inbound
from node.driver import pruning
from primitives.parameters import Parameters
from primitives.receipts import ReceiptKind
from primitives.settings.retention import Retention
from primitives.votes import VoteKind
from shard.contracts import OUTBOX
from shard.engine.state import supply_guard
from shard.executor.store.schema import STATE_TABLE
from shard.executor.store.stamps import Stamps
from shard.inbound import choose_inbound
from shard.results import BuildContext
from shardnet.simulator.executors import ledger, standin
from shardnet.simulator.node.turns import SYNC_MS, Turns
from tests.simulation import corrupted, recovery_faults, sync_faults
from tests.simulation.scenarios import Drawn, Invented, Pruned, Sampled, Scenario

SEEDS_MAX = 200


@dataclass(frozen=True)
class Mutation:
    """One broken rule."""

    rule: str
    how: Callable[[], contextlib.AbstractContextManager[Any]]
    scenario: Scenario | Sampled | Pruned | Drawn | Invented = field(default_factory=Scenario)
    seed: int = 1
    """A seed that catches it, which `make mutations` finds. The tests start there."""


PLAIN = Scenario()
CALM = Scenario(faults="light")
CRASHING = Scenario(faults="crashing")
CROSSING = Scenario(shards=2, faults="light")
HANDOVER = Scenario(nodes=5, shards=1, views=20, faults="heavy", parameters={"epoch_length": 6}, second_epoch=frozenset({0, 1, 2, 3}))


def replaced(owner: Any, name: str, value: Any) -> Callable[[], contextlib.AbstractContextManager[Any]]:
    """Return a mutation that replaces one function."""
    return lambda: mock.patch.object(owner, name, value)


def together(*changes: Callable[[], contextlib.AbstractContextManager[Any]]) -> Callable[[], contextlib.AbstractContextManager[Any]]:
    """Combine several changes into one mutation."""

    @contextlib.contextmanager
    def applied() -> Iterator[None]:
        with contextlib.ExitStack() as stack:
            for change in changes:
                stack.enter_context(change())
            yield

    return applied


def half(committee: Committee, positions: Any) -> bool:
    return 2 * committee.stake_of(positions) >= committee.total


def sign_anything(state: Any, turn: Any, kind: Any, view: int, root: Any) -> Any:
    """Like `voting.sign`, but without the assertions that would stop the node first."""
    state.decided[kind, view] = root
    message = state.votes.message(view, kind, root)
    votes = []
    for index, position in sorted(state.local.items()):
        vote = voting.Vote(state.instance, view, kind, root, index, state.scheme.sign(index, message))
        state.own_votes[view, kind, index] = vote
        state.votes.add(vote, position, None, verified=True)
        turn.add(journal.persist_vote(vote))
        votes.append(vote)
    state.uncounted.append((view, kind, root))
    return tuple(votes)


unasserted = replaced(voting, "sign", sign_anything)


def finalize_always(state: Any, turn: Any, notarization: Any) -> None:
    if notarization.view > state.certificates.final and not state.has_voted(VoteKind.FINALIZE, notarization.view):
        voting.cast(state, turn, VoteKind.FINALIZE, notarization.view, notarization.root)


def notarize_always(state: Any, turn: Any, root: Any) -> None:
    voting.cast(state, turn, VoteKind.NOTARIZE, state.view, root)


def genesis_version(*arguments: Any, of: Any = BuildContext.of, **named: Any) -> BuildContext:
    """Like `BuildContext.of`, but ignore every upgrade."""
    return of(*arguments, **{**named, "version": 1})


def forgotten(*_: Any) -> Observe:
    return Observe("nothing", 0, {})


def send_first(turns: Turns) -> None:
    """Like `Turns._run`, but sync the writes after all other effects."""
    turns._is_busy = True
    database = turns._folder.store.database
    while turns._queue:
        effects = turns._queue.popleft()()
        records = [(effect.key, effect.value) for effect in effects if isinstance(effect, fx.Persist)]
        database.write_batch(records, sync=False)
        turns._finish([effect for effect in effects if not isinstance(effect, fx.Persist)])
        if turns.armed_crash is not None:
            turns._crash(turns.armed_crash.down_ms)
            return
        turns._clock.later(SYNC_MS, database.sync)
    turns._is_busy = False


def choose_again(height: int, taken: Any, *rest: Any) -> Any:
    """Choose inbound receipts starting one before the cursor, so that a receipt is delivered twice."""
    back = [dataclasses.replace(totals, count=max(0, totals.count - 1)) for totals in taken]
    return choose_inbound(height, back, *rest)


def available_again(self: Any, cursor: int, end: int) -> Any:
    return self.held.contiguous(0, end)


def xored(state: Any, block: Any, *rest: Any, **named: Any) -> Any:
    after = plain_apply(state, block, *rest, **named)
    mixed = bytes(a ^ b for a, b in zip(state.mix, block.randao_reveal[:32], strict=True))
    return dataclasses.replace(after, mix=mixed)


plain_apply = transition.apply_block


def spends_what_it_lacks(self: Any, destination: int, kind: Any, sender: bytes, to: bytes, amount: int, *rest: Any, **named: Any) -> Any:
    return plain_send(self, destination, kind, sender, to, amount * 10**6 if kind == ReceiptKind.CREDIT else amount, *rest, **named)


plain_send = ledger.Ledger._send


def settles_and_keeps(self: Any, receipt: Any) -> None:
    before = self.account(OUTBOX)[1]
    plain_settle(self, receipt)
    self.pay(OUTBOX, before - self.account(OUTBOX)[1])


plain_settle = ledger.Ledger.settle


def book_below_nothing(state: Any, shard: int, new: Any) -> Any:
    """Like `crosslinks._book`, but let a shard spend more than it holds."""
    rich = dataclasses.replace(state.shards[shard], supply=state.shards[shard].supply + 10**30)
    return plain_book(dataclasses.replace(state, shards=(*state.shards[:shard], rich, *state.shards[shard + 1 :])), shard, new)


plain_book = crosslinks._book


def take_in_unfolded(self: Any, bundle: Any, now_ms: int) -> bool:
    plain = type(bundle).accumulators

    def trusted(page: Any, form: Any) -> Any:
        return [*plain(page, form)[:-1], self.hash_at(page.end_nonce)]

    with mock.patch.object(type(bundle), "accumulators", trusted):
        return bool(plain_add(self, bundle, now_ms))


plain_add = channels.InboundChannel._add


def no_burn(self: Any) -> Any:
    self.burned = 0
    return plain_finish(self)


plain_finish = ledger.Ledger.finish


def unstamped(self: Stamps, nodes: Any, height: int = 0) -> Any:
    return [(STATE_TABLE + key, data) for key, data in nodes]


def ignore_shard_blocks(store: Any, parameters: Parameters, retention: Retention, references: Any) -> int:
    return history.choose_beginning(store, parameters, retention, ())


MUTATIONS: dict[str, Mutation] = {
    "quorum of a half": Mutation("certificates need two thirds of the stake", replaced(Committee, "has_quorum", half), seed=5),
    "votes not persisted": Mutation(
        "votes are on disk before they are sent", replaced(journal, "persist_vote", forgotten), CRASHING, seed=2
    ),
    "votes sent before they are synced": Mutation("persisting comes first", replaced(Turns, "_run", send_first), CRASHING, seed=14),
    "certificates not persisted": Mutation(
        "certificates above the newest finalization are on disk", replaced(journal, "persist_certificate", forgotten), CRASHING, seed=8
    ),
    "finalize after nullify": Mutation(
        "no finalize vote in a view that was nullified", together(unasserted, replaced(voting, "finalize", finalize_always))
    ),
    "notarize twice": Mutation(
        "one notarize vote a view",
        together(unasserted, replaced(voting, "notarize", notarize_always)),
        Scenario(faults="light", persona="equivocating-proposer"),
    ),
    "certificates not verified": Mutation(
        "a certificate carries a quorum's signature",
        replaced(intake, "verify_certificate", lambda *_: None),
        Scenario(faults="light", persona="certificate-forger"),
    ),
    "gaps not checked": Mutation(
        "every view between a parent and its child is nullified",
        replaced(certificates.CertificateBook, "missing_nullification", lambda self, above, below: None),
        Scenario(views=24, persona="fork-builder"),
        seed=392,
    ),
    "nothing sent again": Mutation("rule 6: what may be lost is sent again", replaced(voting, "resend", lambda state, turn: None), seed=2),
    "state root not compared": Mutation(
        "a block's state root is what executing it gives",
        replaced(standin, "check_results", lambda header, executed: None),
        Scenario(faults="light", persona="invalid-root-proposer"),
    ),
    "boundary skipped": Mutation(
        "the last block of an instance ends it",
        together(
            replaced(beacon_chain.BeaconChain, "ends_instance", lambda self, held: False),
            replaced(shard_chain.ShardChain, "ends_instance", lambda self, held: False),
        ),
        HANDOVER,
        seed=6,
    ),
    "build on a boundary": Mutation(
        "above a boundary only the boundary is proposed again",
        replaced(state.State, "is_boundary", lambda self, block: False),
        HANDOVER,
        seed=6,
    ),
    "blocks of a closed instance kept": Mutation(
        "a forced close leaves what was not crosslinked void",
        replaced(shard_chain.ShardChain, "reaches", lambda self, opening: True),
        dataclasses.replace(HANDOVER, parameters={"epoch_length": 6, "handover_blocks": 1}),
        seed=2,
    ),
    "evidence ignored": Mutation(
        "who contradicts itself is slashed",
        replaced(evidence.EvidencePool, "add", lambda self, *_: False),
        Scenario(faults="light", persona="double-voter"),
    ),
    "RANDAO xored": Mutation(
        "randomness is hashed, not combined",
        together(replaced(transition, "apply_block", xored), replaced(building, "apply_block", xored)),
        CALM,
    ),
    "cursor not checked": Mutation(
        "a receipt is delivered once",
        together(
            replaced(standin, "choose_inbound", choose_again),
            replaced(shard_validation, "check_inbound", lambda *_, **__: {}),
            replaced(channels.InboundChannel, "available", available_again),
            replaced(inbound, "one_block_of", lambda height, taken, recorded, found, *_: {s: each for s, each in found.items() if each}),
            replaced(channels.InboundChannel, "advance_base", lambda self, base: None),
        ),
        CROSSING,
    ),
    "receipts not folded": Mutation(
        "receipts fold to what their source's chain committed to",
        replaced(channels.InboundChannel, "_add", take_in_unfolded),
        Scenario(shards=2, faults="light", persona="bundle-withholder"),
        seed=3,
    ),
    "refund forgotten": Mutation("a failed call is paid back", replaced(ledger.Ledger, "refund", lambda *_, **__: None), CROSSING),
    "escrow kept": Mutation("what is paid for a callback is spent once", replaced(ledger.Ledger, "settle", settles_and_keeps), CROSSING),
    "base fee not burned": Mutation("what leaves accounts is counted", replaced(ledger.Ledger, "finish", no_burn), CALM),
    "containment off": Mutation(
        "no shard spends more than it holds (with a shard that does)",
        together(replaced(ledger.Ledger, "_send", spends_what_it_lacks), replaced(crosslinks, "_book", book_below_nothing)),
        CROSSING,
    ),
    "successors not waited for": Mutation(
        "a committee serves until its successors have the state",
        replaced(epochs, "may_close", lambda *_: True),
        Sampled(join_ms=95_000, gap_max=5, is_redrawn=True),
    ),
    "ready in the name of others": Mutation(
        "only a validator itself says that it is ready",
        replaced(Verifier, "ready", lambda self, ready, key: True),
        Sampled(corrupted.FalselyReady, liars=1, join_ms=20_000),
        seed=2,
    ),
    "forks halt": Mutation(
        "the crosslink decides between two final blocks",
        replaced(forks.ForkHandler, "is_enabled", False),
        Sampled(corrupted.Gang, liars=2, height=20),
    ),
    "blocks from the future": Mutation(
        "a crosslink is no later than its beacon block",
        together(replaced(transition, "is_from_future", lambda *_: False), replaced(beacon_proposer, "is_from_future", lambda *_: False)),
        Sampled(corrupted.Forgers, liars=3, nodes=12, shards=3, height=12, is_forged=True),
    ),
    "invented coins leave": Mutation(
        "no more leaves a shard than the beacon chain knows of",
        replaced(supply_guard.SupplyGuard, "covers", lambda self, more: True),
        Invented(),
        seed=3,
    ),
    "a committee's last block pruned": Mutation(
        "the committees can be followed from genesis", replaced(history, "is_handover", lambda *_: False), Pruned()
    ),
    "referenced beacon blocks pruned": Mutation(
        "a stored shard block's beacon block stays", replaced(pruning, "choose_beginning", ignore_shard_blocks), Pruned()
    ),
    "trie nodes pruned without stamps": Mutation(
        "every retained state is complete", replaced(Stamps, "items", unstamped), Pruned(nodes=1, executors="reference", height=28)
    ),
    "beacon blocks not pruned": Mutation("expired history is deleted", replaced(history, "_keys_of", lambda *_: []), Pruned()),
    "recovery: pruned too far": Mutation(
        "pruning leaves a way into a stalled shard", recovery_faults.pruning_kills_shards, Drawn(), seed=182
    ),
    "recovery: highest claim wins": Mutation(
        "peers are chosen by what they deliver", recovery_faults.highest_claim_wins, Drawn(), seed=119
    ),
    "recovery: only pruned blocks skipped": Mutation("any gap is skipped", recovery_faults.skips_only_pruned_blocks, Drawn(), seed=212),
    "sync: root node suffices": Mutation(
        "a database stays until its replacement is complete", sync_faults.root_node_suffices, Drawn(), seed=44
    ),
    "sync: receipts given up": Mutation("a sync fetches the undelivered receipts", sync_faults.receipts_given_up, Drawn(), seed=14),
    "recovery: early checkpoint": Mutation("skipped beacon blocks are fetched", recovery_faults.skipped_for_good, Drawn(), seed=19),
    "recovery: shard newer than the store": Mutation(
        "databases may differ in age", recovery_faults.store_knows_every_committee, Drawn(), seed=33
    ),
    "upgrade: votes without acceptance": Mutation(
        "a validator votes only for a version that its operator accepted",
        replaced(beacon_chain.BeaconChain, "vote_refusal", lambda *_: None),
        Drawn(may_upgrade=True),
        seed=12,
    ),
    "upgrade: any shard version": Mutation(
        "a shard block has the version of its beacon reference",
        together(replaced(upgrades.Upgrades, "version_at", lambda *_: mock.ANY), replaced(BuildContext, "of", genesis_version)),
        Drawn(may_upgrade=True),
    ),
    "upgrade: silent outdated node": Mutation(
        "a node stops at an unknown version",
        replaced(beacon_chain.BeaconChain, "stop_at", lambda *_, is_first: None),
        Drawn(may_upgrade=True),
        seed=54,
    ),
    "upgrade: pools not checked": Mutation(
        "pools drop what a fork invalidates", replaced(PoolFork, "recheck", lambda self: None), Drawn(may_upgrade=True), seed=23
    ),
    "old proposals kept": Mutation(
        "books are pruned", replaced(proposals.ProposalBook, "prune", lambda self, below: None), Scenario(faults="light", views=40)
    ),
    "old votes kept": Mutation(
        "books are pruned", replaced(votebook.VoteBook, "prune", lambda self, below: None), Scenario(faults="none", views=110)
    ),
}


def catch(mutation: Mutation, first: int = 1, seeds_max: int = SEEDS_MAX) -> tuple[int, str] | None:
    """Run consecutive seeds until the mutation is detected. Return that seed and the finding, or None."""
    with mutation.how():
        for seed in range(first, first + seeds_max):
            try:
                found = mutation.scenario.run(seed)
            except Exception as error:
                return seed, f"{type(error).__name__}: {error}"[:90]
            if found:
                return seed, found[0].split(": ", 1)[-1][:90]
    return None


def main() -> int:
    """Print the table of mutations."""
    parser = argparse.ArgumentParser(description="How many seeds it takes until a broken rule is noticed.")
    parser.add_argument("--seeds", type=int, help=f"seeds to try for each (default: up to {SEEDS_MAX} after its recorded seed)")
    parser.add_argument("--only", default="", help="mutations whose name holds this")
    wanted = parser.parse_args()
    print("| broken | rule | seeds until caught | what was found |\n|---|---|---|---|")
    missed = 0
    for name, mutation in MUTATIONS.items():
        if wanted.only in name:
            seeds_max = wanted.seeds or mutation.seed + SEEDS_MAX
            caught = catch(mutation, seeds_max=seeds_max)
            missed += caught is None
            seeds, what = caught or (f"more than {seeds_max}", "")
            print(f"| {name} | {mutation.rule} | {seeds} | {what} |", flush=True)
    return 1 if missed else 0


if __name__ == "__main__":
    sys.exit(main())
