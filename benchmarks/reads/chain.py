"""Fills a server's chain with blocks of exact sizes."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass

import coincurve

from benchmarks.load.funding import BATCH_CALLS, DEPLOY_GAS, SHARE_GAS
from benchmarks.load.signing import token_transfer
from benchmarks.load.workload import MAX_FEE_WEI, address_of
from primitives.dev_accounts import TEST_ACCOUNTS
from primitives.errors import UserError
from primitives.hashing import keccak256
from shard.contracts.artefacts import artefact
from shard.transactions.encoding import encode_signed
from shard.transactions.rlp import creation_address
from shardnet.client.rpc import Client

TOKEN_BLOCKS = 50
HOLDER_BLOCKS = 10
"""Number of blocks that it takes to pay every holder once."""
LATEST_TRANSACTIONS = 10
"""Size of the last block of a filled chain."""
TIP_WEI = 5 * 10**8
"""The tip of a coin transfer. It is below the tip for an empty chain, because shardnet suggests more only while blocks are full."""
SUPPLY = 10**24


@dataclass(frozen=True, slots=True)
class Transaction:
    """A transaction before it is signed."""

    to: bytes | None
    value: int = 0
    data: bytes = b""
    gas: int = 21_000
    tip: int = TIP_WEI


@dataclass(frozen=True, slots=True)
class Block:
    """A mined block, with the hashes of its transactions in order."""

    number: int
    hashes: list[str]


def holder(number: int) -> bytes:
    """Return the address of a token holder."""
    return keccak256(b"holder %d" % number)[12:]


def tips_of(block: int) -> list[int]:
    """Return the three tips of the token block with this index, in ascending order. A third of its transfers pay each."""
    return [TIP_WEI + 3 * block + third for third in range(3)]


class Chain:
    """The chain of a fresh server, which mines only on request. The first test account sends all transactions.

    Holder `n` has `n + 1` wei. Token transfer `t` pays `t + 1` units to holder `t % holders`.
    """

    def __init__(self, name: str, client: Client, chain_id: int, block_size: int) -> None:
        self.chain_id = chain_id
        self.block_size = block_size
        """Number of transfers in each token block."""
        self.holders = HOLDER_BLOCKS * block_size
        self.token_blocks: list[Block] = []
        self.latest = Block(0, [])
        self._name = name
        self._client = client
        self._key = coincurve.PrivateKey.from_hex(TEST_ACCOUNTS[0].key.removeprefix("0x"))
        self._payer = address_of(self._key)
        self._nonce = 0
        self.token = creation_address(self._payer, 0)

    def fill(self) -> None:
        """Deploy the standard token, give each holder some wei, and mine the token blocks and a small last block."""
        self._client.call("anvil_setIntervalMining", 0)
        code = artefact("token").creation(("Reads", "READ", SUPPLY, self._payer, 0, self.chain_id))
        self._mine([Transaction(None, data=code, gas=DEPLOY_GAS)])
        for block in range(HOLDER_BLOCKS):
            self._mine([Transaction(holder(number), value=number + 1) for number in self._numbers(block)])
        for block in range(TOKEN_BLOCKS):
            self._mine([self._token_transfer(number, tips_of(block)[number % 3]) for number in self._numbers(block)])
            self.token_blocks.append(self.latest)
        self.mine_coin_transfers(LATEST_TRANSACTIONS)

    def amounts_of(self, holder_number: int) -> list[int]:
        """Return the amounts of the token transfers that a holder has received, in order."""
        return [number + 1 for number in range(holder_number, TOKEN_BLOCKS * self.block_size, self.holders)]

    def mine_coin_transfers(self, count: int) -> None:
        """Mine one block of `count` transfers from the payer to itself."""
        self._mine([Transaction(self._payer)] * count)

    def _numbers(self, block: int) -> range:
        return range(block * self.block_size, (block + 1) * self.block_size)

    def _token_transfer(self, number: int, tip: int) -> Transaction:
        return Transaction(self.token, data=token_transfer(holder(number % self.holders), number + 1), gas=SHARE_GAS, tip=tip)

    def _mine(self, transactions: Sequence[Transaction]) -> None:
        """Mine the transactions in one block. Raise `UserError` if that block has another size."""
        calls = [("eth_sendRawTransaction", (self._sign(transaction),)) for transaction in transactions]
        hashes: list[str] = []
        for first in range(0, len(calls), BATCH_CALLS):
            hashes += self._client.batch(calls[first : first + BATCH_CALLS])
        self._client.call("evm_mine")
        number = self._client.call("eth_blockNumber")
        size = int(self._client.call("eth_getBlockTransactionCountByNumber", number), 16)
        if size != len(hashes):
            raise UserError(
                f"block {int(number, 16)} of {self._name} has {size:,} transactions instead of {len(hashes):,}: "
                "use a machine with less load, or a lower --scale"
            )
        self.latest = Block(int(number, 16), hashes)

    def _sign(self, transaction: Transaction) -> str:
        raw = encode_signed(
            self._key,
            chain_id=self.chain_id,
            nonce=self._nonce,
            fee=MAX_FEE_WEI,
            tip=transaction.tip,
            gas=transaction.gas,
            to=transaction.to,
            value=transaction.value,
            data=transaction.data,
        )
        self._nonce += 1
        return "0x" + raw.hex()
