"""Each promise of docs/guide/hosting.md, as a team sees it through the proxy."""

from __future__ import annotations

import json
import socket
import ssl
import subprocess
from collections.abc import Iterator

import pytest
from websockets.sync.client import connect

from primitives.dev_accounts import COIN, FAUCET_ACCOUNT, TEST_ACCOUNTS
from tests.docker.engine.containers import NODES, Containers, examples, reference_examples
from tests.docker.engine.engine import NEEDS_ENGINE, Engine
from tests.docker.engine.hosted import ACCOUNTS, FACTORY, SOLJSON, Hosted, following_the_guide
from tests.docker.engine.proxy import DOMAIN, unpack_caddy
from tests.e2e.clients import require_installed
from tests.e2e.harness import wait_for

pytestmark = NEEDS_ENGINE

MEMBER = "0x" + "11" * 20
NEWCOMER = "0x" + "33" * 20
SOURCE = "contract Counter { uint256 public total; function add() external { total += 1; } }"
INPUT = {"language": "Solidity", "sources": {"Counter.sol": {"content": SOURCE}}, "settings": {"outputSelection": {"*": {"*": ["*"]}}}}
CHAIN_ID = {"jsonrpc": "2.0", "id": 1, "method": "eth_chainId"}
INSIDE = "docker compose exec node-0 workspace"
STATUS_ONLY = ("-o", "/dev/null", "-w", "%{http_code}")


@pytest.fixture(scope="module")
def hosted(engine: Engine, tmp_path_factory: pytest.TempPathFactory) -> Iterator[Hosted]:
    require_installed("solc", SOLJSON)
    caddy = unpack_caddy()
    engine.in_clone("git", "clean", "-dfx")
    with engine.in_namespace() as namespace:
        try:
            with following_the_guide(Containers(engine, namespace), caddy, tmp_path_factory.mktemp("proxy")) as found:
                yield found
        finally:
            print(engine.compose("logs", "--no-color", "--tail", "30"))
            engine.compose("down", "--volumes")
            engine.in_clone("git", "clean", "-dfx")


def coins(hosted: Hosted, address: str) -> int:
    return int(hosted.rpc("eth_getBalance", address, "latest"), 16) // COIN


def test_only_the_team_has_coins_and_the_faucet_pays_a_newcomer(hosted: Hosted) -> None:
    assert [coins(hosted, each) for each in (MEMBER, NEWCOMER, TEST_ACCOUNTS[0].address, FAUCET_ACCOUNT.address)] == [10_000, 0, 0, 0]
    (commands,) = examples("hosting", "Give the team its URL")
    hosted.containers.shell(f"export CURL_HOME={hosted.curl_home} url={hosted.url}\n{commands}")
    wait_for("coins of the faucet", lambda: coins(hosted, NEWCOMER) == 100)


def test_accounts_file_is_on_every_shard(hosted: Hosted) -> None:
    for shard in (0, 1):
        assert hosted.rpc("eth_getCode", FACTORY, "latest", shard=shard) == ACCOUNTS[FACTORY]["code"]
        assert int(hosted.rpc("eth_getStorageAt", FACTORY, hex(8999), "latest", shard=shard), 16) == 8999


def test_issuance_is_slow_and_every_node_prunes_compact_storage(hosted: Hosted) -> None:
    assert json.loads(hosted.containers.shell(f"{INSIDE} cat .shardnet/genesis.json"))["parameters"]["economy"]["year"] == 100_000
    for node in range(len(NODES)):
        health = json.loads(hosted.containers.fetch(f"http://127.0.0.1:{9100 + node}/health"))
        assert (health["keep"], health["storage"]) == ("7d", "compact")
    assert "levels off at about 3 GB" in hosted.containers.shell(f"{INSIDE} shardnet genesis --out /tmp/estimate --keep 7d")


def test_explorer_links_and_websocket_work_only_under_the_secret_path(hosted: Hosted) -> None:
    page = hosted.curl("-f", f"{hosted.url}/explorer/")
    for link in (f"/explorer/shard/1/address/{MEMBER}", f"/shard/1/address/{MEMBER}"):
        assert hosted.curl("-fL", hosted.url + link) == page
    for path in ("/", "/explorer/", "/shard/0", "/wrong/explorer/"):
        assert hosted.curl(*STATUS_ONLY, f"https://{DOMAIN}{path}") == "404"
    trust = ssl.create_default_context(cafile=hosted.root_certificate)
    url = hosted.url.replace("https", "wss") + "/shard/1"
    with connect(url, sock=socket.create_connection(("127.0.0.1", 443)), ssl=trust, origin=f"https://{DOMAIN}") as stream:
        stream.send(json.dumps(CHAIN_ID))
        assert int(json.loads(stream.recv())["result"], 16) == 735701


