"""MetaMask's controllers make the whole journey through the Wallet page, on four real nodes."""

import re
from collections.abc import Iterator
from pathlib import Path

import pytest
from eth_account.signers.local import LocalAccount

from primitives.dev_accounts import COIN
from tests.e2e.accounts import known_account, new_account
from tests.e2e.explorer.browser import Page
from tests.e2e.explorer.sending import CHAIN_IDS
from tests.e2e.explorer.wallet.form import BUTTON, NEWEST, STATUS, fill_form, forget_all, press_send, refusal, select, send_form, wait_in
from tests.e2e.explorer.wallet.looks import check_looks
from tests.e2e.explorer.wallet.metamask import running_metamask
from tests.e2e.harness import NodeCluster, balance, is_free, make_options, running, wait_for
from tests.e2e.joining.guest import Guest, joining

GWEI = 10**9


@pytest.fixture(scope="module", params=[3, 4], ids="rules-{}".format)
def cluster(request: pytest.FixtureRequest, tmp_path_factory: pytest.TempPathFactory) -> Iterator[NodeCluster]:
    with running(tmp_path_factory.mktemp("metamask") / "network", make_options(nodes=4, rules=request.param)) as cluster:
        yield cluster


def give_tokens(cluster: NodeCluster, project: Path, account: LocalAccount) -> dict[str, str]:
    """Deploy a standard token and a ShardERC20, of which `account` holds 1,000 on shard 0. Return their addresses by symbol."""
    standard = cluster.command("token", "deploy", "--from", "0", "--name", "Pebble", "--symbol", "PBL", "--supply", "1000")
    pebble = re.findall(r"it is (0x\w{40})", standard.stdout + standard.stderr)[0]
    assert cluster.send("--from", "0", "--to", pebble, "transfer", account.address, "1000ether").returncode == 0
    own = cluster.command("deploy", "--quiet", str(project / "out/Tokens.sol/Dollar.json"), "USD", account.address)
    assert own.returncode == 0, own.stderr
    return {"PBL": pebble, "USD": own.stdout.strip()}


def tokens_of(cluster: NodeCluster, shard: int, token: str, account: LocalAccount) -> int:
    data = "0x70a08231" + account.address[2:].rjust(64, "0")  # balanceOf
    return int(cluster.client(0, shard).call("eth_call", {"to": token, "data": data}, "latest"), 16)


def make_journey(page: Page, cluster: NodeCluster, project: Path, url: str) -> None:
    """Start with an empty wallet and the explorer's URL. Get coins, and send coins and both kinds of token to the other shard."""
    account = new_account()
    tokens = give_tokens(cluster, project, account)
    with running_metamask(page, account) as wallet:
        page.open(url)
        page.click("main a", "Send to another shard")
        page.click(BUTTON, "Connect wallet")
        wait_in(page, "#account", "MetaMask", account.address[:6])
        page.click("button", "Request 100 coins")
        wait_in(page, ".route-end", "Balance 100 coins")
        fill_form(page, "25")
        sent = send_form(page)
        wait_in(page, NEWEST, "25 coins", "Arrived")
        assert wallet.prompt_kinds() == ["connect", "add", "transaction"]
        assert wallet.chain_id() == CHAIN_IDS[0]
        wallet.wait_status(sent, "confirmed")
        wait_for("coins", lambda: balance(cluster.client(0, 1), account.address) == 25 * COIN)

        for symbol, unit in (("PBL", COIN), ("USD", 10**6)):
            select(page, "asset", symbol)
            fill_form(page, "25", route=(0, 1))
            send_form(page)
            wait_in(page, NEWEST, f"25 {symbol}", "Arrived")
            wait_for("tokens", lambda symbol=symbol, unit=unit: tokens_of(cluster, 1, tokens[symbol], account) == 25 * unit)
        page.click(f"#add-1-{tokens['USD'].lower()}")
        page.wait_text("The token is in MetaMask.")
        assert wallet.chain_id() == CHAIN_IDS[1]
        assert wallet.prompts()[-1]["detail"] == {
            "address": tokens["USD"].lower(),
            "symbol": "USD",
            "decimals": 6,
            "chainId": hex(CHAIN_IDS[1]),
        }

        fill_form(page, "5", route=(1, 0))
        wait_in(page, STATUS, "5 USD")
        wallet.decline_next()
        assert refusal(page) == "Nothing was sent, because you declined."
        sent = send_form(page)
        wait_in(page, NEWEST, "5 USD", "Shard 1 → Shard 0", "Arrived")
        # MetaMask offers the suggested price, which the deliveries on shard 1 must not have lowered to the base fee.
        receipt = cluster.client(0, 1).call("eth_getTransactionReceipt", sent)
        base_fee = cluster.client(0, 1).call("eth_getBlockByHash", receipt["blockHash"], False)["baseFeePerGas"]
        assert int(receipt["effectiveGasPrice"], 16) - int(base_fee, 16) > GWEI // 2
        assert wallet.errors() == []
        forget_all(page)


def test_journey(page: Page, cluster: NodeCluster, project: Path) -> None:
    make_journey(page, cluster, project, f"{cluster.options.url(0, 0)}/explorer/")


def has_caught_up(guest: Guest) -> bool:
    with guest.client() as client:
        return bool(client.call("shard_getNetwork")["ready"])


def test_journey_through_a_node_without_the_tokens_shard(page: Page, cluster: NodeCluster, project: Path, tmp_path: Path) -> None:
    """The faucet pays on shard 0 too, although only the node's peers run it."""
    with joining(cluster, tmp_path / "node", shards="1") as guest:
        wait_for("shard 1 at the guest", lambda: not is_free(guest.rpc_port) and has_caught_up(guest))
        make_journey(page, cluster, project, f"http://127.0.0.1:{guest.rpc_port}/explorer/")


@pytest.mark.parametrize("is_cancelled", [False, True], ids=["speed-up", "cancel"])
def test_underpriced_transfer_is_replaced(page: Page, cluster: NodeCluster, home: str, tmp_path: Path, is_cancelled: bool) -> None:
    receiver = new_account().address
    with running_metamask(page, known_account(5)) as wallet:
        page.open(f"{home}#/wallet")
        page.click(BUTTON, "Connect wallet")
        wait_in(page, BUTTON, "Send")
        page.click("button", "Add shard 0 to wallet")
        page.wait_text("Shard 0 is in MetaMask.")
        fill_form(page, "2", recipient=receiver)
        wallet.hold_next()
        press_send(page)
        wallet.edit_fees((1, 1))
        wait_in(page, BUTTON, "Confirm in the wallet")
        check_looks(page, tmp_path / "confirming")
        wallet.release()
        wait_in(page, NEWEST, "Pending", "speed it up in the wallet")
        (first,) = (each["hash"] for each in wallet.transactions())
        replacement = (wallet.cancel if is_cancelled else wallet.speed_up)(first, (20 * GWEI, GWEI))
        wait_in(page, NEWEST, replacement[:8], *(["Cancelled"] if is_cancelled else ["Sped up", "Arrived"]))
        assert balance(cluster.client(0, 1), receiver) == (0 if is_cancelled else 2 * COIN)
        page.open(f"{home}#/shard/0/tx/{first}")
        page.wait_text("Cancelled" if is_cancelled else "Replaced", "in block")
        forget_all(page)
