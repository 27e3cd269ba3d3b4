"""Defines a rollup's rules: its parameters, genesis, block format and commitments to block results."""

from __future__ import annotations

from typing import Annotated, NamedTuple

import rlp
from eth_abi import encode as abi_encode
from pydantic import Field

from primitives.blocks import RETURN_CHANNEL_CLOSED, ChannelTerms, ExtraData, ShardReference
from primitives.forks import GENESIS_VERSION, ChainConfig
from primitives.genesis import Genesis, GenesisAccount
from primitives.hashing import keccak256
from primitives.headers import ShardHeader
from primitives.parameters import Parameters
from primitives.receipts import EMPTY_CHANNEL, ChannelTotals, CrossShardReceipt, Summary
from primitives.rules import BlockRules
from primitives.types import ZERO_ROOT
from shard.transactions.rlp import items, number, outer_list, text

CONTRACT = 0
"""Chain number of the settlement contract. It and the rollup are modelled as shards that exchange cross-shard receipts."""
ROLLUP = 1
"""Chain number of the rollup, in the receipts that it exchanges with the settlement contract."""
BLOCK_BYTES_MAX = 16_384
"""Size limit of one posted rollup block."""
BASE_FEE_INITIAL = 250_000_000
"""A rollup's initial base fee in wei per gas. It is chosen so that a transfer pays for posting its data to a shard at about 1 gwei."""
CALL_PRICE = 2**128 - 1
"""Gas price in wei for calls from a rollup to its shard. It is unaffordable on purpose, because only transfers are supported."""
DATA_MAX = 1024
"""Limit on the call data of a call from the shard into the rollup, in bytes."""
EXTRA = ExtraData(GENESIS_VERSION, 0, 0, 0, 0)
"""The `extra_data` field of every rollup block header. A rollup runs no consensus, so all consensus values in it are zero."""
REFUNDING_CHAIN_ID_MIN = 2**32
"""A rollup with this chain id or a higher one follows `_REFUNDING_RULES`. Before protocol version 5, Replay rejects such ids."""
_REFUNDING_RULES = BlockRules(returns_alias_coins=True, refunds_calls_without_code=True)
"""Protocol version 1, with the rules of version 5 that return a call's coins.

An underpaid call is still skipped and refunded. The settlement contract asks for no minimum fee, so anybody could otherwise run free calls.
"""


class _FlooredParameters(Parameters):
    """Rollup parameters that set a minimum base fee. Fees then cover the cost of posting blocks even when traffic is light."""

    @property
    def base_fee_min(self) -> int:
        return self.base_fee_initial


class _RefundingConfig(ChainConfig):
    """The engine's configuration for a rollup that follows `_REFUNDING_RULES`."""

    def block_rules(self, version: int) -> BlockRules:
        return _REFUNDING_RULES


class _RefundingParameters(_FlooredParameters):
    """The parameters of a rollup that follows `_REFUNDING_RULES`."""

    chain_id_base: Annotated[int, Field(ge=REFUNDING_CHAIN_ID_MIN - ROLLUP)]

    def block_rules(self, version: int) -> BlockRules:
        return _REFUNDING_RULES

    def chain_config(self, chain: int) -> ChainConfig:
        return _RefundingConfig(self.chain_id(chain), {})


def parameters_of(chain_id: int, gas_limit: int, *, has_fee_floor: bool = False) -> Parameters:
    """Return a rollup's chain parameters. Rollups build on protocol version 1, so they have no staking.

    Pass the values of the network that the rollup settles on: its `replay_gas` as `gas_limit`, and its `has_rollup_fee_floor`.
    """
    kind: type[Parameters] = Parameters
    if chain_id >= REFUNDING_CHAIN_ID_MIN:
        kind = _RefundingParameters
    elif has_fee_floor:
        kind = _FlooredParameters
    half = gas_limit // 2
    return kind(
        shard_count=2,
        chain_id_base=chain_id - ROLLUP,
        gas_limit=gas_limit,
        inbound_call_gas_max=half,
        receipt_gas_max=half,
        base_fee_initial=BASE_FEE_INITIAL,
        data_max=DATA_MAX,
        devnet=False,
    )


