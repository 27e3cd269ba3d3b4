"""A node whose faucet is off offers no test accounts, so the page shows commands. They send what the user has entered."""

import json
import shlex
import subprocess
from collections.abc import Iterator
from pathlib import Path

import pytest

from primitives.dev_accounts import COIN
from tests.e2e.accounts import known_account, new_account
from tests.e2e.explorer.browser import Page
from tests.e2e.explorer.samples import submit, wait_result
from tests.e2e.explorer.sending import OUTBOX
from tests.e2e.explorer.wallet.form import BUTTON, fill_form, forget_all, select, text_of, wait_in
from tests.e2e.explorer.wallet.looks import check_looks
from tests.e2e.explorer.wallet.stand_ins import announce
from tests.e2e.harness import NodeCluster, balance, make_options, run_command, running, wait_for

COMMAND = ".command code"


@pytest.fixture
def page(clean_page: Page) -> Iterator[Page]:
    yield clean_page
    forget_all(clean_page)


@pytest.fixture(scope="module")
def cluster(tmp_path_factory: pytest.TempPathFactory) -> Iterator[NodeCluster]:
    with running(tmp_path_factory.mktemp("closed") / "network", make_options(nodes=1, faucet=False)) as cluster:
        yield cluster


def run_shown(page: Page, **values: str) -> None:
    """Run the page's command, with a key and `values` in place of its placeholders."""
    values["KEY"] = "0x" + known_account(2).key.hex()
    program, *words = shlex.split(text_of(page, COMMAND))
    done = run_command(*(values.get(word, word) for word in words))
    assert (program, done.returncode) == ("shardnet", 0), done.stdout + done.stderr


def test_command_follows_the_form_and_sends(page: Page, cluster: NodeCluster, home: str, tmp_path: Path) -> None:
    recipient = new_account().address
    page.open(f"{home}#/wallet")
    wait_in(page, COMMAND, "shardnet send --from KEY --to ADDRESS --value AMOUNT --shard 0 --to-shard 1")
    assert (text_of(page, "#account"), text_of(page, ".sender-hint")) == ("Connect wallet", "")
    fill_form(page, "1; echo no", route=(1, 0), recipient="$(echo no)")
    wait_in(page, COMMAND, "--to ADDRESS --value AMOUNT --shard 1 --to-shard 0")
    fill_form(page, "1234.5", recipient=recipient)
    wait_in(page, COMMAND, recipient, "1234.5")
    check_looks(page, tmp_path / "command")
    run_shown(page)
    wait_for("the transfer", lambda: balance(cluster.client(0, 0), recipient) == 12345 * COIN // 10)
    announce(page, "Fox", recipient, is_connected=True)
    wait_in(page, BUTTON, "Send to shard 0")
    assert text_of(page, COMMAND) == ""


def test_commands_for_a_token_send_it(page: Page, cluster: NodeCluster, home: str) -> None:
    recipient = new_account().address
    deployed = cluster.command("token", "deploy", "--from", "2", "--name", "Pebble", "--symbol", "PBL", "--supply", "9", "--json")
    token = json.loads(deployed.stdout.splitlines()[-1])["address"]
    page.open(f"{home}#/wallet")
    fill_form(page, "2", token=token[2:], recipient=recipient)
    run_shown(page)
    select(page, "toShard", "Shard 0")
    wait_in(page, COMMAND, "'transfer(address,uint256)'")
    run_shown(page, UNITS="7")
    read = {"to": token, "data": "0x70a08231" + recipient[2:].zfill(64)}
    assert [int(cluster.client(0, shard).call("eth_call", read, "latest"), 16) for shard in (0, 1)] == [7, 2 * COIN]


def test_contract_page_shows_a_command_that_sends(page: Page, cluster: NodeCluster, home: str, tmp_path: Path) -> None:
    recipient = new_account().address
    page.open(f"{home}#/contract/{OUTBOX}/1")
    submit(page, "transfer", {"shard": "0", "to": recipient, "Coins to send": "4"})
    wait_result(page, "transfer", "--from KEY")
    check_looks(page, tmp_path / "contract")
    run_shown(page)
    wait_for("the transfer", lambda: balance(cluster.client(0, 0), recipient) == 4 * COIN)


@pytest.mark.parametrize("url", ["http://[::1]:8545", "https://example.org/a'b/$HOME/(c);d!*&~"])
def test_shell_reads_the_url_as_one_word(page: Page, home: str, url: str) -> None:
    page.open(f"{home}#/wallet")
    wait_in(page, COMMAND, "--rpc")
    render = f"({{ commandBox }}) => commandBox('', ['printf', '%s', {json.dumps(url)}]).querySelector('code').textContent"
    command = page.evaluate(f"import('/wallet/commands.js').then({render})")
    assert subprocess.run(["bash", "-c", command], capture_output=True, text=True, check=True).stdout == url
