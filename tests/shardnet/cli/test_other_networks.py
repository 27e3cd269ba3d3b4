"""Commands whose folder holds another network than the one that answers at its ports."""

import re
from collections.abc import Iterator
from pathlib import Path

import pytest

from node.hosting.genesis import load_genesis
from shardnet.cluster.generation.files import write_network
from shardnet.cluster.layout import Layout, Options
from shardnet.cluster.ownership import is_genesis_of
from tests.shardnet.cli.test_commands import run
from tests.shardnet.cluster.support import reserved_options, running_node

Captured = pytest.CaptureFixture[str]
TOKEN = "0x" + "5a" * 20
COMMANDS = (
    "status", "balance 0", "faucet 0", "send --from 0 --to 1 --value 1", "audit", "token deploy --from 0", f"token balance {TOKEN} 0",
    f"token mint {TOKEN} --from 0 --to 1", f"token send {TOKEN} --from 0 --to 1 --amount 1 --to-shard 1", "chaos kill 0",
    "fault drop --channel 0:1", "can-stop --node 0", "upgrade --hardfork amsterdam",
)  # fmt: skip


@pytest.fixture(scope="module")
def networks(tmp_path_factory: pytest.TempPathFactory) -> Iterator[tuple[Layout, Layout, str]]:
    """Yield a stopped network, a running one on the same ports, and their URL."""
    folder = tmp_path_factory.mktemp("networks")
    options = reserved_options(nodes=1)
    for name in ("stopped", "running"):
        write_network(folder / name, options)
    with running_node(Layout(folder / "running"), options):
        yield Layout(folder / "stopped"), Layout(folder / "running"), options.url(0)


@pytest.mark.network
@pytest.mark.parametrize("command", COMMANDS)
def test_commands_refuse_to_run_if_another_network_occupies_their_ports(
    command: str, networks: tuple[Layout, Layout, str], capsys: Captured
) -> None:
    stopped, _, url = networks
    assert run(*command.split(), "--data-dir", stopped.folder) == 2
    told = f"error: option --data-dir: {url} belongs to a different network from the one in {stopped.folder}: "
    advice = r"name the folder of that network, or stop .* and start this one with \S*shardnet start --data-dir \S+\n"
    assert re.fullmatch(re.escape(told) + advice, capsys.readouterr().err)


@pytest.mark.network
def test_commands_work_with_the_matching_folder_or_an_explicit_url(
    networks: tuple[Layout, Layout, str], tmp_path: Path, capsys: Captured
) -> None:
    stopped, running, url = networks
    assert run("status", "--data-dir", running.folder) == 0
    verdict = capsys.readouterr().out.splitlines()[-1]
    assert run("status", "--data-dir", running.folder, "--observer", "http://127.0.0.1:1") == 0
    assert capsys.readouterr().out.splitlines()[-1] == verdict
    assert run("status", "--data-dir", running.folder, "--observer", url) == 0
    for place in (("--data-dir", running.folder), ("--data-dir", stopped.folder, "--rpc", url), ("--data-dir", tmp_path, "--rpc", url)):
        capsys.readouterr()
        assert run("balance", "0", *place) == 0
        assert capsys.readouterr().out == "total: 5 coins\n"


def test_reformatting_the_genesis_file_does_not_change_the_genesis_root(tmp_path: Path) -> None:
    write_network(tmp_path, Options(nodes=1))
    layout = Layout(tmp_path)
    root = "0x" + load_genesis(layout.genesis).root.hex()
    assert is_genesis_of(layout, root)
    layout.genesis.write_text(layout.genesis.read_text().replace('"accounts": [', '"accounts": [\n').replace('      "storage": {},\n', ""))
    assert is_genesis_of(layout, root)
    assert not is_genesis_of(layout, "0x" + "00" * 32)
