"""Deploys Uniswap v3 with one pool of eleven liquidity positions. The chain must accept unsigned transactions from any account."""

from __future__ import annotations

import json
import time
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from eth_abi import encode

from primitives.dev_accounts import COIN, TEST_ACCOUNTS
from primitives.errors import UserError
from primitives.hashing import keccak256
from shardnet.client.rpc import Client
from shardnet.client.sender import poll

OWNER = TEST_ACCOUNTS[0].address
HOLDER = "0x" + "a1" * 20
FEE = 500
DEADLINE = 2**40
LIQUIDITY = 10**12
POLL_SECONDS = 0.002
TIMEOUT_SECONDS = 120.0
_POSITION = "(address,address,uint24,int24,int24,uint256,uint256,uint256,uint256,address,uint256)"
_SWAP = "(address,address,uint24,address,uint256,uint256,uint256,uint160)"


def call_data(name: str, kinds: str, *values: object) -> str:
    """Return the call data of a function in hex. `kinds` has the types of its arguments, with spaces between them."""
    return "0x" + (keccak256(f"{name}({','.join(kinds.split())})".encode())[:4] + encode(kinds.split(), values)).hex()


def send(client: Client, sender: str, to: str | None, data: str, gas: int = 8_000_000, value: int = 0) -> dict[str, Any]:
    """Send a transaction of an unlocked account, and return its receipt. Raise UserError if it fails."""
    sent = client.call("eth_sendTransaction", {"from": sender, "to": to, "data": data, "gas": hex(gas), "value": hex(value)})
    failure = UserError(f"transaction {sent} of the benchmark has failed: report this bug")
    deadline = time.monotonic() + TIMEOUT_SECONDS
    receipt: dict[str, Any] = poll(lambda: client.call("eth_getTransactionReceipt", sent), deadline, lambda: failure, POLL_SECONDS)
    if receipt["status"] != "0x1":
        raise failure
    return receipt


@dataclass(frozen=True, slots=True)
class Market:
    """The contract addresses of a Uniswap v3 deployment, and the block at which it is ready for `HOLDER` to swap."""

    tokens: tuple[str, str]
    router: str
    quoter: str
    pool: str
    block: int
    timestamp: int

    def swap(self, amount: int, recipient: str) -> str:
        """Return the router's call data for selling the first token."""
        return call_data("exactInputSingle", _SWAP, (*self.tokens, FEE, recipient, DEADLINE, amount, 0, 0))

    def quote(self, client: Client, amount: int) -> int:
        """Return the amount of the second token that a swap would give."""
        data = call_data("quoteExactInputSingle", "(address,address,uint256,uint24,uint160)", (*self.tokens, amount, FEE, 0))
        return int(client.call("eth_call", {"from": OWNER, "to": self.quoter, "data": data}, "latest")[:66], 16)


def deploy_market(client: Client, folder: Path) -> Market:
    """Deploy the market from node_modules in or above `folder`. Raise UserError if the contracts are not installed."""

    def deploy(artifact: str, kinds: str = "", *values: object) -> str:
        paths = [path for place in (folder, *folder.parents) if (path := place / "node_modules/@uniswap" / artifact).is_file()]
        if not paths:
            raise UserError("Uniswap v3 is not installed: run make clients")
        code = json.loads(paths[0].read_text())["bytecode"].removeprefix("0x")
        return str(send(client, OWNER, None, "0x" + code + encode(kinds.split(), values).hex())["contractAddress"])

    one, two = sorted(deploy("v2-core/build/ERC20.json", "uint256", 10**30) for _ in range(2))
    factory = deploy("v3-core/artifacts/contracts/UniswapV3Factory.sol/UniswapV3Factory.json")
    periphery = "v3-periphery/artifacts/contracts/{0}{1}.sol/{1}.json".format
    router, quoter = (deploy(periphery(*name), "address address", factory, OWNER) for name in (("", "SwapRouter"), ("lens/", "QuoterV2")))
    manager = deploy(periphery("", "NonfungiblePositionManager"), "address address address", factory, OWNER, OWNER)
    send(client, OWNER, manager, call_data("createAndInitializePoolIfNecessary", "address address uint24 uint160", one, two, FEE, 2**96))
    pool = client.call("eth_call", {"to": factory, "data": call_data("getPool", "address address uint24", one, two, FEE)}, "latest")
    for token in (one, two):
        send(client, OWNER, token, call_data("approve", "address uint256", manager, 2**255))
    for tick in (887_270, *range(100, 1001, 100)):
        send(
            client, OWNER, manager, call_data("mint", _POSITION, (one, two, FEE, -tick, tick, LIQUIDITY, LIQUIDITY, 0, 0, OWNER, DEADLINE))
        )
    send(client, OWNER, HOLDER, "0x", value=1000 * COIN)
    send(client, OWNER, one, call_data("transfer", "address uint256", HOLDER, 10**15))
    send(client, HOLDER, one, call_data("approve", "address uint256", router, 2**255))
    block = client.call("eth_getBlockByNumber", "latest", False)
    return Market((one, two), router, quoter, "0x" + pool[-40:], int(block["number"], 16), int(block["timestamp"], 16))
