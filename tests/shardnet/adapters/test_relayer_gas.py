"""The mailbox whose jobs get the gas of Hyperlane's relayer, and the hints that name it."""

import json

import pytest

from shardnet.client.adapters.placements import JOB_GAS_MAX, BadPlacement
from shardnet.testing import OrderFailed, Reverted, Step
from tests.e2e.harness import run_command
from tests.shardnet.adapters.support import send

pytestmark = [pytest.mark.long, pytest.mark.e2e]

RECIPIENT = "0x" + "71" * 20
HARD_CODED = "0x" + "72" * 20
NEEDS_GAS = "0x5a600201608435115b8060085700"
"""It loops without end if its call has less gas than the message's body says."""
OVERHEAD_GAS = 150_000


@pytest.fixture
def mailbox(network):
    network.shards[1].rpc("anvil_setCode", RECIPIENT, NEEDS_GAS)
    return network.adapter("hyperlane", strict=True, relayer_gas=True, address=HARD_CODED)


def request(mailbox, named, needed):
    return send(mailbox, 0, 1, RECIPIENT, needed.to_bytes(32), gas=named)


@pytest.mark.parametrize(("named", "limit"), [(0, 150_000), (100_000, 350_000), (600_000, 1_350_000)])
def test_a_job_succeeds_only_if_half_of_its_gas_is_paid(network, mailbox, named, limit):
    sent = [request(mailbox, named, needed) for needed in (limit, limit + 1)]
    assert [job.reason for each in sent for job in network.wait_for_messages(each)] == [None, f"JobOutOfGas({limit})"]
    (paid,) = (event.args["gasAmount"] for event in sent[0].events if event.name == "GasPayment")
    assert 2 * paid == limit + OVERHEAD_GAS


def test_the_limit_of_gas_stays(network, mailbox):
    network.hold_jobs()
    request(mailbox, JOB_GAS_MAX, 0)
    assert [job.gas for job in network.jobs()] == [JOB_GAS_MAX]
    with pytest.raises(Reverted, match=rf"GasTooHigh\({JOB_GAS_MAX + 1}, "):
        request(mailbox, JOB_GAS_MAX + 1, 0)


def test_the_command_deploys_a_mailbox_that_is_never_mistaken_for_another(network):
    exact = network.adapter("hyperlane", strict=True)
    output = run_command("adapter", "hyperlane", "--relayer-gas", "--json", "--rpc", network.url).stdout
    done = json.loads(output.splitlines()[-1])
    assert done["relayer_gas"]
    assert network.adapter("hyperlane", strict=True, relayer_gas=True).address == done["address"] != exact.address
    for options, problem in [
        ({"address": exact.address, "strict": True, "relayer_gas": True}, "lacks the relayer's gas"),
        ({"address": done["address"], "strict": True}, "gives the relayer's gas"),
        ({"address": done["address"]}, "is strict"),
    ]:
        with pytest.raises(BadPlacement, match=problem):
            network.adapter("hyperlane", **options)


def test_the_search_names_the_option_and_passes_with_it(network, mailbox):
    def explore(adapter, needed):
        return network.explore({"alice": [Step("sends", lambda: request(adapter, 100_000, needed))]}, lambda: network.jobs() == [])

    with pytest.raises(OrderFailed, match=r"JobOutOfGas\(100000\)\n.*relayer_gas=True"):
        explore(network.adapter("hyperlane", strict=True), 350_000)
    assert explore(mailbox, 350_000).is_complete
    with pytest.raises(OrderFailed, match=r"JobOutOfGas\(350000\)") as failed:
        explore(mailbox, 350_001)
    assert "relayer_gas=True" not in str(failed.value)


def test_commands_name_the_option_only_for_a_mailbox_without_it(network, mailbox):
    for adapter in (mailbox, network.adapter("hyperlane")):
        sent = request(adapter, 1, 200_000)
        for arguments in (["jobs"], ["trace", sent.hash]):
            output = run_command(*arguments, "--rpc", network.url).stdout
            assert "JobOutOfGas(" in output
            assert ("adapter hyperlane --relayer-gas" in output) != adapter.relayer_gas
