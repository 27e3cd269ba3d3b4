"""A pool moves to its users' shard while they trade. Strangers can neither move it nor deploy code at its address on another shard."""

import json
import threading
from collections.abc import Iterator
from contextlib import closing, contextmanager
from pathlib import Path

import coincurve
import pytest

from benchmarks.load.profiles import Profile, send_load
from benchmarks.load.stage import AWAY, HOME, SUPPLY, Account, Stage, call, set_up
from benchmarks.load.target import running_network
from primitives.dev_accounts import FAUCET_ACCOUNT
from shard.contracts import OUTBOX, OUTBOX_CONTRACT
from shardnet.client.rpc import CallRefused, Client
from tests.e2e.accounts import GWEI, known_account, next_nonce, sign
from tests.e2e.harness import NodeCluster, lines_of, make_options, running, wait_for
from tests.e2e.joining.guest import Guest, joining
from tests.waiting import HANG_TIMEOUT_SECONDS

OWNER = coincurve.PrivateKey(bytes.fromhex(FAUCET_ACCOUNT.key.removeprefix("0x")))
PER_SECOND = 8.0
LOAD, LOAD_AFTER = 20_000, 72
"""Numbers of transactions. The first load is stopped early, and the second measures the effect of the move."""
MOVE_SECONDS_MAX = 300.0
CROSSING_POINTS = 5


@pytest.fixture(scope="module")
def cluster(tmp_path_factory: pytest.TempPathFactory) -> Iterator[NodeCluster]:
    with running(tmp_path_factory.mktemp("moving") / "network", make_options(nodes=2, validators_per_node=2, epoch_length=10)) as cluster:
        yield cluster


@pytest.fixture(scope="module")
def guest(cluster: NodeCluster, tmp_path_factory: pytest.TempPathFactory) -> Iterator[Guest]:
    """An observer that hosts only the users' shard, so it must fetch the pool's storage from peers."""
    with joining(cluster, tmp_path_factory.mktemp("guest") / "node", shards=str(HOME)) as guest:
        yield guest


class Traders:
    """Traders that keep sending orders until they are stopped."""

    def __init__(self, stage: Stage, bank: Account) -> None:
        self.sent, self._is_over, self._error = 0, False, None
        self._thread = threading.Thread(target=self._run, args=(stage, bank), daemon=True)

    def _run(self, stage: Stage, bank: Account) -> None:
        try:
            send_load(Profile.DEFI, stage, bank, LOAD, PER_SECOND, self._told)
        except StopIteration:
            pass
        except BaseException as error:
            self._error = error
            raise

    def _told(self, sent: int) -> None:
        self.sent = sent
        if self._is_over:
            raise StopIteration

    @contextmanager
    def trading(self) -> Iterator["Traders"]:
        self._thread.start()
        try:
            yield self
        finally:
            self._is_over = True
            self._thread.join(HANG_TIMEOUT_SECONDS)
        assert self._error is None


def crossing(cluster: NodeCluster) -> tuple[float, float]:
    """Return the number of transactions on the users' shard that sent messages, and the total number."""
    samples = cluster.scrape()
    sent = sum(
        value
        for (name, labels), value in samples.items()
        if name == "shardnet_crossing_transactions_total" and ("shard", str(HOME)) in labels
    )
    return sent, samples["shardnet_transactions_total", (("shard", str(HOME)),)]


def settled(client: Client, stage: Stage) -> tuple[set[str], set[str]]:
    """Return the orders that were sent to the pool's shard, and those that got a result."""
    logs = client.call("eth_getLogs", {"address": "0x" + stage.orders.hex(), "fromBlock": "earliest", "toBlock": "latest"})
    topic = "0x" + OUTBOX_CONTRACT.topics["Sent"].hex()
    sent = client.call("eth_getLogs", {"address": "0x" + OUTBOX.hex(), "topics": [topic], "fromBlock": "earliest", "toBlock": "latest"})
    ordered = {log["topics"][1] for log in sent if stage.orders.hex() in log["data"][2 + 64 : 2 + 128]}
    return ordered, {log["topics"][1] for log in logs}