def genesis_of(parameters: Parameters, accounts: tuple[GenesisAccount, ...]) -> Genesis:
    """Return a rollup's genesis. `accounts` should have zero balances, because coins may enter a rollup only through deposits."""
    return Genesis.model_construct(parameters=parameters, timestamp=0, seed=ZERO_ROOT, validators=(), accounts=accounts)


def reference_of(parent_hash: bytes, queue: ChannelTotals = EMPTY_CHANNEL) -> ShardReference:
    """Return dummy beacon data for executing a rollup block. A rollup has no beacon chain, but the engine expects one.

    `queue` holds the totals of the deposits. The fees in the data allow withdrawals, but make calls from the rollup to its shard
    unaffordable. Such calls are unsafe: they could pay the caller's address on the shard, where another contract may own that address.
    """
    terms = (ChannelTerms(CALL_PRICE, RETURN_CHANNEL_CLOSED), ChannelTerms(0, 0), ChannelTerms(0, 1))
    return ShardReference(ZERO_ROOT, 0, 0, parent_hash, terms, (queue, EMPTY_CHANNEL, EMPTY_CHANNEL))


class PostedBlock(NamedTuple):
    """A rollup block as posted to the shard: only the parts that cannot be derived from its parent."""

    timestamp: int
    coinbase: bytes
    receipts: tuple[CrossShardReceipt, ...]
    transactions: tuple[bytes, ...]

    def encode(self) -> bytes:
        """Return the RLP encoding that is posted to the shard."""
        encoded = [receipt.encode() for receipt in self.receipts]
        return bytes(rlp.encode([self.timestamp, self.coinbase, encoded, list(self.transactions)]))

    @classmethod
    def decode(cls, data: bytes) -> PostedBlock:
        """Decode a posted block. Malformed data can raise exceptions of various types."""
        if len(data) > BLOCK_BYTES_MAX:
            raise ValueError(f"the rollup block is too large: {len(data)} bytes, but the limit is {BLOCK_BYTES_MAX}")
        timestamp, coinbase, receipts, transactions = items(data, outer_list(data, 0), "block", 4)
        address = text(data, coinbase, "coinbase")
        if len(address) != 20:
            raise ValueError("the data is not a rollup block")
        decoded = tuple(CrossShardReceipt.decode(text(data, span, "receipt")) for span in items(data, receipts, "receipts"))
        raw = tuple(text(data, span, "transaction") for span in items(data, transactions, "transactions"))
        return cls(number(data, timestamp, "timestamp", 64), address, decoded, raw)


class Output(NamedTuple):
    """A rollup block's summary for the settlement contract. The fields match the `Output` struct in rollup.vy."""

    number: int
    time: int
    hash: bytes
    taken: int
    """Number of deposits from the shard that the rollup has delivered since genesis."""
    taken_root: bytes
    """Running hash of all deposits that the rollup has delivered since genesis."""
    sent_root: bytes
    """Running hash of all withdrawals that the rollup has sent since genesis."""
    burned: int
    """Total base fees in wei that the rollup has burned since genesis. The sequencer earns this amount from the settlement contract."""

    @classmethod
    def of(cls, header: ShardHeader, summary: Summary) -> Output:
        """Build the `Output` of a rollup block from the block's header and summary."""
        taken = summary.incoming[CONTRACT]
        sent = summary.outgoing[CONTRACT]
        return cls(
            number=header.number,
            time=header.timestamp,
            hash=header.hash(),
            taken=taken.count,
            taken_root=taken.accumulator,
            sent_root=sent.accumulator,
            burned=summary.burned,
        )

    def encode(self) -> bytes:
        """Return the ABI encoding of the contract's struct."""
        return abi_encode(("uint256", "uint256", "bytes32", "uint256", "bytes32", "bytes32", "uint256"), self)

    @property
    def id(self) -> bytes:
        """The hash of this execution result. The sequencer posts it, and a challenge checks it by re-executing the block."""
        return keccak256(self.encode())
