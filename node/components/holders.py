"""Creates the parts of a node that track which peers hold old history."""

from __future__ import annotations

from functools import partial

from node.components.base import Base
from node.monitoring.catching_up import oldest_blocks
from node.peers.forwarding.forwarder import Forwarder
from node.peers.holders.register import Register
from node.peers.holders.survey import Survey
from node.peers.holders.validators import validator_of
from p2p.adapter.host import Network
from primitives.errors import Busy


def create_survey(base: Base, network: Network, forwarder: Forwarder) -> Survey:
    """Create the survey of the peers' histories, with its empty register."""
    core = base.core
    beacon = core.beacon.number

    def is_archived(chain: int) -> bool:
        if base.config.keep is not None or (chain != beacon and chain not in base.identity.shards):
            return False
        try:
            return oldest_blocks(core, base.metrics.pruned_below).get(chain) in (0, 1)
        except Busy:  # The store is closed for a snapshot. At worst, the survey asks a peer once more.
            return False

    return Survey(
        register=Register(core, network.peers, base.metrics.observe),
        beacon=beacon,
        ask=forwarder.call_peer,
        validator_of=partial(validator_of, core, network.greet),
        is_archived=is_archived,
    )
