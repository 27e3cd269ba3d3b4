"""Combines the nodes' quorum reports, for `status` and `can-stop` (docs/guide/monitoring.md#failures-tolerated)."""

from __future__ import annotations

import re
from collections.abc import Collection, Iterable, Mapping, Sequence
from typing import Any

import msgspec

from node.monitoring.quorum_report import ChainQuorum, QuorumReport

WOULD_STALL = "would stall without it"
TOO_FEW_VOTES = "has had too few new votes to tell"
CANNOT_VALIDATE = "cannot validate its blocks"
_CANNOT_VALIDATE_PROBLEM = re.compile(r"the (?:executor|state download) of shard (\d{1,9}) |chain (\d{1,9}) (?:has halted here|is behind)")
"""Matches the health problems of a node that cannot validate a chain's new blocks. `/health` reports them only as text."""

Impaired = Mapping[int, Collection[frozenset[int]]]
"""For each chain, the validators of each node that cannot validate its blocks."""


def parse_report(health: Mapping[str, Any] | None) -> QuorumReport | None:
    """Return the quorum report in a `/health` response, or None if it has no valid one."""
    try:
        return msgspec.convert((health or {}).get("quorum"), QuorumReport)
    except msgspec.ValidationError:
        return None


def find_impaired(nodes: Iterable[tuple[Mapping[str, Any] | None, Collection[int]]]) -> Impaired:
    """Return the nodes that cannot validate blocks, given each node's `/health` response and its genesis validators.

    Such a node may still vote to skip or finalize views, so the quorum reports list it as voting. But it cannot help to notarize a block.
    """
    impaired: dict[int, set[frozenset[int]]] = {}
    for health, at_genesis in nodes:
        report = parse_report(health)
        validators = frozenset(at_genesis if report is None else report.validators)
        for problem in (health or {}).get("problems", ()):
            if validators and (found := _CANNOT_VALIDATE_PROBLEM.match(str(problem))):
                impaired.setdefault(int(found[1] or found[2]), set()).add(validators)
    return impaired


def discount_impaired(chain: ChainQuorum, impaired: Impaired) -> tuple[int | None, list[int]]:
    """Return a chain's tolerated failures without the nodes that cannot validate its blocks, and the voting validators of those nodes."""
    failed = [lost for node in impaired.get(chain.chain, ()) if (lost := node.intersection(chain.voting))]
    tolerated = None if chain.failures_tolerated is None else max(chain.failures_tolerated - len(failed), 0)
    return tolerated, sorted(set[int]().union(*failed))


def chain_name(chain: int, report: QuorumReport) -> str:
    """Return a chain's display name."""
    return "beacon" if chain == len(report.chains) - 1 else f"shard {chain}"


def combine(reports: Iterable[QuorumReport], down: Sequence[Collection[int]] = ()) -> list[ChainQuorum]:
    """Merge the nodes' quorum reports. For each chain, use the best-informed report, preferably from a node that runs the chain.

    `down` lists the validators of each unresponsive node. They count as missing even if they voted recently.
    """
    chains = []
    for views in zip(*(report.chains for report in reports), strict=False):
        best = max(views, key=_rank)
        failed = [lost for node in down if (lost := set(node).intersection(best.voting))]
        gone = set[int]().union(*failed)
        tolerated = best.failures_tolerated
        chains.append(
            msgspec.structs.replace(
                best,
                voting=sorted(set(best.voting) - gone),
                missing=sorted(gone.union(best.missing)),
                failures_tolerated=None if tolerated is None else max(tolerated - len(failed), 0),
            )
        )
    return chains


def _rank(view: ChainQuorum) -> tuple[int, ...]:
    """Return a key that is highest for the best-informed report. Only a node that lags sees a stall where another sees none."""
    return view.failures_tolerated is not None, view.hosted, view.epoch, len(view.voting), view.failures_tolerated or 0


def _not_spared(view: ChainQuorum, stopping: Collection[int], impaired: Collection[frozenset[int]]) -> list[int]:
    """Return the validators of the `impaired` nodes if the chain may not tolerate losing both them and `stopping`. Otherwise return [].

    A report has no stakes and no future committees, so each node counts as one failure, unless the report already misses its votes.
    """
    if any(node.intersection(stopping) for node in impaired):
        return []  # The chain already does without this node, and a restart may be the remedy.
    failed = [node for node in impaired if node.intersection(view.voting) or node.isdisjoint(view.missing)]
    return [] if (view.failures_tolerated or 0) > len(failed) else sorted(set[int]().union(*failed))


class StopCheck:
    """Decides whether every chain keeps its quorum if a node stops. Call `obstacle` repeatedly: approval needs newly observed votes."""

    def __init__(self) -> None:
        self._first: dict[tuple[int, int, bool], ChainQuorum] = {}

    def obstacle(self, validators: Collection[int], reports: Mapping[int, QuorumReport], impaired: Impaired | None = None) -> str | None:
        """Check whether a node that runs these validators can stop without stalling a chain. Return None if so, else the reason."""
        obstacles = []
        for views in zip(*(report.chains for report in reports.values()), strict=False):
            is_hosted = any(view.hosted for view in views)
            known = {node: view for node, view in zip(reports, views, strict=True) if view.failures_tolerated is not None}
            known = {node: view for node, view in known.items() if view.hosted == is_hosted}
            fresh = [view for node, view in known.items() if self._is_fresh(node, view)]
            nodes = (impaired or {}).get(views[0].chain, ())
            if any(not set(view.needed).intersection(validators) and not _not_spared(view, validators, nodes) for view in fresh):
                continue
            name = chain_name(views[0].chain, next(iter(reports.values())))
            best = max(fresh or known.values(), key=lambda view: len(view.voting), default=None)
            if best is not None and (unable := _not_spared(best, validators, nodes)):
                obstacles.append((0, f"{name} could stall without it, because validator {', '.join(map(str, unable))} {CANNOT_VALIDATE}"))
            elif best is None or not set(best.needed).intersection(validators):
                obstacles.append((1, f"{name} {TOO_FEW_VOTES}"))
            else:
                missing = f", because no vote comes from validator {', '.join(map(str, best.missing))}" if best.missing else ""
                obstacles.append((0, f"{name} {WOULD_STALL}{missing}"))
        return min(obstacles, key=lambda obstacle: obstacle[0])[1] if obstacles else None

    def _is_fresh(self, node: int, view: ChainQuorum) -> bool:
        from consensus.simplex.limits import RECENT_VOTE_VIEWS  # its package is too slow to import for `status`

        first = self._first.setdefault((node, view.chain, view.hosted), view)
        return view.epoch != first.epoch or view.view > first.view + RECENT_VOTE_VIEWS
