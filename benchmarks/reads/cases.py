"""The requests that are measured. Their correct results follow from the transactions that were sent, and never from another read."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from dataclasses import dataclass
from typing import Any

from benchmarks.load.stage import call
from benchmarks.reads.chain import TIP_WEI, TOKEN_BLOCKS, Block, Chain, holder, tips_of
from primitives.hashing import keccak256

CLIENTS = 32
FEE_BLOCKS = 10
LOG_HOLDERS = 500
"""Approximate number of holders whose logs are requested."""
TRANSFER_TOPIC = "0x" + keccak256(b"Transfer(address,address,uint256)").hex()


@dataclass(frozen=True, slots=True)
class Read:
    """A JSON-RPC request, and the check of its result."""

    method: str
    params: Sequence[object]
    expected: object
    extract: Callable[[Any], object] = lambda result: int(result, 16)
    """Function that returns the part of a result that must equal `expected`."""


@dataclass(frozen=True, slots=True)
class Case:
    """The requests of one kind for a whole run. No two rounds share an entry, so that a cache helps only where a request is repeated."""

    name: str
    reads: Sequence[Read]
    clients: int = 1

    @property
    def warm_up(self) -> Sequence[Read]:
        """The first twentieth of the requests, which is not measured."""
        return self.reads[: 1 + len(self.reads) // 20]

    def rounds(self, count: int) -> list[Sequence[Read]]:
        """Divide the requests after the warm-up into `count` consecutive parts."""
        reads = self.reads[len(self.warm_up) :]
        return [reads[len(reads) * part // count : len(reads) * (part + 1) // count] for part in range(count)]


SUGGESTED_TIP = Read("eth_maxPriorityFeePerGas", [], TIP_WEI)
ANVIL_SUGGESTED_TIP = Read("eth_maxPriorityFeePerGas", [], 10**9)
"""anvil never suggests less than 1 gwei."""


def cases_of(chain: Chain) -> list[Case]:
    """Return the cases that read a filled chain without changing it."""
    size = chain.block_size
    latest = Read("eth_getBlockByNumber", ["latest", False], chain.latest.hashes, lambda block: block["transactions"])
    balances = [Read("eth_getBalance", ["0x" + holder(number).hex(), "latest"], number + 1) for number in range(chain.holders)]
    balance_of = {"to": "0x" + chain.token.hex(), "data": "0x" + call("balanceOf(address)", holder(0)).hex()}
    tokens = Read("eth_call", [balance_of, "latest"], sum(chain.amounts_of(0)))
    logs = [_holder_logs(chain, number) for number in range(0, chain.holders, max(1, chain.holders // LOG_HOLDERS))]
    # Each window has one block that no earlier request has read, like that of a wallet that asks after every block.
    fees = [_fee_history(chain, first) for first in range(TOKEN_BLOCKS - FEE_BLOCKS + 1)]
    return [
        Case("eth_chainId", [Read("eth_chainId", [], chain.chain_id)] * 8 * size),
        Case(f"a balance, {CLIENTS} clients", balances, CLIENTS),
        Case("the latest block", [latest] * 3 * size),
        Case(f"the same balanceOf, {CLIENTS} clients", [tokens] * 4 * size, CLIENTS),
        Case(f"fee history, {FEE_BLOCKS} blocks of {size:,}", fees),
        Case(f"a holder's logs among {TOKEN_BLOCKS * size:,}", logs),
        Case(f"a full block of {size:,}", [_full_block(block) for block in chain.token_blocks]),
        Case(f"receipts of a block of {size:,}", [_receipts(block) for block in chain.token_blocks]),
    ]


def _holder_logs(chain: Chain, number: int) -> Read:
    wanted = {"fromBlock": "0x0", "topics": [TRANSFER_TOPIC, None, "0x" + holder(number).rjust(32, b"\0").hex()]}
    return Read("eth_getLogs", [wanted], chain.amounts_of(number), lambda logs: [int(log["data"], 16) for log in logs])


def _fee_history(chain: Chain, first: int) -> Read:
    """Return the request for the fee history that starts at the token block with the index `first`."""
    blocks = range(first, first + FEE_BLOCKS)
    return Read(
        "eth_feeHistory",
        [hex(FEE_BLOCKS), hex(chain.token_blocks[blocks[-1]].number), [10, 50, 90]],
        [tips_of(block) for block in blocks],
        lambda history: [[int(tip, 16) for tip in tips] for tips in history["reward"]],
    )


def _full_block(block: Block) -> Read:
    return Read(
        "eth_getBlockByNumber",
        [hex(block.number), True],
        block.hashes,
        lambda result: [transaction["hash"] for transaction in result["transactions"]],
    )


def _receipts(block: Block) -> Read:
    return Read(
        "eth_getBlockReceipts",
        [hex(block.number)],
        [(transaction, "0x1", 1) for transaction in block.hashes],
        lambda receipts: [(receipt["transactionHash"], receipt["status"], len(receipt["logs"])) for receipt in receipts],
    )
