"""The table of damage, its advice, and backups (docs/reference/data-folder.md#damaged-files).

Every case is opened in this process, on a copy of a stopped node's folder. Real nodes then run one case of each outcome.
"""

from __future__ import annotations

import re
import shutil
import subprocess
import tempfile
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

import pytest

from shardnet.cluster.processes import stop_nodes
from tests.damage import DATABASE_FILES, WAYS, damage, data_files
from tests.e2e.accounts import known_account, next_nonce, sign
from tests.e2e.faults.stopped_folder import DATABASES, Opened, open_folder
from tests.e2e.harness import NodeCluster, balance, command_line, make_options, running, wait_for
from tests.e2e.observer import observing
from tests.waiting import HANG_TIMEOUT_SECONDS

RECEIVER = "0x" + "ab" * 20
MANUAL = Path(__file__).parents[3] / "docs/guide/backups.md"
GENESIS = "../genesis.json"
SYNC = "move this folder aside and restart to sync it"
RESTORE = "aside and restore it from a backup, or move its node, node.synced and shard-* aside to start from genesis"


class Network:
    """A network with one shard, whose last node is damaged. `older` and `newest` are copies of that node's folder."""

    def __init__(self, cluster: NodeCluster, work: Path) -> None:
        self.cluster = cluster
        self.work = work
        self.node = cluster.options.nodes - 1
        self.folder = cluster.layout.node(self.node)
        self.is_alone = cluster.options.nodes == 1
        self.paid = 0
        self.older = self._pay_and_copy("older")
        self.start()
        self.stop()  # A second start moves the write-ahead logs into tables.
        self.start()
        self.newest = self._pay_and_copy("newest")

    def _pay_and_copy(self, name: str) -> Path:
        self.pay()
        self._send(nonces_skipped=9)  # stays in the pool and in the journal
        self.stop()
        return self.copy(self.folder, name)

    def copy(self, folder: Path, name: str) -> Path:
        """Copy a node's folder, and the genesis file beside it."""
        copy = shutil.copytree(folder, self.work / name / folder.name)
        shutil.copy(folder / GENESIS, copy / GENESIS)
        return copy

    def _send(self, nonces_skipped: int) -> None:
        client = self.cluster.client(self.node)
        nonce = next_nonce(client, known_account(0)) + nonces_skipped
        client.call("eth_sendRawTransaction", sign(known_account(0), int(client.call("eth_chainId"), 16), nonce, to=RECEIVER, value=1))

    def pay(self) -> None:
        self._send(nonces_skipped=0)
        self.paid += 1
        self.await_payments()

    def await_payments(self) -> None:
        wait_for("final payments", lambda: balance(self.cluster.client(self.node), RECEIVER, "finalized") == self.paid)

    def start(self) -> None:
        self.cluster.start(self.node)
        self.cluster.wait_ready(self.node)

    def stop(self) -> None:
        stop_nodes([self.cluster.processes.pop(self.node)])

    def refusal(self) -> str:
        """Start the node, which must exit with an error. Return the error."""
        self.cluster.start(self.node)
        assert self.cluster.processes.pop(self.node).wait(HANG_TIMEOUT_SECONDS) == 2
        return self.cluster.layout.output(self.node).read_text().splitlines()[-1]

    def patterns(self) -> list[str]:
        """Return a pattern for each kind of file in the folder, and for each whole database."""
        inside = [f"{name}/{pattern}" for name in DATABASES for pattern in DATABASE_FILES]
        known = {path for pattern in inside for path in self.newest.glob(pattern)}
        assert known == set(self.newest.glob("*/*")), "the table must cover every kind of file"
        return [*inside, *sorted(path.name for path in self.newest.iterdir()), GENESIS]


def move_aside(*paths: Path) -> None:
    for path in paths:
        path.rename(Path(tempfile.mkdtemp(dir=path.parent.parent, prefix="aside-")) / path.name)


def put_back(folder: Path, pattern: str, backup: Path) -> None:
    """Replace what `pattern` matches with the backup's files."""
    for path in folder.glob(pattern):
        shutil.rmtree(path) if path.is_dir() else path.unlink()
    for path in backup.glob(pattern):
        (shutil.copytree if path.is_dir() else shutil.copy)(path, folder / path.relative_to(backup))


