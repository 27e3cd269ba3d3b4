"""When the blocks of a network are due."""

from __future__ import annotations

from collections.abc import Mapping

from consensus.simplex import Simplex
from node.core.chains.engine import Engine
from node.core.chains.policy import PacedChain, Pacing
from node.core.context import Context


class NetworkPacing(Pacing):
    """Runs Simplex at the network's block time."""

    def __init__(self, context: Context) -> None:
        self._context = context

    def create_engine(self, chain: PacedChain, records: Mapping[bytes, bytes], *, is_silent: bool) -> Engine:
        context = self._context
        instances = chain.instances
        committee = instances.committee
        return Simplex(
            instance=instances.instance,
            committee=committee,
            seed=instances.seed,
            base=instances.base,
            local=() if is_silent else tuple(index for index in context.local if committee.position(index) is not None),
            scheme=context.scheme,
            genesis_root=context.genesis.root,
            parameters=context.parameters,
            chain=chain,
            records=records,
            verified=context.verified,
            first_view=context.first_view,
            careful_below=context.vote_recovery.careful_below(instances.instance),
        )
