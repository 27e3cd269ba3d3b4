"""Combines the nodes' quorum reports, for `status` and `can-stop` (docs/guide/monitoring.md#failures-tolerated)."""

from __future__ import annotations

from collections.abc import Collection, Iterable, Mapping, Sequence
from typing import Any

import msgspec

from node.monitoring.quorum_report import ChainQuorum, QuorumReport

TOO_FEW_VOTES = "has had too few new votes to tell"


def parse_report(health: Mapping[str, Any] | None) -> QuorumReport | None:
    """Return the quorum report in a `/health` response, or None if there is none. Nodes older than 0.3.0 send none."""
    try:
        return msgspec.convert((health or {}).get("quorum"), QuorumReport)
    except msgspec.ValidationError:
        return None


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


class StopCheck:
    """Decides whether every chain keeps its quorum if a node stops. Call `obstacle` repeatedly: approval needs newly observed votes."""

    def __init__(self) -> None:
        self._first: dict[tuple[int, int, bool], ChainQuorum] = {}

    def obstacle(self, validators: Collection[int], reports: Mapping[int, QuorumReport]) -> str | None:
        """Check whether a node that runs these validators can stop without stalling a chain. Return None if so, else the reason."""
        obstacles = []
        for views in zip(*(report.chains for report in reports.values()), strict=False):
            is_hosted = any(view.hosted for view in views)
            known = {node: view for node, view in zip(reports, views, strict=True) if view.failures_tolerated is not None}
            known = {node: view for node, view in known.items() if view.hosted == is_hosted}
            fresh = [view for node, view in known.items() if self._is_fresh(node, view)]
            if any(not set(view.needed).intersection(validators) for view in fresh):
                continue
            name = chain_name(views[0].chain, next(iter(reports.values())))
            best = max(fresh or known.values(), key=lambda view: len(view.voting), default=None)
            if best is None or not set(best.needed).intersection(validators):
                obstacles.append((1, f"{name} {TOO_FEW_VOTES}"))
            else:
                missing = f", because no vote comes from validator {', '.join(map(str, best.missing))}" if best.missing else ""
                obstacles.append((0, f"{name} would stall without it{missing}"))
        return min(obstacles, key=lambda obstacle: obstacle[0])[1] if obstacles else None

    def _is_fresh(self, node: int, view: ChainQuorum) -> bool:
        from consensus.simplex.limits import RECENT_VOTE_VIEWS  # its package is too slow to import for `status`

        first = self._first.setdefault((node, view.chain, view.hosted), view)
        return view.epoch != first.epoch or view.view > first.view + RECENT_VOTE_VIEWS
