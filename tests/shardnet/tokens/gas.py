"""Print the gas of a token's crossing and of a bid, as the table in docs/reference/performance.md#gas-of-tokens.

Run `python -m tests.shardnet.tokens.gas` after `make npm-clients`. A figure is the gas of a transaction and of all its deliveries.
"""

import tempfile
from collections.abc import Callable
from pathlib import Path

from eth_abi import encode

from primitives.hashing import keccak256
from shard.contracts import OUTBOX, OUTBOX_CONTRACT
from shardnet.testing import Deployed, Network, start_network
from tests.shardnet.kit.test_project import run
from tests.shardnet.tokens.project import create_project

FEE = 10**16
ROWS = ("local transfer", "`sendTo`", "an account's first `sendTo`, to a new holder", "bid")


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


def measure(folder: Path) -> list[str]:
    """Return the rows of the table, from a new project in `folder`."""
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
    with tempfile.TemporaryDirectory() as temporary:
        print("\n".join(measure(Path(temporary))))