def follow_manual(step: str, folder: Path) -> Path:
    """Run the manual's command for the step "backup" or "restore" on a network's folder. Return the backup."""
    words = re.search(rf"(?m)^shardnet ({step} \S+)$", MANUAL.read_text())[1].split()
    subprocess.run(command_line(*words, "--data-dir", folder.name), cwd=folder.parent, check=True)
    return folder.parent / words[1]


def judge(network: Network, pattern: str, way: str, intact: Opened) -> str:
    """Damage a copy of the folder, open it, and check that no data is lost silently. Return the name of the outcome."""
    shutil.rmtree(network.work / "case", ignore_errors=True)
    folder = network.copy(network.newest, "case")
    damage(folder, pattern, way, network.older)
    name = pattern if pattern == GENESIS else pattern.partition("/")[0]
    tables = {path: data for path, data in data_files(folder).items() if path.suffix == ".ldb"}
    opened = open_folder(folder)
    if not opened.refusal:
        lost = [name for name in DATABASES if opened.contents[name] != intact.contents[name]]
        if not lost:
            return "serves"
        assert not network.is_alone
        assert any(warning.endswith("catching up from peers") for warning in opened.warnings)
        assert opened.has_lost_votes == ("node" in lost)
        return "catches up"
    if name in DATABASES:
        assert (RESTORE if network.is_alone else SYNC) in opened.refusal
    assert tables.items() <= data_files(folder).items()
    is_in_table = pattern.endswith(".ldb") and way == "changed"
    if is_in_table:  # LevelDB has opened the database, and added a table.
        shutil.copytree(network.newest / name, folder / name, dirs_exist_ok=True, ignore=_all_but_tables)
    else:
        put_back(folder, pattern, network.newest)
    mended = open_folder(folder)
    assert mended.refusal == ""
    assert mended.contents == intact.contents, "the refusal lost data"
    return "refuses when read" if is_in_table else "refuses"


def _all_but_tables(_: str, names: list[str]) -> list[str]:
    return [name for name in names if not name.endswith(".ldb")]


def table(network: Network) -> dict[tuple[str, str], str]:
    """Return the outcome of each way to damage each kind of file."""
    intact = open_folder(network.copy(network.newest, "intact"))
    assert (intact.refusal, intact.warnings, intact.has_lost_votes) == ("", [], False)
    outcomes = {}
    for pattern in network.patterns():
        for way in WAYS:
            print(pattern, way, end=": ")
            outcomes[pattern, way] = judge(network, pattern, way, intact)
            print(outcomes[pattern, way])
    return outcomes


def one_of_each_outcome(outcomes: dict[tuple[str, str], str]) -> Iterator[tuple[str, str, str]]:
    """Yield (pattern, way, outcome) once for each outcome of each file or database that a node reads, and for each older database."""
    seen = set()
    for (pattern, way), outcome in outcomes.items():
        name = pattern if pattern == GENESIS else pattern.partition("/")[0]
        kind = name, outcome, way if pattern in DATABASES and way == "older" else ""
        is_read = name not in ("node.log", "node.out", "node.id", "node.toml", GENESIS)
        if kind not in seen and (outcome in ("refuses", "catches up") or (outcome == "serves" and way == "changed" and is_read)):
            seen.add(kind)
            yield pattern, way, outcome


@contextmanager
def stopped(tmp_path: Path, nodes: int) -> Iterator[Network]:
    with running(tmp_path / "network", make_options(nodes, shards=1, idle_block_time_ms=1000)) as cluster:
        yield Network(cluster, tmp_path)


@pytest.mark.timeout(1200)
def test_only_node_serves_all_that_was_final_or_refuses(tmp_path: Path) -> None:
    with stopped(tmp_path, 1) as network:
        folder = network.folder
        for pattern, way, outcome in one_of_each_outcome(table(network)):
            print("on a real node:", pattern, way)
            damage(folder, pattern, way, network.older)
            if outcome == "refuses":
                refusal = network.refusal()
                assert RESTORE in refusal or not pattern.startswith(("node/", "shard-0"))
            else:
                network.start()
                network.await_payments()
                network.stop()
            move_aside(folder)
            shutil.copytree(network.newest, folder)
            put_back(folder, GENESIS, network.newest)
        network.start()
        network.pay()
        network.stop()
        damage(folder, "shard-0/CURRENT", "missing", network.older)
        assert RESTORE in network.refusal()
        move_aside(folder / "node", folder / "node.synced", *folder.glob("shard-*"))
        network.start()
        assert balance(network.cluster.client(), RECEIVER) == 0


