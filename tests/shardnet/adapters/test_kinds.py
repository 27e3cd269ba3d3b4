"""The tools provide strict adapters beside the basic ones, and never mistake one kind for the other."""

import json

import pytest

from shardnet.client.abis.adapters import adapter_build
from shardnet.client.adapters.directory import LIST_SLOT, LISTED_MAX, default_address, directory_address
from shardnet.client.adapters.placements import BadPlacement
from shardnet.testing import OrderFailed, Step, start_network
from tests.e2e.harness import run_command
from tests.shardnet.adapters.support import STANDARDS, count, send

pytestmark = [pytest.mark.long, pytest.mark.e2e]

FIRST = "0x" + "71" * 20
SECOND = "0x" + "72" * 20
FILLS_25_SLOTS = "".join(f"600160{slot:02x}55" for slot in range(1, 26))
HEAVY_RECIPIENT = f"0x{FILLS_25_SLOTS}60203603355f555f3560e01c60e01b5f5260205ff3"
"""It needs over 500,000 gas. It stores the payload in slot 0, and returns the selector."""


def state_of(shard, address):
    """Return an account's code, nonce, balance and storage root."""
    proof = shard.rpc("eth_getProof", address, [], "latest")
    return [proof[name] for name in ("codeHash", "nonce", "balance", "storageHash")]


def heights(network):
    return [shard.rpc("eth_blockNumber") for shard in network.shards]


@pytest.mark.parametrize("standard", STANDARDS)
def test_placing_a_strict_adapter_gives_the_state_of_deploying_it(network, standard):
    snapshot = network.snapshot()
    deployed = network.adapter(standard, strict=True)
    addresses = [directory_address(), deployed.address, *(each.address for each in deployed.contracts.values())]
    addresses += map(default_address, adapter_build(standard, True).modules)
    expected = [state_of(network.shards[2], address) for address in addresses]
    network.revert(snapshot)
    network.adapter(standard, strict=True, address=deployed.address)
    assert [state_of(network.shards[2], address) for address in addresses] == expected


@pytest.mark.parametrize("standard", STANDARDS)
def test_both_kinds_work_on_one_network_and_are_never_confused(network, standard):
    adapters = [network.adapter(standard, strict=strict) for strict in (False, True)]
    assert adapters[0].address != adapters[1].address
    recorder = network.deploy("Recorder", shard=1)
    network.hold_jobs()
    for adapter in adapters:
        assert network.adapter(standard, strict=adapter.strict).address == adapter.address
        with pytest.raises(BadPlacement, match="is strict" if adapter.strict else "is not strict"):
            network.adapter(standard, address=adapter.address, strict=not adapter.strict)
        send(adapter, 0, 1, recorder.address, b"same")
    assert [job.adapter for job in network.jobs()] == [each.address for each in adapters]
    network.release_jobs()
    assert count(recorder, b"same") == 2


def test_a_full_directory_does_not_hide_a_strict_adapter(network):
    network.shards[1].rpc("anvil_setStorageAt", directory_address(), hex(LIST_SLOT), f"0x{LISTED_MAX:064x}")
    gateway = network.adapter("erc7786", strict=True, gas=3_000_000)
    send(gateway, 0, 1, FIRST, b"")
    assert [(job.adapter, job.state) for job in network.jobs()] == [(gateway.address, "failed")]


def test_a_satellite_is_copied_to_hard_coded_addresses(network):
    endpoint = network.adapter("layerzero", strict=True, contracts={"send_library": FIRST})
    assert state_of(network.shards[2], FIRST) == state_of(network.shards[2], endpoint.contracts["send_library"].address)
    taken = network.deploy("Recorder", shard=2).address
    before = heights(network)
    network.adapter("layerzero", strict=True, contracts={"send_library": [FIRST, FIRST]})
    for options in (
        {"contracts": {"executor": [SECOND, taken]}},
        {"contracts": {"executor": FIRST}},
        {"contracts": {"send_library": FIRST}, "address": SECOND},
    ):
        with pytest.raises(BadPlacement, match="is in use"):
            network.adapter("layerzero", strict=True, **options)
    assert heights(network) == before
    network.adapter("layerzero", strict=True, contracts={"send_library": SECOND})
    assert [endpoint.on[1].read.isRegisteredLibrary(each) for each in (FIRST, SECOND, taken)] == [True, True, False]


def test_the_search_runs_a_strict_native_drop_as_a_job_before_its_message(network):
    endpoint = network.adapter("layerzero", strict=True)
    recorder = network.deploy("Recorder", shard=1)
    step = Step("sends", lambda: send(endpoint, 0, 1, recorder.address, b"", drops=[(FIRST, 5)]), shard=0)
    with pytest.raises(OrderFailed, match=r"Ran 1 order (.*\n)+.*\[nativeDrop.*\n.*\[lzReceive"):
        network.explore({"alice": [step]}, lambda: False, search="delays", shrink=False)


def test_with_more_gas_the_search_finds_the_bug_of_a_heavy_recipient(network):
    gateway = network.adapter("erc7786", strict=True)
    there = network.shards[1]
    there.rpc("anvil_setCode", FIRST, HEAVY_RECIPIENT)
    steps = [Step(f"sets {value}", lambda value=value: send(gateway, 0, 1, FIRST, value.to_bytes(32)), shard=0) for value in (1, 2)]

    def is_not_outdated():
        return int(there.rpc("eth_getStorageAt", FIRST, "0x0", "latest"), 16) != 1

    assert "JobOutOfGas(500000)" in network.explore({"owner": steps}, is_not_outdated).summary
    assert network.adapter("erc7786", strict=True, gas=1_000_000).address == gateway.address
    with pytest.raises(OrderFailed, match="and 1 failed"):
        network.explore({"owner": steps}, is_not_outdated, shrink=False)


@pytest.mark.release
def test_dev_places_strict_adapters_again_after_a_reset_and_the_command_finds_them():
    adapters = [f"layerzero@{FIRST}=30101,30110:executor={SECOND}", "erc7786:gas=900000"]
    with start_network(args=["--quiet"], adapters=adapters) as network:
        network.shards[0].rpc("dev_reset")
        assert network.adapter("erc7786", strict=True).on[1].read.jobGas() == 900_000
        contracts = {role: each.address for role, each in network.adapter("layerzero", strict=True).contracts.items()}
        assert state_of(network.shards[1], SECOND) == state_of(network.shards[1], contracts["executor"])
        expected = {"standard": "layerzero", "address": FIRST, "ids": [30101, 30110], "strict": True, "contracts": contracts}
        assert network._process.ready["adapters"][0] == expected
        lines = run_command("adapter", "layerzero", "--rpc", network.url).stdout.splitlines()
        assert lines == [
            f"the strict layerzero adapter is at {FIRST}, and the shards have the endpoint ids 30101, 30110",
            *(f"  its {role} is at {address}" for role, address in contracts.items()),
        ]
        basic = json.loads(run_command("adapter", "layerzero", "--no-strict", "--json", "--rpc", network.url).stdout.splitlines()[-1])
        assert (basic["ids"], "strict" in basic) == ([1, 2], False)
