"""`shardnet dev` prints a delivery or transaction in which a job failed as a failure."""

from pathlib import Path

import pytest
from eth_abi import encode

from primitives.hashing import keccak256
from shardnet.client.abis import Abis
from shardnet.client.abis.adapters import JOB_DONE, JOB_FAILED, JOB_QUEUED, kit_contract
from shardnet.dev.output.lines import format_record
from shardnet.dev.output.records import JobLog, Record
from shardnet.testing import connect
from tests.e2e.watching import wait_for
from tests.shardnet.adapters.support import send
from tests.shardnet.dev.output.support import running_dev

MAILBOX = kit_contract("HyperlaneMailbox").runtime_code


@pytest.mark.parametrize(
    ("topics", "code", "lines"),
    [
        ([JOB_QUEUED, JOB_DONE], MAILBOX, []),
        ([JOB_FAILED, JOB_DONE], MAILBOX, []),
        ([JOB_QUEUED], MAILBOX, ["  waiting: job 0x01"]),
        ([JOB_QUEUED, JOB_FAILED], MAILBOX, ["  failed: job 0x01: reverted without a reason"]),
        ([JOB_QUEUED, JOB_FAILED], MAILBOX + b"\0", []),
    ],
    ids=["done", "retried at once", "waiting", "failed", "imitator"],
)
def test_a_job_gets_a_line_unless_it_succeeds(topics: list[str], code: bytes, lines: list[str]) -> None:
    record = Record(sender=bytes(20), to=bytes(20), code=code, jobs=[JobLog(topic, b"\1", bytes(64), code) for topic in topics])
    assert format_record(record, Abis).splitlines()[2:] == lines


@pytest.mark.long
def test_a_failed_job_is_printed_for_its_delivery_and_for_its_retry(tmp_path: Path) -> None:
    log = tmp_path / "stderr"
    with log.open("wb") as stderr, running_dev(tmp_path, stderr) as dev, connect(dev.description["url"], tmp_path) as network:
        send(network.adapter("hyperlane"), 0, 1, network.accounts[1], b"a")
        (job,) = network.jobs()
        network.run_job(job)
        wait_for("two failures", lambda: log.read_text().count(f"  failed: job {job.id}: NoCode(") == 2)
        assert "created: 0x" not in log.read_text()


@pytest.mark.parametrize(("name", "has_hint"), [("StrictHyperlaneMailbox", True), ("RelayerGasMailbox", False), ("Erc7786Gateway", False)])
def test_a_job_out_of_gas_names_the_relayers_gas_if_its_mailbox_lacks_it(name: str, has_hint: bool) -> None:
    code = kit_contract(name).runtime_code
    data = encode(["bytes"], [keccak256(b"JobOutOfGas(uint256)")[:4] + (7).to_bytes(32)])
    text = format_record(Record(sender=bytes(20), to=bytes(20), code=code, jobs=[JobLog(JOB_FAILED, b"\1", data, code)]), Abis)
    assert "  failed: job 0x01: JobOutOfGas(7)" in text.splitlines()
    assert ("--adapter hyperlane:relayer-gas" in text) == has_hint
