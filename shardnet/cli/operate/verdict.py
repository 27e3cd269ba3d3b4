"""The verdict of `shardnet status`, which says whether the network is healthy (docs/reference/health.md#the-verdict-of-status).

The sentence has no thresholds of its own. It only sums up what the nodes report about their readiness, their problems and the votes that
they see. A node needs some seconds to notice a stall, so "healthy" also requires that every chain is known to have all its votes.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass
from enum import StrEnum
from typing import Any

from node.monitoring.quorum_report import ChainQuorum, QuorumReport
from shardnet.cluster.quorum import combine, parse_report
from shardnet.cluster.status import NodeStatus

NAMES_SHOWN_MAX = 4
_STALL_PROBLEM = re.compile(r"chain \d+ (has finalized nothing|has halted here)")


@dataclass(frozen=True, slots=True)
class Checked:
    """A node that `status` has contacted. `status` and `health` are None if the node did not send them."""

    name: str
    status: NodeStatus | None
    health: Mapping[str, Any] | None

    def field(self, name: str) -> Any:
        """Return a field of the node's `/health` report, or None if it is missing."""
        return (self.health or {}).get(name)


class Health(StrEnum):
    """The verdicts, from the most serious one. The values appear in JSON."""

    NOT_HEALTHY = "not healthy"
    NOT_READY = "not ready"
    DEGRADED = "degraded"
    UNKNOWN = "unknown"
    HEALTHY = "healthy"


@dataclass(frozen=True, slots=True)
class Verdict:
    """The most serious finding about some nodes, and the sentence that explains it."""

    health: Health
    sentence: str

    @property
    def exit_code(self) -> int:
        """1 if something is broken. The other findings are normal for a while, such as after a start, and do not fail a script."""
        return 1 if self.health is Health.NOT_HEALTHY else 0

    def as_json(self) -> dict[str, str]:
        return {"verdict": self.health.value, "summary": self.sentence}


def network_verdict(nodes: Sequence[Checked], *, is_whole_network: bool) -> Verdict:
    """Return the verdict on a network's `nodes`. Without `is_whole_network`, its sentence says that others were not checked."""
    if is_whole_network:
        return _verdict("The network", nodes, ".")
    return _verdict("This machine's part of the network", nodes, "; the nodes on other machines were not checked.")


def node_verdict(status: NodeStatus | None, health: Mapping[str, Any] | None) -> Verdict:
    """Return the verdict on a single node, such as that of `--rpc` or `dev`."""
    ending = "; its peers were not checked." if status is not None and status.peers else "."
    return _verdict("The node", [Checked("it", status, health)], ending)


def _verdict(subject: str, nodes: Sequence[Checked], ending: str) -> Verdict:
    """Return the most serious finding about `nodes`, with a sentence that opens with `subject` and closes with `ending`."""
    chains = combine(_quorum_reports(nodes))
    if failures := _failures(nodes, chains):
        return Verdict(Health.NOT_HEALTHY, f"{subject} is not healthy: {', and '.join(failures)}{ending}")
    if late := _clause(nodes, lambda node: node.status is not None and not node.status.is_ready, "is", "are"):
        return Verdict(Health.NOT_READY, f"{subject} is not ready yet: {late} starting or catching up{ending}")
    if hindrances := _hindrances(nodes, chains):
        # A single node is not at fault if the votes of others are missing.
        whole = "The network" if len(nodes) == 1 else subject
        return Verdict(Health.DEGRADED, f"{whole} is degraded: {', and '.join(hindrances)}{ending}")
    if doubt := _doubt(nodes, chains):
        return Verdict(Health.UNKNOWN, f"{subject} is running, but its health is unknown: {doubt}{ending}")
    who = f"{nodes[0].name} is ready and reports" if len(nodes) == 1 else f"all {len(nodes)} nodes are ready and report"
    warnings = ", apart from the warnings above" if any(map(_has_warning, nodes)) else ""
    return Verdict(Health.HEALTHY, f"{subject} is healthy: {who} no problems{warnings}{ending}")


