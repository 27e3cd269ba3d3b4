"""Creation of a shard's genesis block in an empty database."""

from __future__ import annotations

from primitives.genesis import Genesis
from primitives.receipts import empty_summary
from shard.engine.interface import Engine
from shard.executor.blocks.rules import FirstBlock, genesis_header
from shard.executor.blocks.terms import base_fee_after
from shard.executor.store.schema import STORE_VERSION, StoredBlock, StoredGenesis
from shard.executor.store.store import BlockStore, genesis_body
from shard.results import BlockResult
from shard.views import big


def create_genesis(store: BlockStore, engine: Engine, genesis: Genesis, shard: int, first: FirstBlock | None) -> StoredGenesis:
    """Store a shard's genesis block and state, with the overrides in `first`. Return the stored genesis record."""
    parameters = genesis.parameters
    state = engine.genesis(genesis.accounts if first is None else first.accounts(genesis.accounts))
    summary = empty_summary(parameters.shard_count)
    header = genesis_header(parameters, genesis.timestamp, state.state_root, summary)
    header = header if first is None else first.header(header)
    body = genesis_body(header)
    result = BlockResult(
        header.chain_hash(),
        header.parent_hash,
        header.number,
        header.timestamp,
        header.encode(),
        summary.encode(),
        0,
        big(header.base_fee_per_gas),
        big(base_fee_after(header, parameters)),
        (),
        {},
        0,
        big(state.supply),
    )
    stored = StoredGenesis(STORE_VERSION, genesis.root, shard, result.hash, big(state.supply))
    store.put_genesis(stored, StoredBlock(result, 0, {}, len(body)), body, state.writes)
    return stored
