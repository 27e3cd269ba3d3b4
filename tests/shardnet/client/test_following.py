"""Binding data to a chain, paging logs and getting transactions mined, on `dev` behind a provider."""

import json
from contextlib import closing

import pytest
from click.testing import CliRunner

from primitives.dev_accounts import TEST_ACCOUNTS
from primitives.errors import UserError
from shard.contracts.artefacts import DEPLOYER, created_address
from shardnet.cli.operate.status import status
from shardnet.client.binding import BlockMissing, ChainBinding, OtherChain
from shardnet.client.blocks import final_block
from shardnet.client.fees import TIP_DOUBLING_WEI_MAX, first_offer, next_offer
from shardnet.client.logs import HistoryMissing, read_logs, start_block
from shardnet.client.rpc import Client, ShardClient
from shardnet.client.submitter import StillPending, Submitter, Superseded
from tests.shardnet.apps.following.provider import API_KEY, providing
from tests.shardnet.dev.support import running
from tests.waiting import HANG_TIMEOUT_SECONDS

GWEI = 10**9
ME, FRIEND = TEST_ACCOUNTS[2], "0x" + "77" * 20
CREATION = bytes.fromhex("625f5fa05f526003601df3")
"""Creation code of a contract that emits a log whenever it is called."""
EMITTER = created_address(bytes(32), CREATION)


@pytest.fixture(scope="module")
def dev():
    with running("--shards", "1") as found:
        yield found


@pytest.fixture
def provider(dev):
    dev("anvil_reset")
    dev("evm_setAutomine", True)
    with providing(dev.url) as found:
        yield found


@pytest.fixture
def rpc(provider):
    with closing(Client(provider.url, timeout=HANG_TIMEOUT_SECONDS)) as client:
        yield ShardClient(client)


def binding(rpc, saved):
    return ChainBinding(rpc, saved[-1] if saved else None, saved.append, subject="the data", remedy="remove it")


def test_saved_sync_position_is_rejected_only_after_its_block_is_reverted(dev, rpc):
    saved, early = [], dev("evm_snapshot")
    dev.send(value=1)
    running_one = binding(rpc, saved)
    running_one.check()  # a file of an earlier release names no chain
    running_one.remember(final_block(rpc))
    late = dev("evm_snapshot")
    dev.send(value=2)
    undone = final_block(rpc)
    dev("evm_revert", late)
    running_one.check()
    with pytest.raises(UserError, match="was undone while it was being read"):
        running_one.remember(undone)
    for undo in (("evm_revert", early), ("anvil_reset",)):
        dev(*undo)
        with pytest.raises(BlockMissing, match="If the node is behind, wait"):
            running_one.check()
        dev.send(value=3)
        for each in (running_one, binding(rpc, saved)):
            with pytest.raises(OtherChain, match=r"has undone: remove it"):
                each.check()
    assert len(saved) == 1


def test_saved_sync_position_at_a_pruned_block_is_accepted_only_if_the_genesis_matches(dev, rpc, provider):
    saved = []
    binding(rpc, saved).remember(final_block(rpc))
    dev("anvil_mine", "0x3")
    provider.first_block = 3
    binding(rpc, saved).check()
    other = saved[0].replace(dev("beacon_getParameters")["genesisRoot"].encode(), b"0x00")
    with pytest.raises(OtherChain, match="belongs to another network"):
        binding(rpc, [other]).check()
    assert (final_block(rpc, 1).number, final_block(rpc, 0).number) == (3, 4)


def test_log_reader_starts_at_contract_creation_and_reports_missing_history(dev, rpc, provider):
    dev("anvil_mine", "0x5")
    submitter = Submitter(rpc, ME.key, None)
    created = int(submitter.send(DEPLOYER, bytes(32) + CREATION)["blockNumber"], 16)
    blocks = [int(submitter.send(EMITTER, b"")["blockNumber"], 16) for _ in range(5)]

    def read(first, **options):
        for log in read_logs(rpc, EMITTER, [], first, blocks[-1], **options):
            yield int(log["blockNumber"], 16)

    provider.log_blocks_max, provider.first_block = 2, 3
    assert start_block(rpc, EMITTER) == created
    assert list(read(created)) == list(read(created, newest_first=True))[::-1] == blocks
    provider.first_block = blocks[2]
    assert start_block(rpc, EMITTER) == blocks[2]
    assert list(read(0, skips_missing=True)) == blocks[2:]
    with pytest.raises(HistoryMissing, match=f"blocks 0 to {blocks[2] - 1}"):
        next(read(0))
    newest = read(0, newest_first=True)
    assert [next(newest) for _ in range(3)] == blocks[:1:-1]
    with pytest.raises(HistoryMissing):
        next(newest)


def test_search_from_the_newest_block_finds_a_recent_log_without_asking_for_old_blocks(dev, rpc, provider):
    submitter = Submitter(rpc, ME.key, None)
    submitter.send(DEPLOYER, bytes(32) + CREATION)
    dev("anvil_mine", hex(100))
    emitted = submitter.send(EMITTER, b"")["blockNumber"]
    dev("anvil_mine", hex(20))
    assert next(read_logs(rpc, EMITTER, [], 0, int(emitted, 16) + 20, newest_first=True))["blockNumber"] == emitted
    starts = [int(query[0]["fromBlock"], 16) for method, query in provider.calls if method == "eth_getLogs"]
    assert starts == [int(emitted, 16) + 5, int(emitted, 16) - 59]