def _failures(nodes: Sequence[Checked], chains: Sequence[ChainQuorum]) -> list[str]:
    """Return a clause about the nodes that do not respond, and one about a stall or other problems, as far as they apply."""
    found = []
    if silent := _clause(nodes, lambda node: node.status is None, "does", "do"):
        found.append(f"{silent} not respond")
    if stalled := _clause(nodes, _reports_stall, "reports", "report"):
        found.append(f"{stalled} a stalled chain")
    elif troubled := _clause(nodes, lambda node: node.field("problems"), "reports", "report"):
        found.append(f"{troubled} problems, which are listed above")
    elif _has_failed_views(chains):
        found.append("a chain has stalled")
    return found


def _hindrances(nodes: Sequence[Checked], chains: Sequence[ChainQuorum]) -> list[str]:
    """Return clauses about what may hold up blocks or messages, although no node counts it as a problem."""
    found = []
    if missing := sorted({validator for chain in chains for validator in chain.missing}):
        found.append(f"the votes of validator{'s' * (len(missing) > 1)} {_listed([*map(str, missing)])} are missing")
    if faulty := _clause(nodes, lambda node: node.field("faults"), "has", "have"):
        found.append(f"{faulty} an injected fault")
    if waiting := _clause(nodes, lambda node: node.field("waiting"), "is", "are"):
        found.append(f"{waiting} still fetching cross-shard messages")
    return found


def _doubt(nodes: Sequence[Checked], chains: Sequence[ChainQuorum]) -> str:
    """Return the reason why the reports cannot rule out a stall, or an empty string."""
    if unreported := _clause(nodes, lambda node: not isinstance(node.field("problems"), list), "has", "have"):
        return f"{unreported} sent no health report"
    # Observers never count the failures tolerated.
    has_validators = any(report.validators for report in _quorum_reports(nodes))
    if has_validators and any(chain.failures_tolerated is None for chain in chains):
        return "a chain has had too few votes since a start or a change of committee, so try again in a few seconds"
    return ""


def _quorum_reports(nodes: Sequence[Checked]) -> list[QuorumReport]:
    return [report for node in nodes if (report := parse_report(node.health)) is not None and report.chains]


def _reports_stall(node: Checked) -> bool:
    return any(_STALL_PROBLEM.match(str(problem)) for problem in node.field("problems") or ())


def _has_failed_views(chains: Sequence[ChainQuorum]) -> bool:
    """Return whether a chain tolerates no failure although it has votes to spare, which is how a quorum report shows a stall."""
    has_all_votes = not any(chain.missing for chain in chains)
    return has_all_votes and any(chain.failures_tolerated == 0 and not chain.needed for chain in chains)


def _has_warning(node: Checked) -> bool:
    disk = node.field("disk")
    has_listed = any(map(node.field, ("warnings", "block_size_limits", "only_copies")))
    return has_listed or bool(isinstance(disk, dict) and disk.get("warning"))


def _clause(nodes: Sequence[Checked], applies: Callable[[Checked], object], singular: str, plural: str) -> str:
    """Return the names of the nodes for which `applies` is true, followed by the fitting verb. Return an empty string if there are none."""
    names = [node.name for node in nodes if applies(node)]
    if len(names) == len(nodes) > 1:
        return f"all {len(nodes)} nodes {plural}"
    return f"{_listed(names)} {singular if len(names) == 1 else plural}" if names else ""


def _listed(names: Sequence[str]) -> str:
    """Return a list in words, such as `a, b and c`. A long list ends with the number of further names."""
    if len(names) > NAMES_SHOWN_MAX:
        names = [*names[: NAMES_SHOWN_MAX - 1], f"{len(names) - NAMES_SHOWN_MAX + 1} others"]
    return " and ".join(filter(None, (", ".join(names[:-1]), names[-1])))
