"""A network in which every node prunes: applications continue, nodes are killed, a new one joins and an old one returns.

The tests share the network and run in this order. Each stage begins once the blocks of the previous one are deleted.
"""

import json
from collections.abc import Iterator
from concurrent.futures import Future, ThreadPoolExecutor
from pathlib import Path

import psutil
import pytest

from shardnet.client.rpc import PRUNED_CODE, CallRefused, Client
from tests.e2e.accounts import known_account, new_account
from tests.e2e.harness import SHARDS, NodeCluster, balance, final_blocks, run_command, try_call, wait_for
from tests.e2e.joining.guest import joining
from tests.e2e.joining.test_observer_joins import wait_past
from tests.e2e.pruning.network import KEEP, MAJOR, MINOR, MINOR_VALIDATOR, Rounds, heights, pruning_network, wait_pruned
from tests.e2e.pruning.stories import KEEPER, NEW_HOME, SLOW_KEEPER, STORIES, Story, check_shop
from tests.e2e.test_moving import send

pytestmark = pytest.mark.timeout(900)

SENDER = known_account(7)


class Stories:
    """Runs all stories side by side, one part at a time. A story's failure is raised in its own test."""

    def __init__(self, cluster: NodeCluster) -> None:
        self._cluster, self._parts = cluster, {story: story(cluster) for story in STORIES}
        self.outcomes: dict[Story, Future[None]] = {}
        self.last: list[int] = []
        """The chains' heights after the most recent part."""

    def advance(self) -> None:
        with ThreadPoolExecutor(len(STORIES)) as threads:
            for story, parts in self._parts.items():
                if story not in self.outcomes or self.outcomes[story].exception() is None:
                    self.outcomes[story] = threads.submit(next, parts, None)
        self.last = heights(self._cluster)

    def close(self) -> None:
        for parts in self._parts.values():
            parts.close()


@pytest.fixture(scope="module")
def cluster(tmp_path_factory: pytest.TempPathFactory) -> Iterator[NodeCluster]:
    with pruning_network(tmp_path_factory.mktemp("pruning") / "network") as cluster:
        yield cluster


@pytest.fixture(autouse=True)
def _logs_with_a_failure(cluster: NodeCluster) -> Iterator[None]:
    yield
    print(cluster.logs())


@pytest.fixture(scope="module")
def begun(cluster: NodeCluster) -> Iterator[Stories]:
    stories = Stories(cluster)
    try:
        stories.advance()
        yield stories
    finally:
        stories.close()


@pytest.fixture(scope="module")
def finished(cluster: NodeCluster, begun: Stories) -> Stories:
    wait_pruned(cluster, begun.last)
    begun.advance()
    return begun


@pytest.fixture(scope="module")
def outage(cluster: NodeCluster, finished: Stories) -> None:
    """Kill node 1 while it prunes its own store. Wait until node 0 has pruned the stories, and the blocks that node 1 needs next."""
    Rounds(cluster.layout.log(MINOR)).wait_next(SHARDS - 1)
    cluster.kill(MINOR)
    wait_pruned(cluster, heights(cluster))


def transfer(cluster: NodeCluster, shard: int) -> str:
    """Send one wei to a new account and return its address."""
    receiver = new_account().address
    assert send(cluster, SENDER, shard, {"to": receiver, "value": "0x1", "data": "0x"})["status"] == "0x1"
    return receiver


def audit(cluster: NodeCluster, *where: str) -> None:
    done = cluster.command("audit", *where)
    assert done.returncode == 0, done.stdout + done.stderr


@pytest.mark.usefixtures("begun")
def test_kills_during_pruning_lose_no_data(cluster: NodeCluster) -> None:
    receivers = [transfer(cluster, shard) for shard in range(SHARDS)]
    last = heights(cluster)
    blocks = [final_blocks(cluster.client(), last[shard], last[shard], shard) for shard in range(SHARDS)]

    executors = psutil.Process(cluster.processes[MINOR].pid).children()
    assert len(executors) >= SHARDS
    Rounds(cluster.layout.log(MINOR)).wait_next(0)
    for executor in executors:
        executor.kill()
    Rounds(cluster.layout.log(MAJOR)).wait_next(0)
    cluster.kill(MAJOR)
    cluster.start(MAJOR)
    cluster.wait_ready()

    for node in (MAJOR, MINOR):
        cluster.wait_growth(node, 0, last)
        for shard, receiver in enumerate(receivers):
            assert balance(cluster.client(node, shard), receiver, "finalized") == 1
            try:
                assert final_blocks(cluster.client(node), last[shard], last[shard], shard) == blocks[shard]
            except CallRefused as error:
                assert error.code == PRUNED_CODE  # noqa: PT017 - a slow run may have outlasted the block
    assert cluster.layout.log(MINOR).read_text().count("(exit code -9)") == SHARDS
    assert "state_synced" not in cluster.layout.log(MAJOR).read_text(), "the node continues with its own databases"


