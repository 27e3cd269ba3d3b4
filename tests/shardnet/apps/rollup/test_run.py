"""A complete sequencer, stopped and restarted."""

import http.client
from contextlib import closing, suppress
from unittest.mock import Mock

import pytest
import trio
from click.testing import CliRunner

from primitives.hashing import keccak256
from shard.rollup.rules import PostedBlock
from shardnet.apps.rollup import poster, sequencer
from shardnet.apps.rollup.storage import open_storage
from shardnet.cli.apps import rollup as command
from shardnet.client.hints import CommandTarget
from shardnet.client.rpc import CallRefused, Client, Unreachable
from tests.shard.engine.support import address
from tests.shardnet.apps.rollup.lab import SEQUENCER, USER, VERIFIER, Lab
from tests.shardnet.apps.rollup.node import DirectSettlement, Node, secret
from tests.shardnet.beacon_results import parameters_result
from tests.shardnet.cli.test_commands import run
from tests.waiting import HANG_TIMEOUT_SECONDS

COIN = 10**18
APP = "https://app.example"


class Running:
    """One run of the sequencer, with a JSON-RPC client."""

    def __init__(self, lab, folder):
        self.lab, self.folder, self.told = lab, folder, []

    async def __aenter__(self):
        opened, ports = trio.Event(), []

        def started(port, chain_id):
            ports.append(port)
            opened.set()

        self._nursery = trio.open_nursery()
        nursery = await self._nursery.__aenter__()
        self._scope = nursery.cancel_scope
        settlement = DirectSettlement(self.lab.node, self.lab.contract)
        settings = sequencer.Settings(self.folder, secret(SEQUENCER), address(SEQUENCER), "127.0.0.1", 0, ["rollup.example"], (APP,))
        nursery.start_soon(sequencer.run, settlement, settings, self.told.append, started)
        await opened.wait()
        self.client = Client(f"http://127.0.0.1:{ports[0]}")
        return self

    async def __aexit__(self, *error):
        self.client.close()
        self._scope.cancel()
        return await self._nursery.__aexit__(*error)

    async def ask(self, method, *arguments):
        return await trio.to_thread.run_sync(self.client.call, method, *arguments)

    async def until(self, found, method, *arguments):
        with trio.fail_after(HANG_TIMEOUT_SECONDS):
            while True:
                with suppress(Unreachable):  # while it rebuilds its blocks
                    if found(answer := await self.ask(method, *arguments)):
                        return answer
                await trio.sleep(0.05)


@pytest.fixture
def lab(monkeypatch):
    monkeypatch.setattr(poster, "HOLD_SECONDS", 0)
    made = Lab()
    made.node = Node(made.world)
    made.node.base_fee = 7
    made.deposit(USER, 5 * COIN)
    return made


@pytest.mark.parametrize("leaves_out", [False, True])
async def test_sequenced_but_unposted_blocks_are_posted_after_a_restart(lab, tmp_path, monkeypatch, leaves_out):
    """If they omit an overdue deposit, they are rebuilt with that deposit first."""
    monkeypatch.setattr(sequencer, "POST_SECONDS", 1000)
    async with Running(lab, tmp_path) as first:
        await first.until(lambda balance: int(balance, 16) == 5 * COIN, "eth_getBalance", "0x" + address(USER).hex(), "latest")
        sent = await first.ask("eth_sendRawTransaction", "0x" + lab.transaction(USER, address(9), COIN).hex())
        promised = await first.until(bool, "eth_getTransactionReceipt", sent)
    assert lab.contract.ask("count") in (0, 1)
    if leaves_out:
        lab.deposit(VERIFIER, COIN)
        lab.skip(700)
    monkeypatch.setattr(sequencer, "POST_SECONDS", 0.1)
    async with Running(lab, tmp_path) as second:
        receipt = await second.until(bool, "eth_getTransactionReceipt", sent)
        assert (receipt["blockHash"] == promised["blockHash"]) != leaves_out
        await second.until(lambda block: int(block["number"], 16) >= int(receipt["blockNumber"], 16), "eth_getBlockByNumber", "safe", False)
        assert int(await second.ask("eth_getBalance", "0x" + address(9).hex(), "safe"), 16) == COIN
        assert int(await second.ask("eth_getBalance", "0x" + address(VERIFIER).hex(), "latest"), 16) == leaves_out * COIN
    assert any("again" in sentence for sentence in second.told) == leaves_out