@pytest.mark.release
@pytest.mark.timeout(900)
def test_swap_pool_moves_to_the_shard_of_its_users_while_they_trade(cluster: NodeCluster, guest: Guest) -> None:
    target = running_network(cluster.options.url(0, 0), cluster.options.chain_id_base, 2)
    with closing(Client(target.url(HOME))) as home, closing(Client(target.url(AWAY))) as away:
        stage, bank = set_up(target, [home, away], OWNER)
        pool = "0x" + stage.pool_away.hex()
        client = cluster.client()
        token = "0x" + client.batch([("eth_call", ({"to": pool, "data": "0x" + call("token()").hex()}, "latest"))], "/shard/1")[0][-40:]
        with Traders(stage, bank).trading() as traders:
            (advice, *_) = wait_for("advice", lambda: client.call("shard_advisePlacement")["moves"] or None)
            assert [end["address"] for end in advice["contracts"]] == [pool]
            moved = cluster.command("placement", "apply", "1", "--from", "faucet", "--epochs", "0", "--json", seconds=MOVE_SECONDS_MAX)
            assert moved.returncode == 0, moved.stdout + moved.stderr
            steps = [line["step"] for line in lines_of(moved)]
            assert steps == ["load", "invited", "requested", "announced", "closed", "left", "arrived", "opened", "load"]
            sent = traders.sent
            wait_for("traders who go on", lambda: traders.sent > sent + 24)
        ordered, answered = wait_for("an answer to each order", lambda: found if (found := settled(client, stage))[0] == found[1] else None)
        assert ordered
        assert ordered == answered
        before = crossing(cluster)
        send_load(Profile.DEFI, stage, Account(home, target.chain_id, OWNER), LOAD_AFTER, PER_SECOND, lambda sent: None)
        cluster.wait_growth(0, 2)
        sent, all_sent = (new - old for new, old in zip(crossing(cluster), before, strict=True))
        promised = int(advice["after"]["crossing"], 16) / int(advice["after"]["transactions"], 16)
        assert all_sent >= LOAD_AFTER
        assert 100 * sent / all_sent <= 100 * promised + CROSSING_POINTS
    audit = cluster.command("audit")
    assert audit.returncode == 0, audit.stdout + audit.stderr
    tokens = cluster.command("token", "balance", token, pool, "--json")
    assert tokens.returncode == 0, tokens.stdout + tokens.stderr
    assert str(SUPPLY) in tokens.stdout
    check_guest(guest, client, pool)


def check_guest(guest: Guest, client: Client, pool: str) -> None:
    """Check the observer's copy of the pool. It came from peers, because the observer does not host the source shard."""
    block = client.batch([("eth_getBlockByNumber", ("finalized", False))], "/shard/0")[0]

    def state() -> list[object] | None:
        with guest.client("/shard/0") as here:
            try:
                return here.batch([("eth_getProof", (pool, ["0x0"], block["number"])), ("eth_getBlockByNumber", (block["number"], False))])
            except CallRefused:
                return None

    proof, same = wait_for("the guest's block", state)
    assert same == block
    assert proof == client.batch([("eth_getProof", (pool, ["0x0"], block["number"]))], "/shard/0")[0]
    assert "storage_copied" in guest.log.read_text()


def send(cluster: NodeCluster, account: object, shard: int, unsigned: dict[str, str]) -> dict[str, object]:
    """Send a transaction to Mover and return its receipt."""
    client = cluster.client(0, shard)
    raw = sign(
        account,
        cluster.options.chain_id_base + shard,
        next_nonce(client, account),
        to=unsigned["to"],
        value=int(unsigned["value"], 16),
        data=unsigned["data"],
        gas=2_000_000,
        maxFeePerGas=100 * GWEI,
    )
    name = client.call("eth_sendRawTransaction", raw)
    return wait_for("a receipt", lambda: client.call("eth_getTransactionReceipt", name))


def deploy(cluster: NodeCluster, account: object, shard: int, code: str) -> str:
    client = cluster.client(0, shard)
    nonce = next_nonce(client, account)
    raw = sign(account, cluster.options.chain_id_base + shard, nonce, data=code, gas=3_000_000)
    name = client.call("eth_sendRawTransaction", raw)
    return str(wait_for("a contract", lambda: client.call("eth_getTransactionReceipt", name))["contractAddress"])


@pytest.mark.release
@pytest.mark.timeout(600)
def test_stranger_can_neither_move_a_contract_nor_deploy_at_its_address(cluster: NodeCluster) -> None:
    creator, stranger = known_account(4), known_account(5)
    orders = json.loads((Path(__file__).parents[2] / "docs/examples/callback/orders.json").read_text())["bytecode"]
    contract = deploy(cluster, creator, HOME, orders)
    refused = cluster.command("placement", "apply", "--move", f"{contract}={AWAY}", "--from", "5")
    assert refused.returncode != 0
    assert "was created by" in refused.stderr
    client = cluster.client()
    built = client.call("shard_buildMove", [contract], [], hex(AWAY))
    assert built["request"]["from"] == creator.address.lower()
    assert send(cluster, stranger, HOME, built["request"])["status"] == "0x0", "only its owner may ask for it"
    assert send(cluster, stranger, AWAY, built["invitations"][0]["transaction"])["status"] == "0x0", "only its creator may invite it"
    # The owner's consent alone does not move code to another shard.
    receipt = send(cluster, creator, HOME, built["request"])
    assert receipt["status"] == "0x1"
    move = receipt["logs"][-1]["topics"][1]  # type: ignore[index]
    (leave,) = client.call("shard_getMove", move)["next"]
    wait_for("the end of the notice", lambda: int(client.call("eth_blockNumber"), 16) + 1 >= int(leave["fromBlock"], 16))
    assert send(cluster, stranger, HOME, leave)["status"] == "0x1", "anybody may bring it on"
    wait_for("the group's return", lambda: client.call("shard_getMove", move)["state"] == "cancelled")
    there, here = (client.batch([("eth_getCode", (contract, "latest"))], f"/shard/{shard}")[0] for shard in (AWAY, HOME))
    assert there == "0x"
    assert len(here) > 100
    owner = client.call("eth_call", {"to": contract, "data": "0x" + call("owner()").hex()}, "latest")
    assert owner[-40:] == creator.address[2:].lower()