@pytest.mark.timeout(1800)
def test_node_with_peers_catches_up_and_never_votes_twice(tmp_path: Path) -> None:
    with stopped(tmp_path, 4) as network, observing(network.cluster, tmp_path) as observer:
        cluster = network.cluster
        for pattern, way, outcome in one_of_each_outcome(table(network)):
            name = pattern.partition("/")[0]
            if name not in (*DATABASES, "node.synced", "node.key"):
                continue  # peers make no difference to the other files
            print("on a real node:", pattern, way)
            damage(network.folder, pattern, way, network.older)
            if outcome == "refuses":
                assert (SYNC if name in DATABASES else "move it aside") in network.refusal()
                move_aside(network.folder / name)
            network.start()
            network.await_payments()
            cluster.wait_growth(network.node, 1)
            network.stop()
            put_back(network.folder, "node.key", network.newest)
        assert "catching up from peers" in cluster.layout.log(network.node).read_text()
        move_aside(network.folder)  # Restore one validator as the manual says.
        shutil.copytree(network.older, network.folder)
        move_aside(network.folder / "node")
        network.start()
        cluster.kill(0)  # The quorum now needs the damaged node.
        network.pay()
        assert observer.equivocations() == []
        assert cluster.client(1).call("beacon_getEvidence") == []


@pytest.mark.timeout(800)
def test_network_whose_logs_were_all_deleted_is_refused_and_restored_from_a_backup(tmp_path: Path) -> None:
    cluster = NodeCluster(tmp_path / "network", make_options(2, shards=1))
    folder = cluster.layout.folder

    def run(*arguments: str) -> None:
        done = cluster.command(*arguments, seconds=2 * HANG_TIMEOUT_SECONDS)
        assert done.returncode == 0, done.stdout + done.stderr

    def pay(total: int) -> None:
        client = cluster.client()
        nonce = next_nonce(client, known_account(0))
        client.call("eth_sendRawTransaction", sign(known_account(0), int(client.call("eth_chainId"), 16), nonce, to=RECEIVER, value=1))
        wait_for("a final payment", lambda: balance(client, RECEIVER, "finalized") == total)

    try:
        run("up", "--detach")
        pay(total=1)
        run("down")
        backup = follow_manual("backup", folder)
        run("up", "--detach")
        pay(total=2)
        run("down")
        for name in DATABASES:
            newest = shutil.copytree(folder, tmp_path / f"newest-{name}")
            damage(folder, f"node-*/{name}", "older", backup)
            for _ in range(2):
                assert f"{name}/ is damaged, older or missing on every node" in cluster.command("up", "--detach").stderr
            put_back(folder, f"node-*/{name}", newest)
        damage(folder, "**/*.log", "missing", folder)
        before = data_files(folder)
        refused = cluster.command("up", "--detach")
        assert refused.returncode == 1
        assert "is damaged, older or missing on every node" in refused.stderr
        assert RESTORE in refused.stderr
        assert data_files(folder) == before
        follow_manual("restore", folder)
        run("up", "--detach")
        assert balance(cluster.client(), RECEIVER) == 1
        pay(total=2)
        cluster.audit()
        assert cluster.client().call("beacon_getEvidence") == []
        run("down")
        move_aside(*folder.glob("node-*/shard-0"))
        assert "shard-0/ is missing on every node" in cluster.command("up", "--detach").stderr
        move_aside(*folder.glob("node-*/node"), *folder.glob("node-*/node.synced"))
        move_aside(*folder.glob("node-*/*transactions*"))  # The payments of a node's last seconds would be mined again.
        run("up", "--detach")
        assert balance(cluster.client(), RECEIVER) == 0
    finally:
        cluster.command("down")
        cluster.stop()
