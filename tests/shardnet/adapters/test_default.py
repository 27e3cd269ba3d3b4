"""An adapter is strict unless the basic one is requested, or a stored chain already has it."""

import json

import pytest

from primitives.errors import UserError
from shardnet.testing import Reverted, start_network
from tests.e2e.harness import run_command
from tests.shardnet.adapters.support import padded, send

pytestmark = [pytest.mark.long, pytest.mark.e2e]

MAILBOX = "0x" + "71" * 20
RECIPIENT = "0x" + "72" * 20
REJECTS_ALL = "0x5f5ffd"


def test_the_default_mailbox_of_every_tool_rejects_an_unpaid_message(tmp_path):
    with start_network(args=["--quiet"], folder=tmp_path, adapters=f"hyperlane@{MAILBOX}") as network:
        mailbox = network.adapter("hyperlane")
        assert mailbox.address == MAILBOX
        assert run_command("adapter", "hyperlane", "-q", "--rpc", network.url).stdout == f"{MAILBOX}\n"
        with pytest.raises(Reverted, match="insufficient interchain gas payment"):
            mailbox.on[0].write.dispatch(mailbox.ids[1], padded(RECIPIENT), b"")


@pytest.mark.release
def test_a_stored_chain_keeps_its_basic_adapters_and_their_jobs(tmp_path):
    arguments = {"args": ["--quiet", "--state", str(tmp_path / "state")], "folder": tmp_path}
    adapters = [f"hyperlane@{MAILBOX}=1,10", "layerzero=7,8", "erc7786"]
    with start_network(adapters=[f"{each}:no-strict" for each in adapters], **arguments) as network:
        placed = network._process.ready["adapters"]
        assert not any("strict" in each for each in placed)
        network.shards[1].rpc("anvil_setCode", RECIPIENT, REJECTS_ALL)
        sent = send(network.adapter("hyperlane", strict=False), 0, 1, RECIPIENT, b"")
        network.adapter("layerzero")
    with start_network(adapters=adapters, **arguments) as network:
        assert network._process.ready["adapters"] == placed
        (job,) = json.loads(run_command("jobs", "--json", "--rpc", network.url).stdout)["jobs"]
        assert (job["adapter"], job["state"]) == (MAILBOX, "failed")
        assert f"job {job['id']}" in run_command("trace", sent.hash, "--rpc", network.url).stdout
    with pytest.raises(UserError, match="is not strict"):
        start_network(adapters=f"{adapters[0]}:strict", **arguments)
    for option in ("erc7786:strict", "erc7786"):
        with start_network(adapters=option, **arguments) as network:
            assert network._process.ready["adapters"][0]["strict"]
