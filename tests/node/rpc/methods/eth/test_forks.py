"""JSON-RPC before and after Osaka, with a real executor and pool."""

import zlib

from primitives.forks import TRANSACTION_GAS_CAP
from shard.engine.precompiles.self_check import P256_SIGNATURE
from tests.conformance.rpc.node import serve
from tests.shard.executor.support import transfer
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
