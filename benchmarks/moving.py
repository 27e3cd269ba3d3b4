"""Measures how long a contract with the maximum movable storage is closed while it moves between shards."""

from __future__ import annotations

import tempfile
from pathlib import Path

from benchmarks.cluster import BLOCK_SECONDS, NODES, AccountSigner, Cluster, wait_until
from benchmarks.statistics import Figure
from primitives.dev_accounts import TEST_ACCOUNTS
from primitives.genesis import Genesis, GenesisAccount
from shard.contracts import MOVER, MOVER_CONTRACT
from shard.transactions.rlp import creation_address
from shardnet.cli.placement_apply import ContractMove
from shardnet.client.rpc import Client
from shardnet.cluster.files import write_network
from shardnet.cluster.layout import Layout, Options

SLOTS = 65_536
CODE = bytes.fromhex("60015f5260205ff3")
"""Contract code that returns 1 for every call, which lets anyone request its move."""
CREATED_AT = 10_000
"""Creator's nonce from which the address of the genesis contract is derived."""
SOURCE, TARGET = 0, 1
EPOCH_LENGTH = 10
TIMEOUT_SECONDS = 1800.0
REQUEST_GAS = 2_000_000


def measure_moving(slots: int = SLOTS, nodes: int = NODES) -> list[Figure]:
    """Move a genesis contract with `slots` storage slots, on nodes that run both shards, and measure its downtime."""
    creator = bytes.fromhex(TEST_ACCOUNTS[0].address[2:])
    contract = creation_address(creator, CREATED_AT)
    with tempfile.TemporaryDirectory(prefix="shardnet-bench-") as folder:
        cluster = Cluster.make(Path(folder), nodes=nodes)
        options = Options(
            nodes=cluster.nodes, shards=cluster.shards, rpc_port=cluster.base, p2p_port=cluster.p2p_port, metrics_port=cluster.metrics_port,
            epoch_length=EPOCH_LENGTH,
        )  # fmt: skip
        genesis = write_network(cluster.folder, options)
        storage = {slot: 10**18 + slot for slot in range(slots)}
        account = GenesisAccount(address=contract, nonce=1, code=CODE, storage=storage, shards=(SOURCE,))
        larger = Genesis.model_validate(genesis.model_dump() | {"accounts": (*genesis.accounts, account)})
        Layout(cluster.folder).genesis.write_text(larger.to_json())
        with cluster.running():
            return _move(cluster, contract, slots)


def _send(cluster: Cluster, shard: int, value: int, data: bytes) -> dict[str, object]:
    rpc = cluster.rpc(shard)
    name = rpc.call("eth_sendRawTransaction", AccountSigner(rpc, shard, 0).sign(MOVER, value, data, REQUEST_GAS))
    wait_until(lambda: rpc.call("eth_getTransactionReceipt", name), TIMEOUT_SECONDS)
    receipt: dict[str, object] = rpc.call("eth_getTransactionReceipt", name)
    assert receipt["status"] == "0x1", "Mover takes it"
    return receipt


def _move(cluster: Cluster, contract: bytes, slots: int) -> list[Figure]:
    _send(cluster, TARGET, 0, MOVER_CONTRACT.encode_call("invite", contract, SOURCE, b"\0" + CREATED_AT.to_bytes(8, "big")))
    requested = _send(cluster, SOURCE, 10**18, MOVER_CONTRACT.encode_call("request", [contract], [], TARGET))
    move_id = requested["logs"][-1]["topics"][1]  # type: ignore[index]
    client = Client(cluster.url(0, SOURCE), TIMEOUT_SECONDS)
    steps = ContractMove(client, TEST_ACCOUNTS[0].key, TIMEOUT_SECONDS).follow(move_id, "")
    times = {step.name: step.details.get("timestamp") for step in steps}
    client.close()
    closed, opened = times["closed"], times["opened"]
    assert isinstance(closed, int)
    assert isinstance(opened, int)
    name = f"contract with {slots:,} slots, from closing to opening"
    return [Figure("moving", name, (opened - closed) / BLOCK_SECONDS, "block times", 15.0)]