def test_explorer_and_local_pages_may_call_but_other_websites_may_not(hosted: Hosted) -> None:
    call = (f"{hosted.url}/shard/0", "-H", "Content-Type: application/json", "-d", json.dumps(CHAIN_ID))
    for origin, status in ((f"https://{DOMAIN}", "200"), ("http://localhost:5173", "200"), ("https://news.example", "403")):
        assert hosted.curl(*STATUS_ONLY, *call, "-H", f"Origin: {origin}") == status


def test_commands_take_the_url(hosted: Hosted) -> None:
    options = (
        f"--network=host --add-host={DOMAIN}:127.0.0.1 -e no_proxy=* -e SSL_CERT_FILE=/root.crt -v {hosted.root_certificate}:/root.crt"
    )
    hosted.root_certificate.chmod(0o644)
    printed = hosted.containers.engine.docker("run", "--rm", *options.split(), "shardnet:latest", "balance", MEMBER, "--rpc", hosted.url)
    assert "total: 20,000 coins" in printed


def test_nonces_of_deliveries_fit_an_indexer(hosted: Hosted) -> None:
    hosted.containers.shell(f"{INSIDE} shardnet send --from 0 --to 1 --value 1 --to-shard 1 --wait finalized")
    head = int(hosted.rpc("eth_blockNumber", shard=1), 16)
    blocks = [hosted.rpc("eth_getBlockByNumber", hex(number), True, shard=1) for number in range(head + 1)]
    assert 2**30 <= max(int(each["nonce"], 16) for block in blocks for each in block["transactions"]) < 2**31


def test_prometheus_needs_the_remedy_for_a_strict_umask(hosted: Hosted) -> None:
    containers = hosted.containers
    containers.shell("chmod go= docker/prometheus.yml\ndocker compose restart prometheus")
    wait_for("refusal of Prometheus", lambda: "prometheus.yml: permission denied" in containers.engine.compose("logs", "prometheus"))
    containers.shell(reference_examples("File permissions")[0] + "docker compose restart prometheus")
    hosted.curl("-f", "--retry", "60", "--retry-delay", "1", "--retry-all-errors", "http://127.0.0.1:9090/-/ready")
    wait_for("scrape of every node", lambda: len(containers.prometheus("up == 1")) == len(NODES))


def test_contract_is_verified_on_all_shards_removed_and_restored(hosted: Hosted) -> None:
    containers = hosted.containers
    folder = containers.engine.clone / "docker"
    (solc,) = folder.glob("compilers/solc-*")
    artifact = folder / "contracts/Counter.json"
    artifact.write_text(subprocess.check_output([solc, "--standard-json"], input=json.dumps(INPUT), text=True))
    address = containers.shell(f"{INSIDE} shardnet deploy --quiet Counter").split()[-1]
    artifact.unlink()

    (version,) = json.loads(hosted.curl(f"{hosted.url}/explorer/config.json"))["verification"]["compilers"]
    form = {"codeformat": "solidity-standard-json-input", "contractname": "Counter.sol:Counter", "compilerversion": f"v{version}"}
    job = hosted.api("verifysourcecode", contractaddress=address, sourceCode=json.dumps(INPUT), **form)["result"]
    wait_for("end of the job", lambda: hosted.api("checkverifystatus", guid=job)["result"] != "Pending in queue")
    assert hosted.api("checkverifystatus", guid=job)["result"] == "Pass - Verified"
    record = hosted.api("getsourcecode", "--get", shard=1, address=address)
    assert SOURCE in record["result"][0]["SourceCode"]

    # Nothing below may need the accounts file, or fail because of a broken compiler.
    (folder / "alloc/accounts.json").unlink()
    solc.write_text("Not Found")
    backup, restore, _ = examples("backups", "Compose")
    containers.shell(backup)
    containers.await_ready()
    assert f"{solc.name} is ignored" in containers.engine.compose("logs", "node-0")
    containers.shell(reference_examples("Compilers")[1].replace("CODE_HASH", record["contract"]["codeHash"]))
    assert hosted.api("getabi", "--get", address=address)["status"] == "0"
    containers.shell(restore)
    containers.await_ready()
    assert hosted.api("getsourcecode", "--get", shard=1, address=address) == record


def test_clients_of_the_proxy_are_rate_limited(hosted: Hosted) -> None:
    """Runs last, because it uses up the allowance."""
    request = "-H", "Content-Type: application/json", "-d", json.dumps([CHAIN_ID] * 1000), f"{hosted.url}/shard/0"
    assert "429" in (hosted.curl(*STATUS_ONLY, *request) for _ in range(50))
