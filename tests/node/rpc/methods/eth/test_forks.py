"""JSON-RPC before and after hard forks, with a real executor and pool."""

import zlib

import msgspec
import pytest

from primitives.errors import InvalidQuery, QueryReason
from primitives.forks import TRANSACTION_GAS_CAP
from shard.engine.precompiles.self_check import P256_SIGNATURE
from shard.executor.queries.reads import ShardReader
from tests.conformance.rpc.node import serve
from tests.shard.executor.support import context, transfer
from tests.shard.executor.test_forks import ONE, OSAKA_TIME, P256, Chain

MOVED = "0x" + "77" * 20


def node_at(timestamp, **parameters):
    """Serve a chain whose latest block has this time."""
    chain = Chain(**{"rules_version": 3, "osaka_time": OSAKA_TIME} | parameters)
    chain.mine(timestamp)
    return serve(chain.genesis, chain.executor.store.database)


async def test_eth_config_moves_osaka_from_next_to_current_at_its_activation():
    async with node_at(OSAKA_TIME - 1) as client:
        before = await client.result("eth_config")
        genesis = bytes.fromhex((await client.result("eth_getBlockByNumber", "0x0", False))["hash"][2:])
    async with node_at(OSAKA_TIME) as client:
        assert await client.result("eth_config") == {"current": before["next"], "next": None, "last": None}
    prague, osaka = before["current"], before["last"]
    assert (prague["activationTime"], int(prague["forkId"], 16)) == (0, zlib.crc32(genesis))
    assert (osaka["activationTime"], int(osaka["forkId"], 16)) == (OSAKA_TIME, zlib.crc32(genesis + OSAKA_TIME.to_bytes(8, "big")))
    assert osaka["precompiles"].items() - prague["precompiles"].items() == {("P256VERIFY", "0x" + P256.hex())}


async def test_eth_config_has_no_next_fork_when_none_is_scheduled():
    for osaka_time, precompiles in ((None, 17), (0, 18), (1000, 18)):
        async with node_at(1001, osaka_time=osaka_time) as client:
            config = await client.result("eth_config")
        assert (config["current"]["activationTime"], len(config["current"]["precompiles"]), config["next"]) == (0, precompiles, None)


async def test_the_pool_applies_the_gas_cap_from_osaka_on():
    def signed(gas):
        return "0x" + transfer(Chain().genesis, 0, 0, gas=gas)[0].hex()

    async with node_at(OSAKA_TIME - 1, transaction_gas_cap=True) as client:
        await client.result("eth_sendRawTransaction", signed(TRANSACTION_GAS_CAP + 1))
    async with node_at(OSAKA_TIME, transaction_gas_cap=True) as client:
        code, text = await client.error("eth_sendRawTransaction", signed(TRANSACTION_GAS_CAP + 1))
        assert code == -32000
        assert text.startswith("transaction gas limit too high (cap: 16777216, tx: 16777217)")
        await client.result("eth_sendRawTransaction", signed(TRANSACTION_GAS_CAP))


async def test_simulation_treats_p256_as_a_movable_precompile_only_once_osaka_is_active():
    def simulation(timestamp):
        block = {
            "blockOverrides": {"time": hex(timestamp)},
            "stateOverrides": {"0x" + P256.hex(): {"movePrecompileToAddress": MOVED}},
            "calls": [{"to": MOVED, "input": "0x" + P256_SIGNATURE.hex()}],
        }
        return {"blockStateCalls": [block]}

    async with node_at(1001) as client:
        assert (await client.error("eth_simulateV1", simulation(OSAKA_TIME - 1)))[1].endswith("is not a precompile")
        assert (await client.result("eth_simulateV1", simulation(OSAKA_TIME)))[0]["calls"][0]["returnData"] == "0x" + ONE.hex()


def upgraded(versions, **parameters):
    """Return a chain of rules 3 whose block `n` has the time 1000 + 10 n and the `n`th of `versions`."""
    chain = Chain(rules_version=3, **parameters)
    for number, version in enumerate(versions, 1):
        terms = msgspec.structs.replace(context(number, 1000 + 10 * number), version=version)
        chain.executor.finalize(chain.executor.build(chain.executor.latest.result.hash, terms, [], 1000).result.hash)
    return chain


async def config_of(chain):
    """Return the results of eth_config as (activation time, fork id), and a function that computes a fork id from times."""
    async with serve(chain.genesis, chain.executor.store.database) as client:
        config = await client.result("eth_config")
        genesis = bytes.fromhex((await client.result("eth_getBlockByNumber", "0x0", False))["hash"][2:])

    def fork(*times):
        return times[-1], f"{zlib.crc32(genesis + b''.join(time.to_bytes(8) for time in times)):#010x}"

    return [config[name] and (config[name]["activationTime"], config[name]["forkId"]) for name in ("current", "next", "last")], fork


async def test_eth_config_lists_both_scheduled_forks():
    found, fork = await config_of(upgraded([1], osaka_time=2000, amsterdam_time=3000))
    assert found[1:] == [fork(2000), fork(2000, 3000)]
    found, fork = await config_of(upgraded([1], osaka_time=2000, amsterdam_time=2000))
    assert found[1:] == [fork(2000), fork(2000)]


@pytest.mark.parametrize(
    ("versions", "schedule", "times"),
    [
        ([1, 1, 32, 32, 32], {"osaka_time": 0}, [1030]),
        ([1, 31, 31, 32], {"osaka_time": None}, [1020, 1040]),
        ([32, 32], {"osaka_time": None}, [1010]),
        ([1, 1, 32], {"osaka_time": 1015, "amsterdam_time": 9000}, [1015, 1030]),
    ],
)
async def test_eth_config_dates_an_adopted_fork_by_its_first_block(versions, schedule, times):
    found, fork = await config_of(upgraded(versions, **schedule))
    assert found == [fork(*times), None, None]


async def test_eth_config_gives_no_time_if_the_first_block_of_the_fork_is_pruned(monkeypatch):
    def check_history(reader, first):
        if first < 5:
            raise InvalidQuery(QueryReason.HISTORY_BEGINS)

    chain = upgraded([1, 32, 32, 32, 32, 32], osaka_time=0)
    monkeypatch.setattr(ShardReader, "check_history", check_history)
    async with serve(chain.genesis, chain.executor.store.database) as client:
        current = (await client.result("eth_config"))["current"]
    assert (current["activationTime"], current["forkId"], len(current["precompiles"])) == (None, None, 18)