async def test_deposit_nonce_never_collides_with_its_senders_transaction_nonces(lab, tmp_path):
    """ethers would report the sender's first transaction as replaced by it."""
    async with Running(lab, tmp_path) as running:
        block = await running.until(lambda block: block and block["transactions"], "eth_getBlockByNumber", "0x1", True)
        (deposit,) = block["transactions"]
        assert (deposit["from"], deposit["nonce"]) == ("0x" + address(USER).hex(), "0x10000000000000")
        assert await running.ask("eth_getTransactionByHash", deposit["hash"]) == deposit
        assert await running.ask("eth_getTransactionByBlockNumberAndIndex", "0x1", "0x0") == deposit
        assert await running.ask("eth_getTransactionByBlockHashAndIndex", block["hash"], "0x0") == deposit
        assert (await running.ask("ots_getBlockTransactions", 1, 0, 10))["fullblock"]["transactions"] == [deposit]


async def test_sequencer_reports_its_parameters_without_versions(lab, tmp_path):
    """Clients read the parameters before they send a message. A rollup has no upgrades."""
    async with Running(lab, tmp_path) as running:
        parameters = await running.ask("beacon_getParameters")
    assert ("genesisRoot" in parameters, "activeVersion" in parameters) == (True, False)


async def test_send_calls_the_chain_a_rollup(lab, tmp_path, capsys):
    async with Running(lab, tmp_path) as running:
        await running.until(lambda balance: int(balance, 16), "eth_getBalance", "0x" + address(USER).hex(), "latest")
        words = ("send", "--from", secret(USER), "--to", "0x" + address(9).hex(), "--value", 1, "--rpc", running.client.url)
        assert await trio.to_thread.run_sync(run, *words) == 0
    assert "sent to the rollup" in capsys.readouterr().out


async def test_sequencer_refuses_oversized_and_underpriced_transactions(lab, tmp_path):
    user, other = "0x" + address(USER).hex(), "0x" + address(9).hex()

    async def send(**fields):
        lab.nonces.clear()
        return await running.ask("eth_sendRawTransaction", "0x" + lab.transaction(USER, address(9), gas=250_000, **fields).hex())

    lab.node.base_fee = 6 * 10**8
    async with Running(lab, tmp_path) as running:
        await running.until(lambda balance: int(balance, 16), "eth_getBalance", user, "latest")
        with pytest.raises(CallRefused, match="oversized data"):
            await running.ask("eth_estimateGas", {"from": user, "to": other, "data": "0x" + "00" * 17_000})
        with pytest.raises(CallRefused, match="oversized data"):
            await send(data=bytes(17_000))
        with pytest.raises(CallRefused, match=r"transaction underpriced: .* eth_gasPrice"):
            await send(data=bytes(16_000))
        assert await running.ask("eth_estimateGas", {"from": user, "to": other, "data": "0x" + "00" * 16_000})
        sent = await send(data=bytes(16_000), tip=min(10**9, int(await running.ask("eth_maxPriorityFeePerGas"), 16)))
        assert int((await running.until(bool, "eth_getTransactionReceipt", sent))["effectiveGasPrice"], 16) >= lab.node.base_fee


async def test_running_sequencer_rebuilds_blocks_that_omit_a_deposit(lab, tmp_path, monkeypatch):
    monkeypatch.setattr(sequencer, "POST_SECONDS", 0.05)
    monkeypatch.setattr(poster, "BLOCKS_MAX", 1)
    monkeypatch.setattr(poster, "OPEN_MAX", 1)
    async with Running(lab, tmp_path) as running:
        await running.until(lambda block: block["number"] == "0x1", "eth_getBlockByNumber", "safe", False)
        sent = await running.ask("eth_sendRawTransaction", "0x" + lab.transaction(USER, address(9), COIN).hex())
        promised = await running.until(bool, "eth_getTransactionReceipt", sent)

        def later():
            lab.deposit(VERIFIER, COIN)
            lab.skip(700)
            lab.wait(10)

        lab.node.meanwhile("get_block_by_number", later)
        await running.until(lambda balance: int(balance, 16) == COIN, "eth_getBalance", "0x" + address(9).hex(), "safe")
        assert (await running.ask("eth_getTransactionReceipt", sent))["blockHash"] != promised["blockHash"]
        assert int(await running.ask("eth_getBalance", "0x" + address(VERIFIER).hex(), "safe"), 16) == COIN


