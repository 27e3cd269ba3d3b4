"""`send` refuses a recipient that would lose the coins or ignore the call, unless the user insists."""

import pytest

from primitives.dev_accounts import COIN, TEST_ACCOUNTS
from primitives.errors import UserError
from shardnet.cli.accounts.recipients import checked_request
from shardnet.client.abis import Abis
from shardnet.client.rpc import CallRefused
from tests.shardnet.cli.test_commands import Captured, run
from tests.shardnet.client.test_tracker import client, wanted
from tests.shardnet.client.traces.network import COUNTER, ME, NOBODY, REVERTER, Network

DELEGATION = "0xef0100" + COUNTER[2:]
CROSSING = ("--to-shard", 1)
GREEDY = "".join(f"600160{slot:02x}55" for slot in range(12))
"""Code that needs more than 200,000 gas."""


@pytest.fixture
def pay(network: Network, capsys: Captured):
    def send(to: str, *words: object, code: int = 0) -> str:
        nonce = network.shards[0].call("eth_getTransactionCount", ME, "pending")
        assert run("send", "--from", 0, "--to", to, "--value", 1, *words, "--rpc", network.url) == code
        printed = "".join(capsys.readouterr())
        if "nothing was sent" in printed:
            assert network.shards[0].call("eth_getTransactionCount", ME, "pending") == nonce
        return printed

    return send


def coins(network: Network, address: str, shard: int = 1) -> float:
    network.client.call("dev_settle")
    return int(network.shards[shard].call("eth_getBalance", address, "latest"), 16) / COIN


@pytest.mark.parametrize("code", ["60015f55", GREEDY], ids=["cheap", "greedy"])
def test_transfer_to_a_contract_on_another_shard_runs_its_code(network: Network, pay, code: str) -> None:
    network.shards[1].call("dev_setCode", NOBODY, "0x" + code)
    assert "the call succeeded on shard 1" in pay(NOBODY, *CROSSING, "--wait", "finalized")
    assert (coins(network, NOBODY), int(network.shards[1].call("eth_getStorageAt", NOBODY, "0x0", "latest"), 16)) == (1, 1)


@pytest.mark.parametrize("options", [(), ("--dry-run",), ("--trace",)])
def test_transfer_that_a_contract_rejects_is_not_sent(pay, options: tuple[str, ...]) -> None:
    assert "rejects this transfer, nothing was sent (reverted: too [2J late)" in pay(REVERTER, *CROSSING, *options, code=1)


def test_allow_loss_pays_a_contract_without_running_its_code(network: Network, pay) -> None:
    pay(REVERTER, *CROSSING, "--allow-loss")
    assert coins(network, REVERTER) == 1


@pytest.mark.parametrize("options", [(), ("--gas", 50_000)])
def test_contract_that_is_only_on_the_senders_shard_is_refused(network: Network, pay, options: tuple[object, ...]) -> None:
    network.shards[1].call("dev_setCode", COUNTER, "0x")
    assert "is a contract on shard 0, but has no code on shard 1, nothing was sent" in pay(COUNTER, *CROSSING, *options, code=1)
    pay(COUNTER, *CROSSING, *options, "--allow-loss")
    assert coins(network, COUNTER) == 1


def test_local_transfer_to_a_contract_of_another_shard_is_refused(network: Network, pay) -> None:
    network.shards[0].call("dev_setCode", COUNTER, "0x")
    assert "is a contract on shard 1, but has no code on shard 0, nothing was sent" in pay(COUNTER, code=1)
    pay(COUNTER, "--allow-loss")
    assert coins(network, COUNTER, 0) == 1


def test_treasury_payment_to_a_contract_of_another_shard_is_not_proposed(
    network: Network, capsys: Captured, monkeypatch: pytest.MonkeyPatch
) -> None:
    shards = []
    monkeypatch.setattr("shardnet.cli.staking.gov.validator_key", lambda *_: b"")
    monkeypatch.setattr("shardnet.cli.staking.gov.StakingClient.instruct", lambda *_, **fields: shards.append(fields["shard"]))
    monkeypatch.setattr("shardnet.cli.staking.gov._proposed", lambda *_: ())
    network.shards[0].call("dev_setCode", COUNTER, "0x")
    propose = ("gov", "propose", "--validator", 0, "--pay", 1, "--to", COUNTER, "--rpc", network.url)
    assert run(*propose) == 1
    assert "is a contract on shard 1, but has no code on shard 0, nothing was sent" in capsys.readouterr().err
    assert run(*propose, "--shard", 1) == run(*propose, "--allow-loss") == 0
    assert shards == [1, 0]


@pytest.mark.parametrize("shard", [0, 1])
def test_eip_7702_account_gets_a_plain_transfer(network: Network, pay, shard: int) -> None:
    network.shards[shard].call("dev_setCode", NOBODY, DELEGATION)
    assert "credited on shard 1" in pay(NOBODY, *CROSSING, "--wait", "finalized")
    assert network.client.call("shard_buildTransfer", "0x0", "0x1", NOBODY, "0x1")["fee"] == "0x0"


@pytest.mark.parametrize("route", [(), (*CROSSING, "--gas", 150_000)])
def test_call_data_needs_code_that_runs(network: Network, pay, route: tuple[object, ...]) -> None:
    def delegate(code: str) -> str:
        for shard in network.shards:
            shard.call("dev_setCode", NOBODY, code)
        return NOBODY

    for address in (TEST_ACCOUNTS[1].address, "0x" + "00" * 20, delegate("0xef0100" + f"{4:040x}")):
        assert "so the call would run nothing, nothing was sent" in pay(address, "--data", "0x01", *route, code=1)
    for address in (f"0x{4:040x}", delegate(DELEGATION)):
        assert "warning" not in pay(address, "--data", "0x01", *route)


@pytest.mark.parametrize("words", [("--data", "0x01"), ("buy(uint256)", 2)])
def test_allow_loss_sends_call_data_to_an_address_without_code(network: Network, pay, words: tuple[object, ...]) -> None:
    assert "has no code on shard 0" in pay(NOBODY, *words, code=1)
    pay(NOBODY, *words, "--allow-loss")
    assert coins(network, NOBODY, 0) == 1


@pytest.mark.parametrize("option", [("--dry-run",), ("--trace",), ("--wait", "finalized")])
def test_call_with_coins_and_data_is_reported_as_not_run(network: Network, pay, option: tuple[str, ...]) -> None:
    text = pay(NOBODY, *CROSSING, "--gas", 50_000, "--data", "0x01", "--allow-loss", *option, code=1)
    assert "not run: the call carries coins and data, but its receiver has no code" in text
    assert "refund to shard 0" in text or "coins returned to" in text
    assert coins(network, NOBODY) == 0


def test_recipient_that_the_node_cannot_read_is_refused() -> None:
    def refuse(address: str, block: str) -> None:
        raise CallRefused("eth_getCode", -32000, "shard 1 is not hosted by this node")

    with pytest.raises(UserError, match=r"cannot check the recipient on shard 1, nothing was sent .* --allow-loss"):
        checked_request(client(eth_getCode=refuse), wanted(to_shard=1), Abis)
