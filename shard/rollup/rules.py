"""What a rollup's chain id and gas limit determine, its blocks as they are posted, and the outputs that stand for them."""

from __future__ import annotations

from typing import NamedTuple

import rlp
from eth_abi import encode as abi_encode

from primitives.blocks import BLOCK_VERSION, RETURN_CHANNEL_CLOSED, ChannelTerms, ExtraData, ShardReference
from primitives.genesis import Genesis, GenesisAccount
from primitives.hashing import keccak256
from primitives.headers import ShardHeader
from primitives.parameters import Parameters
from primitives.receipts import EMPTY_CHANNEL, ChannelTotals, CrossShardReceipt, Summary
from primitives.types import ZERO_ROOT
from shard.transactions.rlp import items, number, outer_list, text

CONTRACT, ROLLUP = 0, 1
"""Chain numbers."""
BLOCK_BYTES_MAX = 16_384
"""One posted block."""
BASE_FEE_INITIAL = 250_000_000
"""Wei a gas: about what it costs to post a transfer, divided by its gas, where the shard's base fee is 1 gwei."""
CALL_PRICE = 2**128 - 1
"""Wei a gas for a call of the shard's contracts."""
DATA_MAX = 1024
"""Bytes of a call from the shard."""
EXTRA = ExtraData(BLOCK_VERSION, 0, 0, 0, 0)
"""Of every block: there are no views, and nothing can be missing."""


def parameters_of(chain_id: int, gas_limit: int) -> Parameters:
    """A rollup follows version 1 of the rules, which has no staking and no moves of contracts.

    Args:
        chain_id: of the rollup.
        gas_limit: of its blocks: `replay_gas` of the network that it settles on.
    """
    half = gas_limit // 2
    return Parameters(
        shard_count=2, chain_id_base=chain_id - ROLLUP, gas_limit=gas_limit, inbound_call_gas_max=half, receipt_gas_max=half,
        base_fee_initial=BASE_FEE_INITIAL, data_max=DATA_MAX, devnet=False,
    )  # fmt: skip


def genesis_of(parameters: Parameters, accounts: tuple[GenesisAccount, ...]) -> Genesis:
    """A rollup begins without coins: all come from deposits."""
    return Genesis.model_construct(parameters=parameters, timestamp=0, seed=ZERO_ROOT, validators=(), accounts=accounts)


def reference_of(parent_hash: bytes, queue: ChannelTotals = EMPTY_CHANNEL) -> ShardReference:
    """What takes the place of a beacon block for the child of a block: it follows from the parent alone.

    Contracts of the shard get coins from a rollup and no calls. A call would bring its coins to an address of the shard that its sender may
    not own, so it costs more than there is.

    Args:
        parent_hash: of the parent.
        queue: deposits that the child may take in. Execution does not read them.
    """
    terms = (ChannelTerms(CALL_PRICE, RETURN_CHANNEL_CLOSED), ChannelTerms(0, 0), ChannelTerms(0, 1))
    return ShardReference(ZERO_ROOT, 0, 0, parent_hash, terms, (queue, EMPTY_CHANNEL, EMPTY_CHANNEL))


class PostedBlock(NamedTuple):
    """All of a block that does not follow from its parent."""

    timestamp: int
    coinbase: bytes
    receipts: tuple[CrossShardReceipt, ...]
    transactions: tuple[bytes, ...]

    def encode(self) -> bytes:
        """As it is posted."""
        encoded = [receipt.encode() for receipt in self.receipts]
        return bytes(rlp.encode([self.timestamp, self.coinbase, encoded, list(self.transactions)]))

    @classmethod
    def decode(cls, data: bytes) -> PostedBlock:
        """Raises some error for whatever is no block."""
        if len(data) > BLOCK_BYTES_MAX:
            raise ValueError("a block is too long")
        timestamp, coinbase, receipts, transactions = items(data, outer_list(data, 0), "block", 4)
        address = text(data, coinbase, "coinbase")
        if len(address) != 20:
            raise ValueError("no block of a rollup")
        decoded = tuple(CrossShardReceipt.decode(text(data, span, "receipt")) for span in items(data, receipts, "receipts"))
        raw = tuple(text(data, span, "transaction") for span in items(data, transactions, "transactions"))
        return cls(number(data, timestamp, "timestamp", 64), address, decoded, raw)


class Output(NamedTuple):
    """What the contract has to know of a block; its fields are those of `Output` in rollup.vy."""

    number: int
    time: int
    hash: bytes
    taken: int
    """Deposits taken in since genesis."""
    taken_root: bytes
    """Their accumulator."""
    sent_root: bytes
    """Accumulator of all withdrawals."""
    burned: int
    """Wei of base fees since genesis, which belong to whoever posts the blocks."""

    @classmethod
    def of(cls, header: ShardHeader, summary: Summary) -> Output:
        """The output of a block with its Summary."""
        taken, sent = summary.incoming[CONTRACT], summary.outgoing[CONTRACT]
        return cls(header.number, header.timestamp, header.hash(), taken.count, taken.accumulator, sent.accumulator, summary.burned)

    @property
    def id(self) -> bytes:
        """What is posted, and what Replay returns."""
        return keccak256(abi_encode(("uint256", "uint256", "bytes32", "uint256", "bytes32", "bytes32", "uint256"), self))