@pytest.mark.parametrize("story", STORIES, ids=lambda story: story.__name__)
def test_application_continues_after_its_setup_blocks_are_pruned(finished: Stories, story: Story) -> None:
    finished.outcomes[story].result()


@pytest.mark.usefixtures("outage")
def test_reads_of_pruned_blocks_are_refused_and_moved_contracts_keep_their_state(cluster: NodeCluster, finished: Stories) -> None:
    for shard in range(SHARDS):
        with pytest.raises(CallRefused) as refused:
            cluster.client(MAJOR, shard).call("eth_getBlockByNumber", hex(finished.last[shard]), False)
        # The killed node may have had this block when it was last asked, and is then awaited.
        assert refused.value.code == PRUNED_CODE or "has these old blocks is offline" in str(refused.value)
    for keeper in (KEEPER, SLOW_KEEPER):
        check_shop(cluster.client(MAJOR, NEW_HOME), keeper)


def prove_new_message(cluster: NodeCluster, clients: list[Client], file: Path) -> None:
    """Send a message, and verify the proof of each client's node with nothing but the genesis file."""
    client = cluster.client()
    sent = send(cluster, SENDER, 0, client.call("shard_buildTransfer", "0x0", "0x1", new_account().address, "0x1"))
    message = wait_for("the message", lambda: client.call("shard_getCrossShardTransaction", sent["transactionHash"]))["receipts"][0]["id"]
    for proof in [wait_for("a proof", lambda one=one: one.call("shard_getReceiptProof", message)) for one in clients]:
        file.write_text(json.dumps(proof))
        done = run_command("verify-receipt", str(file), "--genesis", str(cluster.layout.genesis), "--json")
        assert done.returncode == 0, done.stdout + done.stderr
        report = json.loads(done.stdout)
        assert report["id"] == message
        assert report["committees"] > 1, "the validators left before the history begins, and the others are no quorum of genesis"


@pytest.mark.usefixtures("outage")
def test_new_observer_builds_a_receipt_proof_although_old_handovers_were_pruned(cluster: NodeCluster, tmp_path: Path) -> None:
    with joining(cluster, tmp_path / "observer", keep=KEEP) as guest:
        wait_past(guest, heights(cluster))
        assert "checkpoints_adopted" in guest.log.read_text()
        with guest.client("/shard/0") as client:
            prove_new_message(cluster, [cluster.client(), client], tmp_path / "proof.json")
            for keeper in (KEEPER, SLOW_KEEPER):
                check_shop(client, keeper)
        audit(cluster, "--rpc", guest.url())


@pytest.mark.usefixtures("outage")
def test_validator_offline_for_longer_than_the_retention_returns_and_votes_again(cluster: NodeCluster) -> None:
    def validator() -> dict[str, str]:
        return cluster.client().call("beacon_getValidators")[MINOR_VALIDATOR]

    def has_proposed(shard: int) -> bool:
        block = try_call(cluster.client(MAJOR, shard), "eth_getBlockByNumber", "latest", False)
        return block is not None and block["miner"] == "0x" + cluster.genesis.validators[MINOR_VALIDATOR].fee_address.hex()

    assert int(validator()["votesSeen"], 16) == 0
    before = cluster.layout.log(MINOR).stat().st_size
    cluster.start(MINOR)
    cluster.wait_ready(MINOR)
    assert b"checkpoints_adopted" in cluster.layout.log(MINOR).read_bytes()[before:]
    wait_for("its vote in a certificate", lambda: int(validator()["votesSeen"], 16) > 0)
    for shard in range(SHARDS):
        wait_for(f"its block on shard {shard}", lambda shard=shard: has_proposed(shard))
    assert validator()["slashedAt"] is None
    assert cluster.client().call("beacon_getEvidence") == []


@pytest.mark.usefixtures("finished")
def test_audit_passes_on_every_pruned_node(cluster: NodeCluster) -> None:
    for node in cluster.processes:
        audit(cluster, "--node", str(node))
        assert "Traceback" not in cluster.layout.log(node).read_text()
