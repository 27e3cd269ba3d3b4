"""The faucet on a live network: the command, concurrent grants, and the explorer's view of a failed one."""

import json
import subprocess
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from node.rpc.errors import SERVER
from node.rpc.grants.access import CHECK_BALANCE
from primitives.dev_accounts import COIN
from tests.e2e.accounts import new_account
from tests.e2e.explorer.browser import Page
from tests.e2e.explorer.wallet.form import LATER
from tests.e2e.harness import NodeCluster, balance, lines_of, wait_for
from tests.shardnet.dev.output.support import running_dev

FAILING_FAUCET = """const realFetch = window.fetch;
window.fetch = async (url, options) => {
  if (!options?.body?.includes("dev_faucet")) return realFetch(url, options);
  return Response.json(JSON.parse(options.body).map(({ id }) => ({ jsonrpc: "2.0", id, error: ERROR })));
};"""


def test_faucet_command_funds_an_account_and_tracks_the_transaction(cluster: NodeCluster) -> None:
    receiver = new_account().address
    told = cluster.command("faucet", receiver, "--shard", "1", "--wait", "safe", "--json")
    assert told.returncode == 0, told.stdout + told.stderr
    assert [step["step"] for step in lines_of(told)] == ["sent", "included", "safe"]
    assert balance(cluster.client(0, 1), receiver) == 100 * COIN


def test_concurrent_faucet_grants_all_arrive(cluster: NodeCluster) -> None:
    receivers = [new_account().address for _ in range(8)]
    with ThreadPoolExecutor(len(receivers)) as pool:
        grants = list(pool.map(lambda receiver: cluster.client().call("dev_faucet", receiver), receivers))
    assert len({grant["nonce"] for grant in grants}) == len(receivers)
    for receiver in receivers:
        wait_for("grant", lambda receiver=receiver: balance(cluster.client(), receiver) == 100 * COIN)


def test_explorer_shows_no_coins_for_a_failed_or_refused_grant(clean_page: Page, tmp_path: Path) -> None:
    page = clean_page
    receiver = new_account().address
    with running_dev(tmp_path, subprocess.DEVNULL) as dev:
        dev.shards[0].call("evm_setAutomine", False)
        page.open(f"{dev.description['url']}/explorer/#/faucet")
        page.fill("#faucet-address", receiver)
        page.click("button", "Request 100 coins")
        page.wait_text("100 coins on", "Pending")
        dev.shards[0].call("anvil_setCode", receiver, "0x5f5ffd")
        dev.shards[0].call("evm_mine")
        page.wait_text("No coins on", "failed in block")
        assert "100 coins on" not in page.text()
        page.evaluate(LATER)
        page.click("button", "Request 100 coins")
        page.wait_text("The faucet sent nothing", "execution reverted")
        page.open("about:blank")


def test_explorer_does_not_deny_a_grant_that_a_peer_has_seen(clean_page: Page, tmp_path: Path) -> None:
    page = clean_page
    error = {"code": SERVER, "message": "the transfer was given up", "advice": CHECK_BALANCE}
    with running_dev(tmp_path, subprocess.DEVNULL) as dev:
        page.open(f"{dev.description['url']}/explorer/#/faucet")
        page.fill("#faucet-address", new_account().address)
        page.evaluate(FAILING_FAUCET.replace("ERROR", json.dumps(error)))
        page.click("button", "Request 100 coins")
        page.wait_text("The coins may still arrive, so check the balance first", "the transfer was given up")
        assert "sent nothing" not in page.text()
        page.open("about:blank")
