"""Builds the chain that both sides fork: an anvil with contracts, logs, and blocks from empty to full."""

from dataclasses import dataclass
from random import Random
from typing import Any

from tests.shardnet.dev.differential import contracts
from tests.shardnet.dev.differential.contracts import CODE, COINBASE, SENDERS, STORE, STRANGERS, word
from tests.shardnet.dev.differential.nodes import Node
from tests.shardnet.dev.differential.session import GAS_LIMIT, START
from tests.shardnet.dev.differential.steps import COIN, GWEI

BLOCKS = 40
FORKABLE = range(8, BLOCKS - 2)
"""Every fork has history before it, and the source has newer states that the fork must not show."""
BLOCK_SECONDS = 12
HEADER = "0x" + "c7" * 20
HEADER_CODE = "0x435f5242602052416040524460605245608052" + "4860a0524a60c0524660e052" + "5f354061010052" + "6101205ff3"
"""Returns NUMBER, TIMESTAMP, COINBASE, PREVRANDAO, GASLIMIT, BASEFEE, BLOBBASEFEE, CHAINID, and the BLOCKHASH of its input."""
HASHES = "0x" + "c8" * 20
HASHES_CODE = "0x5f35405f524560205248604052" + "60605ff3"
"""Returns the BLOCKHASH of its input, GASLIMIT and BASEFEE, which are also the same on both sides after the fork."""
_BURNED_SHARES = (0, 0, 0.3, 0.5, 0.7, 0.97)
"""How much of a block's gas an invalid instruction burns. The base fee falls, stays or rises accordingly."""
_FEES = {"maxFeePerGas": hex(100 * GWEI), "maxPriorityFeePerGas": hex(GWEI)}


@dataclass(frozen=True)
class Source:
    """The chain's node, and its blocks by number."""

    node: Node
    blocks: list[dict[str, Any]]

    def transactions(self, last_block: int) -> list[str]:
        return [sent for block in self.blocks[: last_block + 1] for sent in block["transactions"]]


def build_source(node: Node) -> Source:
    """Fill a new anvil with the same history in every run."""

    def call(method: str, *params: Any) -> Any:
        response = node.request(method, list(params))
        assert "result" in response, (method, response)
        return response["result"]

    call("evm_setAutomine", False)
    for address, code in (CODE | {HEADER: HEADER_CODE, HASHES: HASHES_CODE}).items():
        call("anvil_setCode", address, code)
    call("anvil_setBalance", STRANGERS[0], hex(100 * COIN))
    call("anvil_setCoinbase", COINBASE)
    random = Random(0)
    for number in range(1, BLOCKS + 1):
        gas_limit = random.choice([GAS_LIMIT, GAS_LIMIT // 2])
        call("evm_setBlockGasLimit", hex(gas_limit))
        for fields in _transactions(random, gas_limit):
            call("eth_sendTransaction", fields | _FEES)
        call("evm_mine", START - (BLOCKS - number) * BLOCK_SECONDS)
    blocks = [call("eth_getBlockByNumber", hex(number), False) for number in range(BLOCKS + 1)]
    return Source(node, blocks)


def _transactions(random: Random, gas_limit: int) -> list[dict[str, str]]:
    actions = [
        {"to": STORE, "data": word(random.randrange(3)) + word(random.randrange(3))[2:]},
        {"to": STORE, "data": word(random.randrange(3)) + word(random.randrange(1, 9))[2:]},
        {"to": random.choice(STRANGERS), "value": hex(COIN)},
        {"to": contracts.REVERTS, "data": random.choice(contracts.REVERT_DATA)},
        {"data": contracts.INIT_CODES[0]},
    ]
    chosen = [action | {"gas": hex(70_000)} for action in random.sample(actions, random.randrange(4))]
    if share := random.choice(_BURNED_SHARES):
        chosen.append({"to": contracts.INVALID, "gas": hex(int(gas_limit * share))})
    return [{"from": random.choice(SENDERS)} | fields for fields in chosen]
