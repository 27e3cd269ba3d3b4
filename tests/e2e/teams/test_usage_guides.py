"""Runs the first example of the guides on wallets, the explorer, calling contracts and placement. Only the ports differ."""

import re
import shlex
import shutil
import subprocess
import urllib.request
from collections.abc import Iterator
from contextlib import closing, contextmanager
from pathlib import Path

import pytest

from primitives.dev_accounts import TEST_ACCOUNTS
from shardnet.client.rpc import Client
from tests.e2e.harness import ROOT, make_options, wait_for
from tests.e2e.teams.project import PAGE_URL, Project
from tests.shardnet.dev.support import COMMAND, running
from tests.waiting import HANG_TIMEOUT_SECONDS

pytestmark = [pytest.mark.e2e, pytest.mark.release]

PRELUDE = r"""
trap 'kill $(jobs -p) 2>/dev/null || true' EXIT
shardnet() {
    case $1 in
        start) PROGRAM "$@" PORTS ;;
        bench) exec PROGRAM "$@" ;;
        *) PROGRAM "$@" ;;
    esac
}
sleep() {
    command sleep "$1"
    for _ in {1..60}; do
        if shardnet placement advise --data-dir short | grep '^#1 Move' >/dev/null; then break; fi
        command sleep 2
    done
}
"""
"""`bench` runs in the background, where `exec` lets the trap end it. `sleep` gives a slow machine more time to produce advice."""


def read_guide(name: str) -> str:
    return (ROOT / "docs/guide" / name).read_text()


def first_example(name: str) -> str:
    return read_guide(name).partition("```sh\n")[2].partition("```")[0]


@contextmanager
def started_by(name: str, folder: Path, data_dir: str = ".shardnet") -> Iterator[str]:
    """Run a guide's first example, which starts a network, and yield the network's URL. The output goes to `output.txt` in `folder`."""
    options = make_options()
    url = f"http://127.0.0.1:{options.rpc_port}"
    ports = f"--rpc-port {options.rpc_port} --p2p-port {options.p2p_port} --metrics-port {options.metrics_port}"
    script = PRELUDE.replace("PORTS", ports).replace("PROGRAM", shlex.join(COMMAND)) + first_example(name).replace(PAGE_URL, url)
    try:
        with (folder / "output.txt").open("w") as output:
            done = subprocess.run(["bash", "-ec", script], cwd=folder, stdout=output, stderr=subprocess.STDOUT, check=False)
        assert done.returncode == 0, (folder / "output.txt").read_text()
        yield url
    finally:
        subprocess.run([*COMMAND, "stop", "--data-dir", data_dir], cwd=folder, check=False)


def request(url: str, method: str, *arguments: object) -> int:
    """Return the number that a JSON-RPC method responds with."""
    with closing(Client(url, timeout=HANG_TIMEOUT_SECONDS)) as client:
        return int(client.call(method, *arguments), 16)


def test_network_of_the_wallets_guide_has_the_urls_and_chain_ids_of_its_table(tmp_path: Path) -> None:
    page = read_guide("wallets.md")
    (urls,) = re.findall(r"^\| RPC URL \| `(\S+)` \| `(\S+)` \|", page, re.MULTILINE)
    (chain_ids,) = re.findall(r"^\| Chain ID \| (\d+) \| (\d+) \|", page, re.MULTILINE)
    with started_by("wallets.md", tmp_path) as url:
        assert tuple(str(request(each.replace(PAGE_URL, url), "eth_chainId")) for each in urls) == chain_ids


def test_transfer_of_the_explorer_guide_arrives_and_its_link_opens(tmp_path: Path) -> None:
    (link,) = re.findall(r"^Open <(\S+)>", read_guide("explorer.md"), re.MULTILINE)
    with started_by("explorer.md", tmp_path) as url:

        def balance(shard: int) -> int:
            return request(f"{url}/shard/{shard}", "eth_getBalance", TEST_ACCOUNTS[1].address, "latest")

        wait_for("the coin on shard 1", lambda: balance(1) > balance(0) or None)
        with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(link.replace(PAGE_URL, url)) as response:
            assert response.headers.get_content_type() == "text/html"


@pytest.mark.timeout(1800)
def test_example_of_the_placement_guide_moves_the_pool(tmp_path: Path) -> None:
    with started_by("placement.md", tmp_path, "short"):
        output = (tmp_path / "output.txt").read_text()
    assert "most expensive pair" in output
    assert re.search(r"^#1 Move 0x\w{40} from shard 1 to shard 0", output, re.MULTILINE)
    assert "the move is complete" in output


def test_example_of_the_calling_guide_buys_two_tickets(tmp_path: Path) -> None:
    project = Project(tmp_path)
    shutil.copy(ROOT / "docs/examples/tickets/src/Tickets.sol", tmp_path / "src")
    project.run("npx forge build")
    with running() as dev:
        script = f'shardnet() {{ {shlex.join(COMMAND)} "$@" --rpc {dev.url}; }}\n{first_example("calling.md")}'
        done = subprocess.run(["bash", "-ec", script], cwd=tmp_path, capture_output=True, text=True, check=False)
    assert done.returncode == 0, done.stdout + done.stderr
    assert done.stdout.splitlines()[-1] == "2"
