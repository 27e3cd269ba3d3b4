"""Follows the log events that an operator must act on with a line that says what to do, and limits how often both repeat."""

from __future__ import annotations

import logging
from collections.abc import Mapping

from node.core.history.checkpoint_start import NO_CHECKPOINT
from node.monitoring.logs import log_observation
from primitives.settings.trust import TRUST_REMEDY
from primitives.support.log_events import LogEvent

REPEAT_SECONDS = 60.0
PEERS_LOGGED_MAX = 64
"""Maximum number of peers for which an event is logged per `REPEAT_SECONDS`."""
_ADVICE = {
    "checkpoints_missed": NO_CHECKPOINT,
    "trusted_root_skipped": f"this node's checkpoint start is newer than the trusted_root, so it cannot check that block: {TRUST_REMEDY}",
    "untrusted_lineages": f"a peer's chain lacks the trusted_root: {TRUST_REMEDY}; if the value is right, use other peers",
}
_LOG = logging.getLogger("shardnet.node")


class AdvisingLog:
    """Logs observations. One that has advice is logged once per peer and `REPEAT_SECONDS`, and its advice once for all peers."""

    def __init__(self) -> None:
        self._logged: dict[str, tuple[float, set[str]]] = {}
        """Maps an event to the time of its last advice, and the peers for which it has been logged since."""

    def log(self, name: str, labels: Mapping[str, str], now_seconds: float) -> None:
        if name not in _ADVICE:
            log_observation(name, labels)
            return
        is_due = name not in self._logged or now_seconds - self._logged[name][0] >= REPEAT_SECONDS
        if is_due:
            self._logged[name] = (now_seconds, set())
        peers = self._logged[name][1]
        peer = labels.get("peer", "")
        if peer not in peers and len(peers) < PEERS_LOGGED_MAX:
            peers.add(peer)
            log_observation(name, labels)
        if is_due:
            _LOG.warning(LogEvent("check_trusted_root", advice=_ADVICE[name]))