def leave_pending(rpc, journal, value, job=""):
    """Send from a new process, which then dies."""
    with pytest.raises(StillPending):
        Submitter(rpc, ME.key, journal).send(FRIEND, b"", value, job=job, timeout=0)


def pooled(dev):
    return [(int(nonce), int(each["value"], 16)) for nonce, each in sorted(dev("txpool_contentFrom", ME.address)["pending"].items())]


def test_submitting_a_job_again_after_a_restart_creates_no_second_transaction(dev, rpc, tmp_path):
    journal = tmp_path / "pending.json"
    dev("evm_setAutomine", False)
    for value, job in ((1, "a"), (1, "a"), (10, "b"), (2, "a")):
        leave_pending(rpc, journal, value, job)
    assert pooled(dev) == [(0, 2), (1, 10)]
    dev("evm_mine")
    assert Submitter(rpc, ME.key, journal).send(FRIEND, b"", 2, job="a")["status"] == "0x1"
    assert (pooled(dev), dev.balance(b"\x77" * 20)) == ([], 12)


def test_pending_transactions_saved_before_a_chain_reset_are_not_resent(dev, rpc, tmp_path):
    Submitter(rpc, ME.key, None).send(FRIEND, b"", 1)
    dev("evm_setAutomine", False)
    leave_pending(rpc, tmp_path / "pending.json", 10)
    dev("anvil_reset")
    dev("evm_setAutomine", True)
    Submitter(rpc, ME.key, tmp_path / "pending.json").send(FRIEND, b"", 100)
    assert (pooled(dev), dev.balance(b"\x77" * 20)) == ([], 100)


def test_submitter_raises_fees_for_a_stuck_transaction_and_its_predecessors(dev, rpc, tmp_path):
    journal = tmp_path / "pending.json"
    dev("evm_setAutomine", False)
    leave_pending(rpc, journal, 1, "abandoned")
    leave_pending(rpc, journal, 10)

    def mine(_=""):
        dev("anvil_setNextBlockBaseFeePerGas", hex(500 * GWEI))
        dev("evm_mine")

    mine()
    assert pooled(dev) == [(0, 1), (1, 10)]
    receipt = Submitter(rpc, ME.key, journal, replace_seconds=0, report=mine).send(FRIEND, b"", 10)
    assert (int(receipt["effectiveGasPrice"], 16) > 500 * GWEI, pooled(dev), dev.balance(b"\x77" * 20)) == (True, [], 11)


def test_submitter_raises_superseded_if_a_transaction_is_mined_while_it_is_being_replaced(dev, rpc, provider, tmp_path):
    dev("evm_setAutomine", False)
    leave_pending(rpc, tmp_path / "pending.json", 1)
    provider.around_send = lambda forward: (dev("evm_mine"), forward())[1]
    with pytest.raises(Superseded):
        Submitter(rpc, ME.key, tmp_path / "pending.json").send(FRIEND, b"", 10)
    assert (pooled(dev), dev.balance(b"\x77" * 20)) == ([], 1)


def test_transaction_accepted_despite_an_rpc_error_is_not_reported_as_refused(dev, rpc, provider):
    provider.around_send = lambda forward: {"id": forward()["id"], "error": {"code": -32603, "message": "upstream timeout"}}
    assert Submitter(rpc, ME.key, None).send(FRIEND, b"", 1)["status"] == "0x1"


def test_submitter_keeps_polling_until_a_delayed_receipt_appears(rpc, monkeypatch):
    late, call = [None, None], rpc.call
    monkeypatch.setattr("shardnet.client.submitter.TEND_SECONDS", 0.01)
    monkeypatch.setattr(rpc, "call", lambda method, *rest: late.pop() if late and method.endswith("Receipt") else call(method, *rest))
    assert Submitter(rpc, ME.key, None).send(FRIEND, b"", 1)["status"] == "0x1"


def test_transaction_whose_block_was_pruned_is_not_reported_as_replaced(rpc, provider, monkeypatch):
    call, provider.first_block = rpc.call, 100
    monkeypatch.setattr("shardnet.client.submitter.TEND_SECONDS", 0.01)
    monkeypatch.setattr(rpc, "call", lambda method, *rest: None if method.endswith(("Receipt", "ByHash")) else call(method, *rest))
    with pytest.raises(Superseded, match="check its effect before you repeat it"):
        Submitter(rpc, ME.key, None).send(FRIEND, b"", 1)


def test_status_command_reads_its_url_from_a_file_and_hides_the_credentials(provider, tmp_path):
    (tmp_path / "url").write_text(provider.url + "\n")
    done = CliRunner().invoke(status, ["--rpc", f"@{tmp_path / 'url'}", "--json"])
    [node] = json.loads(done.stdout)["nodes"]
    assert (node["answers"], API_KEY in done.output, "sesame" in done.output) == (True, False, False)


def test_replacement_fees_stop_rising_at_their_caps():
    cap, fees = 1000 * GWEI, first_offer(GWEI, 1000 * GWEI)
    assert next_offer(fees, GWEI, cap, was_left_out=False) is None
    while higher := next_offer(fees, GWEI, cap, was_left_out=True):
        fees = higher
    assert fees.tip == TIP_DOUBLING_WEI_MAX
    fees = next_offer(fees, 5000 * GWEI, cap, was_left_out=True)
    assert fees.max_fee == cap
    assert next_offer(fees, 5000 * GWEI, cap, was_left_out=True) is None