async def test_sequencer_serves_only_allowed_host_names_and_web_pages(lab, tmp_path):
    def request(name, origin=APP):
        with closing(http.client.HTTPConnection(running.client.url.removeprefix("http://"))) as connection:
            headers = {"Host": name, "Origin": origin, "Content-Type": "application/json"}
            connection.request("POST", "/", '{"jsonrpc":"2.0","id":1,"method":"eth_chainId"}', headers)
            response = connection.getresponse()
            return response.status, b"--allowed-hosts" in response.read()

    async with Running(lab, tmp_path) as running:
        assert await trio.to_thread.run_sync(request, "rollup.example") == (200, False)
        assert await trio.to_thread.run_sync(request, "other.example") == (403, True)
        assert await trio.to_thread.run_sync(request, "rollup.example", "https://news.example") == (403, False)


async def test_a_waiting_transaction_survives_a_restart(lab, tmp_path):
    first, second = ("0x" + lab.transaction(USER, address(9), COIN).hex() for _ in range(2))
    async with Running(lab, tmp_path) as running:
        await running.until(lambda balance: int(balance, 16), "eth_getBalance", "0x" + address(USER).hex(), "latest")
        waiting = await running.ask("eth_sendRawTransaction", second)
    async with Running(lab, tmp_path) as running:
        await running.ask("eth_sendRawTransaction", first)
        await running.until(bool, "eth_getTransactionReceipt", waiting)


async def test_interrupted_block_rebuild_still_reports_the_transactions_that_it_dropped(lab, tmp_path, monkeypatch):
    monkeypatch.setattr(sequencer, "POST_SECONDS", 0.05)
    unpaid = lab.transaction(VERIFIER, address(9), COIN)
    failures, catch_up, step = [], poster.Poster.catch_up, poster.Poster.step

    def aborting(self):
        if len(failures) == 2:
            raise failures.pop()
        step(self)

    def voiding(self, voided):
        if len(failures) == 1:
            voided.append(unpaid)
            raise failures.pop()
        catch_up(self, voided)

    monkeypatch.setattr(poster.Poster, "step", aborting)
    monkeypatch.setattr(poster.Poster, "catch_up", voiding)
    async with Running(lab, tmp_path) as running:
        failures += [CallRefused("eth_call", -32005, "busy"), poster.PostingAborted()]
        dropped = await running.until(bool, "shard_getDroppedTransaction", "0x" + keccak256(unpaid).hex())
        assert "rebuilt its blocks: insufficient funds" in dropped["message"]


def test_stored_rollup_blocks_are_kept_separately_per_genesis(lab, tmp_path):
    def head_on(genesis, adds=False):
        lab.node.beacon_get_parameters = lambda: parameters_result(rulesVersion=hex(lab.node.rules_version), genesisRoot=genesis)
        storage = open_storage(DirectSettlement(lab.node, lab.contract), tmp_path / "rollup", lambda _: None)
        with closing(storage.database):
            assert not adds or storage.ledger.add(PostedBlock(1, bytes(20), (), ()))
            return storage.ledger.head

    assert [head_on("0x01", adds=True), head_on("0x02"), head_on("0x03"), head_on("0x01")] == [1, 0, 0, 1]


async def test_withdraw_does_not_take_another_networks_rollup_on_the_default_port(lab, tmp_path, monkeypatch):
    def withdraws(network):
        settlement = DirectSettlement(network.node, network.contract)
        settlement.client.place = CommandTarget()
        withdraw = Mock(return_value=[])
        monkeypatch.setattr(command, "_settlement", lambda *_: settlement)
        monkeypatch.setattr("shardnet.apps.rollup.transfers.withdraw", withdraw)
        done = CliRunner().invoke(command.rollup, ["withdraw", settlement.address, "--amount", "1", "--data-dir", str(tmp_path)])
        assert withdraw.called or "no sequencer of rollup" in str(done.exception)
        return withdraw.called

    other = Lab()
    other.node = Node(other.world)
    other.deposit(USER, 4 * COIN)
    assert other.contract.at == lab.contract.at
    monkeypatch.setattr(sequencer, "POST_SECONDS", 0.1)
    monkeypatch.setattr(command, "warn_unless_genuine", Mock())
    async with Running(lab, tmp_path) as running:
        monkeypatch.setattr(command, "SEQUENCER_PORT", int(running.client.url.rpartition(":")[2]))
        await running.until(lambda block: block and int(block["number"], 16), "eth_getBlockByNumber", "safe", False)
        assert await trio.to_thread.run_sync(withdraws, lab)
        assert not await trio.to_thread.run_sync(withdraws, other)
        assert other.post(other.block(deposits=other.queue)).status
        assert not await trio.to_thread.run_sync(withdraws, other)
