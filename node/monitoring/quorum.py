"""Computes each chain's fault tolerance, and when validators can rejoin a committee (docs/guide/monitoring.md#failures-tolerated)."""

from __future__ import annotations

from collections.abc import Collection, Iterator, Sequence
from itertools import accumulate
from typing import Any

from prometheus_client.core import GaugeMetricFamily

from consensus.beacon.committees import committee, committee_of, current_set
from consensus.beacon.staked import StakedState
from consensus.committee import Committee
from consensus.simplex.limits import RECENT_VOTE_VIEWS
from node.backend.health import STALL_VIEWS
from node.core.chains.chain import Chain
from node.core.core import Core
from node.monitoring.quorum_report import ChainQuorum, QuorumReport, SeatReturn
from primitives.parameters import Parameters


def quorum_report(core: Core) -> QuorumReport:
    """Return a report of which validators this node sees voting on each chain, and which are waiting to join a shard committee."""
    state = core.beacon.final_state
    local = sorted(map(int, core.context.local))
    nodes = assumed_nodes(local, len(core.context.genesis.validators), len(state.validators))
    missing = {chain.number: set(map(int, chain.engine.missing_voters(core.context.now.monotonic_ms))) for chain in core.chains}
    chains = []
    for number in range(state.beacon + 1):
        chain = core.chain(number) or core.beacon
        current = chain.committee if chain.number == number else committee_of(state, number)
        members = {int(member.index) for member in current.members}
        # Every validator votes on the beacon chain, so that chain shows whether future members are online.
        absent = missing[chain.number] | (missing[state.beacon] - members)
        margins = [margin(each, absent, nodes) for each in (current, *(committee(state, number, s.epoch) for s in state.epoch_sets[-2:]))]
        is_known = _has_seen_votes(core, chain, has_all=not absent & members)
        tolerated = 0 if _is_stalled(core, chain) else min(count for count, _ in margins)
        chains.append(
            ChainQuorum(
                chain=number,
                hosted=chain.number == number,
                epoch=chain.instance.epoch,
                view=chain.engine.view,
                voting=sorted(members - absent),
                missing=sorted(members & absent) if is_known else [],
                failures_tolerated=tolerated if is_known and local else None,
                needed=sorted({index for _, needed in margins for index in needed}) if is_known else [],
            )
        )
    return QuorumReport(local, chains, seat_returns(state, core.context.parameters) if isinstance(state, StakedState) else [])


def _is_stalled(core: Core, chain: Chain[Any]) -> bool:
    """Return whether `chain` has halted or finalizes no blocks. That can happen although every validator votes."""
    final = chain.certificate
    final_view = final.view if final is not None and final.instance == chain.instance else 0
    views_failed = chain.engine.view - max(final_view + 1, core.context.first_voting_view)
    return bool(chain.halted) or views_failed >= STALL_VIEWS


def _has_seen_votes(core: Core, chain: Chain[Any], *, has_all: bool) -> bool:
    """Return whether this node has watched `chain` long enough to tell which validators are offline. `has_all`: all were seen voting."""
    if chain.engine.is_overdue(core.context.now.monotonic_ms):
        return not chain.is_behind
    is_current = core.has_caught_up((chain.number,)) and not chain.engine.ended and not chain.instances.next
    # A certificate from before a restart lists only a quorum of those who voted then.
    has_watched = chain.engine.view > 1 and chain.views_watched >= min(chain.engine.view, RECENT_VOTE_VIEWS + 1)
    return is_current and (has_all or has_watched)


def assumed_nodes(local: Sequence[int], at_genesis: int, validators: int) -> list[Sequence[int]]:
    """Guess which validators share a node, and return one group of indices per node. Only `local`, this node's own group, is certain.

    `at_genesis` and `validators` count the validators at genesis and now. Assume that the genesis validators are spread evenly over
    the nodes, and that each later validator has its own node.
    """
    others = [index for index in range(at_genesis) if index not in local]
    size = max(at_genesis - len(others), 1)
    later = [[index] for index in range(at_genesis, validators) if index not in local]
    return [local, *(others[start : start + size] for start in range(0, len(others), size)), *later]


def margin(members: Committee, absent: Collection[int], nodes: Sequence[Sequence[int]]) -> tuple[int, list[int]]:
    """Return how many more nodes can fail without losing the quorum, and the validators on nodes that the quorum cannot do without.

    `absent` holds the validators that are not voting. `nodes` lists the validators of each node.
    """
    voting = {int(member.index): member.stake for member in members.members if member.index not in absent}
    spare = sum(voting.values()) - (2 * members.total // 3 + 1)
    weights = [sum(voting.get(index, 0) for index in node) for node in nodes]
    needed = [index for node, weight in zip(nodes, weights, strict=True) if weight > max(spare, 0) for index in node]
    return sum(lost <= spare for lost in accumulate(sorted(weights, reverse=True))), needed


def seat_returns(state: StakedState, parameters: Parameters) -> list[SeatReturn]:
    """For each active validator that is on no shard committee, return the earliest epoch in which it can join one."""
    serving = {member.index for shard in range(state.beacon) for member in committee_of(state, shard).members}
    epoch = current_set(state).epoch
    length = parameters.epoch_length
    reweigh = parameters.economy.reweigh
    found = []
    for index, validator in enumerate(state.validators):
        if index in serving or not validator.works:
            continue
        if validator.seated:
            drawn = [any(index in seats for seats in shards) for shards in state.seats[-2:]]
            back = epoch + [*drawn, True].index(True)
        else:
            # Validators are admitted at the end of every `reweigh`-th epoch, to the committees of the epoch after next.
            back = epoch + -(epoch + 1) % reweigh + 2
            # Without trust, a validator must cast half of that epoch's votes.
            due = state.votes_due[index]
            seen = state.votes_seen[index]
            elapsed = state.height - epoch * length
            if back == epoch + 2 and not validator.trust and 2 * (due - seen) * elapsed > due * length:
                back += reweigh
        blocks = max(back * length + 1 - state.height, 1)
        found.append(SeatReturn(index, back, blocks, blocks * parameters.idle_block_time_ms // 1000))
    return found


def quorum_families(core: Core) -> Iterator[GaugeMetricFamily]:
    """Yield the gauges for tolerated failures, missing votes, and validators that wait to join a shard committee."""
    report = quorum_report(core)
    tolerated = GaugeMetricFamily("shardnet_failures_tolerated", "Further nodes that may fail before a chain stalls.", labels=("chain",))
    votes = GaugeMetricFamily("shardnet_votes_missing", "1 if a committee member has no recent vote.", labels=("chain", "validator"))
    for chain in report.chains:
        if chain.hosted and chain.failures_tolerated is not None:
            tolerated.add_metric((str(chain.chain),), chain.failures_tolerated)
        for index in (*chain.voting, *chain.missing) if chain.hosted else ():
            votes.add_metric((str(chain.chain), str(index)), index in chain.missing)
    waits = GaugeMetricFamily(
        "shardnet_seat_wait_blocks", "Least number of beacon blocks until a local validator gets a seat, or 0.", labels=("validator",)
    )
    blocks = {seat.validator: seat.blocks for seat in report.unseated}
    for index in report.validators:
        waits.add_metric((str(index),), blocks.get(index, 0))
    yield from (tolerated, votes, waits)
