"""Creation of a shard's genesis block in an empty database."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, field, replace

from primitives.genesis import Genesis
from primitives.headers import ShardHeader
from primitives.receipts import empty_summary
from primitives.types import ZERO_ADDRESS, ZERO_ROOT
from shard.contracts import DEVELOPER
from shard.engine.interface import Engine, GenesisState
from shard.executor.blocks.rules import genesis_header
from shard.executor.blocks.terms import base_fee_after
from shard.executor.store.schema import STORE_VERSION, StoredBlock, StoredGenesis
from shard.executor.store.store import BlockStore, genesis_body
from shard.operations import BlockField, Operation, OperationKind
from shard.results import BlockResult
from shard.views import big


@dataclass(frozen=True, slots=True)
class FirstBlock:
    """Field values for a shard's genesis block. They come from a forked chain, or from the flags of `shardnet-anvil`.

    A field that is None keeps the value of an unforked shard.
    """

    timestamp: int
    number: int = 0
    hash: bytes = b""
    """Hash of the forked chain's block that this shard's genesis block represents (see `ShardHeader.chain_hash`)."""
    parent_hash: bytes = ZERO_ROOT
    coinbase: bytes = ZERO_ADDRESS
    prev_randao: bytes = ZERO_ROOT
    gas_limit: int | None = None
    """Gas limit of this block and of all later ones."""
    base_fee: int | None = None
    next_base_fee: int | None = None
    """Base fee of the child. It cannot be derived from the genesis header, which records no gas used."""
    nonces: Mapping[bytes, int] = field(default_factory=dict)
    """Nonces of the funded accounts on the forked chain. If they restarted at 0, new contracts would collide with existing ones."""

    def state(self, engine: Engine, genesis: Genesis) -> GenesisState:
        """Build the genesis state, with the remote chain's nonces, and with its gas limit and next base fee as developer overrides."""
        accounts = [each.model_copy(update={"nonce": max(self.nonces.get(each.address, 0), each.nonce)}) for each in genesis.accounts]
        plain = engine.genesis(accounts)
        wanted = {BlockField.GAS_LIMIT: self._gas_limit(genesis), BlockField.BASE_FEE: self.next_base_fee}
        overrides = [Operation(OperationKind.BLOCK, DEVELOPER, value, slot=name) for name, value in wanted.items() if value is not None]
        if not overrides:
            return plain
        edited = engine.with_overlay(plain.writes).edit(plain.state_root, self.number, overrides)
        return GenesisState(edited.state_root, plain.supply, {**plain.writes, **edited.writes})

    def header(self, plain: ShardHeader, genesis: Genesis) -> ShardHeader:
        """Return `plain` with the remote block's hashes, and with the fields of that block that the EVM can read."""
        return replace(
            plain,
            timestamp=self.timestamp,
            number=self.number,
            extra_data=self.hash,
            parent_hash=self.parent_hash,
            coinbase=self.coinbase,
            prev_randao=self.prev_randao,
            gas_limit=self._gas_limit(genesis) or plain.gas_limit,
            base_fee_per_gas=plain.base_fee_per_gas if self.base_fee is None else self.base_fee,
        )

    def _gas_limit(self, genesis: Genesis) -> int | None:
        parameters = genesis.parameters
        return None if self.gas_limit is None else min(max(self.gas_limit, parameters.gas_limit_min), parameters.gas_limit_max)


def create_genesis(store: BlockStore, engine: Engine, genesis: Genesis, shard: int, first: FirstBlock | None) -> StoredGenesis:
    """Store a shard's genesis block and state, with the overrides in `first`. Return the stored genesis record."""
    parameters = genesis.parameters
    state = engine.genesis(genesis.accounts) if first is None else first.state(engine, genesis)
    summary = empty_summary(parameters.shard_count)
    header = genesis_header(parameters, genesis.timestamp, state.state_root, summary)
    header = header if first is None else first.header(header, genesis)
    next_base_fee = base_fee_after(header, parameters) if first is None or first.next_base_fee is None else first.next_base_fee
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
        big(next_base_fee),
        (),
        {},
        0,
        big(state.supply),
    )
    stored = StoredGenesis(STORE_VERSION, genesis.root, shard, result.hash, big(state.supply))
    store.put_genesis(stored, StoredBlock(result, 0, {}, len(body)), body, state.writes)
    return stored
