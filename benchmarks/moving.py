"""Measures how long a contract with the maximum movable storage is closed while it moves between shards."""

from __future__ import annotations

from typing import Any

from benchmarks.cluster import BLOCK_SECONDS, AccountSigner, BenchmarkNetwork, temporary_cluster
from benchmarks.statistics import Figure
from primitives.dev_accounts import TEST_ACCOUNTS
from primitives.genesis import Genesis, GenesisAccount
from shard.contracts import MOVER, MOVER_CONTRACT
from shard.transactions.rlp import creation_address
from shardnet.apps.placement.apply import ContractMove
from shardnet.client.rpc import Client
from shardnet.cluster.generation.files import write_network
from shardnet.cluster.layout import Layout, Options

SLOTS = 65_536
CODE = bytes.fromhex("60015f5260205ff3")
"""Contract code that returns 1 for every call, which lets anyone request its move."""
CREATED_AT = 10_000
"""Creator's nonce from which the address of the genesis contract is derived."""
SOURCE = 0
TARGET = 1
EPOCH_LENGTH = 10
TIMEOUT_SECONDS = 1800.0
REQUEST_GAS = 2_000_000


def measure_moving(slots: int = SLOTS, nodes: int = 4) -> list[Figure]:
    """Move a genesis contract with `slots` storage slots, on nodes that run both shards, and measure its downtime."""
    creator = bytes.fromhex(TEST_ACCOUNTS[0].address[2:])
    contract = creation_address(creator, CREATED_AT)
    with temporary_cluster(Options(nodes=nodes, epoch_length=EPOCH_LENGTH)) as cluster:
        genesis = write_network(cluster.folder, cluster.options)
        storage = {slot: 10**18 + slot for slot in range(slots)}
        account = GenesisAccount(address=contract, nonce=1, code=CODE, storage=storage, shards=(SOURCE,))
        larger = Genesis.model_validate(genesis.model_dump() | {"accounts": (*genesis.accounts, account)})
        Layout(cluster.folder).genesis.write_text(larger.to_json())
        cluster.up()
        return _move(cluster, contract, slots)


def _send(cluster: BenchmarkNetwork, shard: int, value: int, data: bytes) -> Any:
    signer = AccountSigner(cluster.rpc(shard), shard, 0)
    return signer.mine(signer.sign(MOVER, value, data, REQUEST_GAS), TIMEOUT_SECONDS)


def _move(cluster: BenchmarkNetwork, contract: bytes, slots: int) -> list[Figure]:
    _send(cluster, TARGET, 0, MOVER_CONTRACT.encode_call("invite", contract, SOURCE, b"\0" + CREATED_AT.to_bytes(8, "big")))
    requested = _send(cluster, SOURCE, 10**18, MOVER_CONTRACT.encode_call("request", [contract], [], TARGET))
    move_id = requested["logs"][-1]["topics"][1]
    client = Client(cluster.url(0, SOURCE), TIMEOUT_SECONDS)
    steps = ContractMove(client, TEST_ACCOUNTS[0].key, TIMEOUT_SECONDS).follow(move_id, "")
    times = {step.name: step.details.get("timestamp") for step in steps}
    client.close()
    closed = times["closed"]
    opened = times["opened"]
    assert isinstance(closed, int)
    assert isinstance(opened, int)
    name = f"contract with {slots:,} slots, from closing to opening"
    return [Figure("moving", name, (opened - closed) / BLOCK_SECONDS, "block times", 15.0)]
