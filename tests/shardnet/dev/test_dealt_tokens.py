"""Dealt tokens do not raise a token's supply. They cross up to that supply, and beyond it the error names it."""

import re

import pytest

from primitives.dev_accounts import COIN, TEST_ACCOUNTS
from shard.contracts.artefacts import artefact
from shardnet.client.rpc import REVERTED_CODE, CallRefused
from tests.shardnet.cli.test_commands import run
from tests.shardnet.dev.support import Dev, running

pytestmark = pytest.mark.long

HOLDER = TEST_ACCOUNTS[1].address
APP = "0x" + "a9" * 20


def forwarding(token: str, times: int) -> str:
    """Return code that forwards its call to the token `times` times, and reverts if the last one fails. It accepts refunds."""
    calls = "50".join([f"5f5f365f66{COIN // 100:014x}73{token[2:]}5af1"] * times)
    end = 9 + len(calls) // 2 + 6
    return f"0x361560{end:02x}57365f5f37{calls}60{end:02x}575f5ffd5b"


@pytest.fixture
def token(dev: Dev, capsys: pytest.CaptureFixture[str]) -> str:
    assert run("token", "deploy", "--from", "0", "--rpc", dev.url) == 0
    return re.search(r"it is (0x\w{40})", capsys.readouterr().out)[1].lower()


def sending(to: str, shard: int, amount: int) -> dict[str, str]:
    data = artefact("token").call("sendTo", (shard, HOLDER, amount))
    return {"from": HOLDER, "to": to, "value": hex(COIN // 10), "data": "0x" + data.hex()}


def test_tokens_dealt_at_home_cross_and_the_supply_adds_up(dev: Dev, token: str) -> None:
    dev("anvil_dealERC20", HOLDER, token, hex(5))
    dev("eth_sendTransaction", sending(token, 1, 5))
    assert dev("eth_sendTransactionSync", sending(token, 0, 5), shard=1)["status"] == "0x1"
    assert run("token", "balance", token, HOLDER, "--rpc", dev.url) == 0


def test_transfer_beyond_the_supply_names_it(dev: Dev, token: str, capsys: pytest.CaptureFixture[str]) -> None:
    dev("anvil_dealERC20", HOLDER, token, hex(5 * COIN), shard=1)
    for method in ("eth_call", "eth_estimateGas", "eth_sendTransaction"):
        with pytest.raises(CallRefused, match=f"execution reverted: the supply of token {token} on shard 1 is 0, so 5 cannot") as caught:
            dev(method, sending(token, 0, 5), shard=1)
        assert (caught.value.code, caught.value.data) == (REVERTED_CODE, "0x")
    assert run("token", "send", token, "--from", "1", "--to", HOLDER, "--amount", 5, "--shard", 1, "--to-shard", 0, "--rpc", dev.url) == 1
    assert "the supply of token" in capsys.readouterr().err


def test_hardhats_mined_transfer_names_the_supply(dev: Dev, token: str, monkeypatch: pytest.MonkeyPatch) -> None:
    dev("anvil_dealERC20", HOLDER, token, hex(5), shard=1)
    monkeypatch.setitem(dev.client.headers, "User-Agent", "hardhat 2.26.0")
    with pytest.raises(CallRefused, match="the supply of token"):
        dev("eth_sendTransaction", sending(token, 0, 5) | {"gas": hex(10**6)}, shard=1)


def test_contracts_second_transfer_names_the_supply_that_is_left(dev: Dev, token: str) -> None:
    dev("anvil_dealERC20", HOLDER, token, hex(8))
    dev("eth_sendTransaction", sending(token, 1, 8))
    dev("anvil_setCode", APP, forwarding(token, 2), shard=1)
    dev("anvil_dealERC20", APP, token, hex(10), shard=1)
    with pytest.raises(CallRefused, match="on shard 1 is 3, so 5 cannot leave"):
        dev("eth_estimateGas", sending(APP, 0, 5), shard=1)


@pytest.mark.parametrize("code", ["0x5f5ffd", "0x3460085760205ff35b5f5ffd"], ids=["no token", "another token"])
def test_other_reverts_without_data_keep_their_message(dev: Dev, code: str) -> None:
    dev("anvil_setCode", APP, code)  # The second code returns zero to every call without coins.
    with pytest.raises(CallRefused) as caught:
        dev("eth_call", sending(APP, 1, 5))
    assert caught.value.message == "execution reverted"


def test_deal_beyond_the_supply_logs_a_warning(capfd: pytest.CaptureFixture[str]) -> None:
    with running() as dev:
        assert run("token", "deploy", "--from", "0", "--rpc", dev.url) == 0
        token = re.search(r"it is (0x\w{40})", capfd.readouterr().out)[1].lower()
        for shard in (0, 1):
            dev("anvil_dealERC20", HOLDER, token, hex(5), shard=shard)
    assert re.findall(r"the supply of token \w+ on shard (\d) is 0", capfd.readouterr().err) == ["1"]
