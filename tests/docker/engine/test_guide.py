"""The commands of the README and the guides, as they stand, with no program on the host but Docker and a shell."""

from __future__ import annotations

import json
import re

import pytest

from primitives.dev_accounts import COIN, TEST_ACCOUNTS
from tests.docker.engine.containers import NODES, RPC, SERVICES, Containers, examples, reference_examples
from tests.docker.engine.engine import NEEDS_ENGINE
from tests.e2e.harness import wait_for
from tests.readme import EXAMPLES, README

pytestmark = NEEDS_ENGINE

ABIS = "http://127.0.0.1:9100/abis.json"
MEMBER = "0x" + "c4" * 20


def pay_member(containers: Containers, coins: int) -> None:
    containers.shell(f"docker compose exec node-0 workspace shardnet send --from 0 --to {MEMBER} --value {coins} --wait finalized")


def coins_of(containers: Containers, address: str, shard: int = 0) -> int:
    request = {"jsonrpc": "2.0", "id": 1, "method": "eth_getBalance", "params": [address, "latest"]}
    return int(json.loads(containers.fetch(f"{RPC}/shard/{shard}", json.dumps(request).encode()))["result"], 16) // COIN


def test_readme_purchase_runs_in_the_workspace(containers: Containers) -> None:
    (opener,) = re.findall(r"`(docker compose exec .*?)`", README)
    commands = "".join(commands for commands, _ in EXAMPLES if "shardnet send" in commands).replace("source .venv/bin/activate\n", "")
    printed = containers.shell(f"{opener} <<'END'\nset -e\n{commands}END")
    assert "credited on shard 1" in printed
    assert "Tickets.buy{value: 2.01}(2)" in printed
    assert "event Completed(" in printed
    assert b'"Tickets"' in containers.fetch(ABIS)
    containers.shell(examples("compose", "Wallets and commands")[0])


def test_own_contract_is_deployed_and_decoded_without_a_restart(containers: Containers) -> None:
    # The code returns 42 for any call.
    runtime = "602a5f5260205ff3"
    abi = [{"type": "function", "name": "ownCount", "inputs": [], "outputs": [{"name": "", "type": "uint256"}], "stateMutability": "view"}]
    compiled = {"contracts": {"<stdin>:Counter": {"abi": abi, "bin": f"67{runtime}5f5260086018f3", "bin-runtime": runtime}}}
    assert b"ownCount" not in containers.fetch(ABIS)
    (containers.engine.clone / "docker/contracts/Counter.json").write_text(json.dumps(compiled))
    address = re.findall(r"0x\w{40}\b", containers.shell(examples("compose", "Your own contracts")[0]))[-1]
    assert containers.shell(f"docker compose exec node-0 workspace shardnet call {address} ownCount --shard 1").split() == ["42"]
    wait_for("ABI in the explorer", lambda: b"ownCount" in containers.fetch(ABIS))


def test_explorer_and_local_pages_may_call_but_other_websites_may_not(containers: Containers) -> None:
    body = json.dumps({"jsonrpc": "2.0", "id": 1, "method": "eth_chainId"})
    curl = f"curl -s --noproxy '*' -o /dev/null -w '%{{http_code}}' {RPC}/shard/0 -H 'Content-Type: application/json' -d '{body}'"
    statuses = {RPC: "200", "http://127.0.0.1:9100": "200", "http://localhost:5173": "200", "https://news.example": "403"}
    assert {origin: containers.shell(f"{curl} -H 'Origin: {origin}'").strip() for origin in statuses} == statuses


def test_five_thousand_calls_through_a_published_port_all_succeed(containers: Containers) -> None:
    batch = json.dumps([{"jsonrpc": "2.0", "id": number, "method": "eth_blockNumber"} for number in range(500)]).encode()
    assert sum("result" in each for _ in range(10) for each in json.loads(containers.fetch(RPC, batch))) == 5_000


def test_backup_is_restored_in_its_volume_and_after_the_loss_of_it(containers: Containers) -> None:
    backup, restore, unpack = examples("backups", "Compose")
    pay_member(containers, 3)
    containers.shell(backup)
    containers.await_ready()
    for preparation in ("", f"docker compose down --volumes\n{unpack}"):
        pay_member(containers, 4)
        assert coins_of(containers, MEMBER) == 7
        containers.shell(preparation + restore)
        containers.await_ready()
        assert coins_of(containers, MEMBER) == 3


def test_private_steps_refuse_the_public_network_and_replace_it(containers: Containers) -> None:
    """Runs last, because it deletes the shared network."""
    engine = containers.engine
    settings, replacement = reference_examples("A private network")
    engine.compose("stop")
    (engine.clone / ".env").write_text(settings + "GENESIS_SHARDS=3\n")
    with pytest.raises(AssertionError):
        engine.compose("up", "--detach", *SERVICES)
    assert "PRIVATE_NETWORK is set" in engine.compose("logs", "genesis")
    for node, words in zip(NODES, (["restart"], ["up", "--detach", "--no-deps"]), strict=False):
        engine.compose(*words, node)
        wait_for(f"refusal of {node}", lambda node=node: "PRIVATE_NETWORK is set" in engine.compose("logs", node))
    containers.shell("docker compose start node-2 || exit 0\nuntil docker compose logs node-2 | grep PRIVATE_NETWORK; do :; done")
    assert not any(map(containers.status, range(len(NODES))))

    (engine.clone / "mnemonic.txt").write_text("federal index trade away biology clever pulp glare bundle eagle client lady\r\n")
    (engine.clone / "team.txt").write_text(f"{MEMBER} 5\r\n")
    containers.shell(replacement)
    containers.await_ready()
    assert [coins_of(containers, address, shard=2) for address in (TEST_ACCOUNTS[0].address, MEMBER)] == [0, 5]
    pay_member(containers, 1)
    assert containers.shell("git status --short") == ""

    backup, *restoring = examples("backups", "Compose")
    restore, unpack = (each.replace(" run ", " run --no-deps ") for each in restoring)
    containers.shell(f"{backup}docker compose down --volumes\n{unpack.splitlines()[0]}\n{restore}")
    containers.await_ready()
    assert coins_of(containers, MEMBER) == 6
