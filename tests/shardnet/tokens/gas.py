"""Print the gas of token transfers, bids and swaps, as the tables in docs/reference/performance.md#gas-of-tokens.

Run `python -m tests.shardnet.tokens.gas` after `make npm-clients`. A figure is the gas of a transaction and of all its deliveries.
"""

import shutil
import tempfile
from collections.abc import Callable
from pathlib import Path
from random import Random

from eth_abi import encode

from primitives.hashing import keccak256
from shard.contracts import OUTBOX, OUTBOX_CONTRACT
from shardnet.testing import Deployed, Network, start_network
from tests.e2e.harness import ROOT
from tests.shardnet.kit.test_project import run
from tests.shardnet.tokens.project import POOL, User, create_project, load_workload

FEE = 10**16
ROWS = ("local transfer", "`sendTo`", "an account's first `sendTo`, to a new holder", "bid")
ACTIONS = ("cross-shard coin transfer", "cross-shard call with a callback", "local swap", "cross-shard swap")


def gas_of(network: Network, hash: str) -> int:
    """Return the gas of a transaction on shard 0 and of its deliveries, which must succeed."""
    receipts = [message.receipt for message in network.wait_for_messages(hash)]
    receipts.append(network.shards[0].rpc("eth_getTransactionReceipt", hash))
    assert all(each["status"] == "0x1" for each in receipts)
    return sum(int(each["gasUsed"], 16) for each in receipts)


def column(network: Network, token: Deployed, bid: Callable[[int], int]) -> list[int]:
    """Return the figures of `ROWS`. Earlier runs fill the storage words that all users share."""
    _, bob, carol, dave = network.accounts[:4]
    write = token.on[0].write
    write.transfer(carol, 100)
    local = [gas_of(network, write.transfer(bob, 5).hash) for _ in range(2)]
    crossings = [gas_of(network, write.sendTo(1, bob, 5, value=FEE).hash) for _ in range(2)]
    first = gas_of(network, write.sendTo(1, dave, 5, value=FEE, sender=carol).hash)
    return [local[-1], crossings[-1], first, [bid(amount) for amount in (1, 2, 3)][-1]]


def standard_column(network: Network) -> list[int]:
    alice = network.accounts[0]
    token = network.deploy_token()
    auction = network.deploy("TwoStepAuction", args=[token.address], shard=1)

    def bid(amount: int) -> int:
        paying = gas_of(network, token.on[0].write.sendTo(1, auction.address, amount, value=FEE).hash)
        call = keccak256(b"bid(uint256)")[:4] + encode(["uint256"], [amount])
        data = OUTBOX_CONTRACT.encode_call("send", 1, auction.address, 0, 200_000, alice, call)
        request = {"from": alice, "to": "0x" + OUTBOX.hex(), "value": hex(FEE), "data": "0x" + data.hex()}
        return paying + gas_of(network, network.shards[0].rpc("eth_sendTransaction", request))

    return column(network, token, bid)


def base_column(network: Network) -> list[int]:
    alice = network.accounts[0]
    token = network.deploy_everywhere("Gold", args=[alice])
    auction = network.deploy("Auction", args=[token.address, alice, 10**6], shard=1)

    def bid(amount: int) -> int:
        return gas_of(network, token.on[0].write.sendAndCall(1, auction.address, amount, b"", 150_000, 0, alice, value=FEE).hash)

    return column(network, token, bid)


def actions_column(network: Network) -> list[int]:
    """Return the figures of `ACTIONS`. Each action runs twice, and the second run counts."""
    trader = User(network.accounts[1], 0)
    workload = load_workload()
    app = workload["setup"](network, [trader])
    counter = network.deploy_everywhere("Counter", args=[100])
    home = network.shards[0]

    def swap(shard: int) -> str:
        first = int(home.rpc("eth_blockNumber"), 16) + 1
        network.accounts[0] = trader.address  # The default sender of an action.
        workload["action_swap"](app, trader, shard, Random(0))
        return home.rpc("eth_getBlockByNumber", hex(first), False)["transactions"][0]

    actions = (
        lambda: home.send("0x" + OUTBOX.hex(), OUTBOX_CONTRACT.encode_call("transfer", 1, trader.address), value=FEE).hash,
        lambda: counter.on[0].write.addOn(1, 1, value=FEE).hash,
        lambda: swap(0),
        lambda: swap(1),
    )
    return [[gas_of(network, action()) for _ in range(2)][-1] for action in actions]


def measure_actions(folder: Path) -> list[str]:
    """Return the rows of the table of actions, from a new project in `folder`."""
    create_project(folder)
    for source in (*POOL.glob("src/*.sol"), ROOT / "shardnet/template/src/Counter.sol"):
        shutil.copy(source, folder / "src")
    columns = []
    for optimizer in ("true", "false"):
        run(folder, "forge", "build", FOUNDRY_OPTIMIZER=optimizer)
        with start_network(args=["--quiet"], folder=folder) as network:
            columns.append(actions_column(network))
    return [f"|{name}|{round(optimized, -2):,}|{round(plain, -2):,}|" for name, optimized, plain in zip(ACTIONS, *columns, strict=True)]


def measure(folder: Path) -> list[str]:
    """Return the rows of the table of tokens, from a new project in `folder`."""
    create_project(folder, "TwoStepAuction.sol")
    columns: dict[int, list[list[int]]] = {3: [], 4: []}
    for optimizer, measures in (("true", (standard_column, base_column)), ("false", (base_column,))):
        run(folder, "forge", "build", FOUNDRY_OPTIMIZER=optimizer)
        for rules, found in columns.items():
            with start_network(args=["--quiet", "--rules", str(rules)], folder=folder) as network:
                found += [each(network) for each in measures]
    return [
        f"|{name}|{rules}|{'|'.join(f'{round(each[row], -2):,}' for each in found)}|"
        for row, name in enumerate(ROWS)
        for rules, found in columns.items()
    ]


if __name__ == "__main__":
    for table in (measure, measure_actions):
        with tempfile.TemporaryDirectory() as temporary:
            print("\n".join(table(Path(temporary))), end="\n\n")
