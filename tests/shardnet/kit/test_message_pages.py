"""Runs the examples of the pages on calls, tokens and Outbox as a reader does."""

import json
import re
import sys
from pathlib import Path

import pytest

from shardnet.testing import start_network
from tests.e2e.clients import PACKAGES, require_installed
from tests.e2e.harness import ROOT
from tests.shardnet.kit.test_project import run
from tests.shardnet.kit.test_tutorial import PYTEST

CALLS = (ROOT / "docs/guide/cross-shard.md").read_text()
TOKEN_PAGES = ("docs/guide/tokens.md", "docs/guide/own-token.md", "docs/guide/token-payments.md", "docs/reference/tokens.md")
TOKENS = "".join((ROOT / page).read_text() for page in TOKEN_PAGES)
OUTBOX = (ROOT / "docs/reference/outbox.md").read_text()


def blocks(page: str, language: str) -> list[str]:
    return re.findall(rf"^```{language}\n(.*?)^```", page, re.MULTILINE | re.DOTALL)


def shell(folder: Path, url: str, commands: str) -> str:
    """Run a page's commands against the network at `url`, in place of the default port. Return their output."""
    on_free_port = f'shardnet() {{ command shardnet "$@" --rpc {url}; }}\nnpx() {{ "$@"; }}\n'
    return run(folder, "bash", "-ec", on_free_port + commands)


def arguments(entry: dict) -> str:
    return ", ".join(f"{each['type']} {each['name'].lstrip('_')}" for each in entry["inputs"])


@pytest.mark.parametrize("token", ["ShardToken", "ShardNft"])
def test_page_names_the_arguments_of_a_tokens_constructor(token: str) -> None:
    abi = json.loads((ROOT / f"shardnet/kit/compiled/{token}.json").read_text())["abi"]
    (constructor,) = (entry for entry in abi if entry["type"] == "constructor")
    assert f"\n{token}({arguments(constructor)})\n" in TOKENS


@pytest.mark.parametrize("function", ["transfer", "send", "callWithCallback", "sendWithCallback"])
def test_page_gives_the_signature_of_each_function_that_sends(function: str) -> None:
    abi = json.loads((ROOT / "shard/contracts/outbox.json").read_text())["abi"]
    (entry,) = (entry for entry in abi if entry.get("name") == function)
    assert f"`{function}({arguments(entry)})`" in OUTBOX


@pytest.mark.long
@pytest.mark.e2e
def test_examples_of_calls_and_tokens_work_in_a_new_project(tmp_path: Path) -> None:
    require_installed("forge", PACKAGES / ".bin/forge", PACKAGES / "solc")
    run(tmp_path, "bash", "-ec", f"shardnet init; rm src/* test/*; mkdir node_modules; ln -s '{PACKAGES}/solc' node_modules")
    (tmp_path / "src/Notes.sol").write_text(blocks(CALLS, "solidity")[0])
    (tmp_path / "test/Pebble.t.sol").write_text(blocks(TOKENS, "solidity")[0])
    (tmp_path / "test/test_pebble.py").write_text(blocks(TOKENS, "python")[0])
    assert "1 tests passed, 0 failed" in run(tmp_path, "forge", "test")
    assert "1 passed" in run(tmp_path, *PYTEST, PYTEST_DISABLE_PLUGIN_AUTOLOAD="1")
    with start_network(args=["--quiet"], folder=tmp_path) as network:
        (commands,) = blocks(CALLS, "sh")
        assert shell(tmp_path, network.url, commands).splitlines()[-1] == re.search(r"last command prints `(.*?)`", CALLS)[1]


@pytest.mark.long
@pytest.mark.e2e
def test_token_commands_move_tokens_to_another_shard(tmp_path: Path) -> None:
    deploy, *others = blocks(TOKENS, "sh")[0].splitlines()
    with start_network(args=["--quiet"], folder=tmp_path) as network:
        token = re.findall(r"\b0x[0-9a-fA-F]{40}\b", shell(tmp_path, network.url, deploy))[-1]
        shell(tmp_path, network.url, "\n".join(others).replace("0x…token…", token))
        assert shell(tmp_path, network.url, f"shardnet call --to {token} --shard 1 balanceOf 1").split()[0] == str(25 * 10**17)


@pytest.mark.long
@pytest.mark.e2e
def test_commands_of_the_outbox_page_return_a_result_and_prove_a_transfer(tmp_path: Path) -> None:
    transfer, deployment, callback, proof = blocks(OUTBOX, "sh")
    call, _, status = callback.partition("\n")
    with start_network(args=["--quiet"], folder=tmp_path) as network:

        def send(command: str) -> str:
            return re.findall(r"0x[0-9a-f]{64}", shell(tmp_path, network.url, command))[0]

        def request(commands: str, hash: str) -> str:
            on_free_ports = commands.replace("http://127.0.0.1:8545", network.url).replace("http://127.0.0.1:9100/", network.explorer)
            return run(tmp_path, "bash", "-ec", re.sub(r"0x…\w+…", hash, on_free_ports))

        assert "was sent and is final" in request(proof, send(transfer))
        send(deployment)
        (message,) = json.loads(request(status, send(call)))["result"]["receipts"]
        assert int(message["callback"]["returnData"], 16) == 42
    (example,) = blocks(OUTBOX, "python")
    assert run(tmp_path, sys.executable, "-c", example) == f"{15 * 10**17} wei to shard 1\n"
