"""Runs the wallet scripts, and the examples that need no kit. Each function takes the path of its program in the archive."""

import json
import os
import re
import shutil
import sys
import tomllib
from pathlib import Path
from unittest.mock import patch

from primitives.dev_accounts import COIN
from shardnet.apps.scenarios import packs
from shardnet.apps.scenarios.playing import PlayOptions, perform
from shardnet.testing import connect
from tests.e2e import harness
from tests.e2e.background import background
from tests.e2e.clients import PACKAGES, require_hardhat_3, require_installed
from tests.released.history import ROOT
from tests.released.programs.stage import Stage
from tests.released.solidity import compile_sources
from tests.shardnet.apps.scenarios.network import PAYER, Network

_INTERPRETERS = {".py": [sys.executable], ".mjs": ["node"], ".sh": []}
_RECEIVER = "0x" + "12" * 20
_IDENTITY = f"0x{4:040x}"
"""The precompile that returns its input."""


def wallet(stage: Stage, path: str) -> None:
    if not path.endswith(".py"):
        require_installed("a wallet", *(PACKAGES / name for name in ("ethers", "viem", "solc", ".bin/cast", ".bin/forge")))
    output = stage.run(*_INTERPRETERS[Path(path).suffix], path, f"{stage.url}/shard/0", f"{stage.url}/shard/1")
    assert output == stage.files[path.replace("docs/wallets/", "transcripts/")].decode()


def hardhat(stage: Stage, path: str, **variables: str) -> None:
    folder = stage.folder / Path(path).parents[1]
    require_installed("hardhat", folder / "node_modules/hardhat")
    [configuration] = folder.glob("hardhat.config.*")
    network = [] if "defaultNetwork" in configuration.read_text() else ["--network", "localhost"]
    command = ["node", "node_modules/.bin/hardhat", "test", "--no-compile", *network]
    output = stage.run(*command, folder=folder, ETH_RPC_URL=stage.url, **variables)
    assert output.count("✔") == len(re.findall(rb"^ *it\(", stage.files[path], re.MULTILINE)) > 0, output


def hardhat_3(stage: Stage, path: str) -> None:
    require_hardhat_3()
    hardhat(stage, path, PATH=_with_node_22())


def _with_node_22() -> str:
    return f"{ROOT / '.venv/node22/bin'}{os.pathsep}{os.environ['PATH']}"


def observer(stage: Stage, path: str) -> None:
    """Connect the observer to two real nodes. It must print a transfer between shards."""
    require_installed("js-libp2p", (stage.folder / path).with_name("node_modules") / "libp2p")
    with harness.running(stage.folder / "observed", harness.make_options(2)) as cluster:
        command = ["node", path, cluster.layout.peer_address(cluster.options, 0)]
        with background("observer", command, cwd=stage.folder, env=os.environ | {"PATH": _with_node_22()}) as process:
            harness.wait_for("both subscriptions", lambda: process.stderr.read_text().count("listening to") == 2)
            sent = cluster.send("--from", "0", "--to", _RECEIVER, "--value", "1", "--to-shard", "1")
            assert sent.returncode == 0, sent.stderr
            printed = next(event for event in process.events() if event["destination"] == "1")
    assert (printed["to"], printed["amount"]) == (_RECEIVER, str(COIN))


def scenario(stage: Stage, path: str) -> None:
    """Run a user's copy of a scenario, which is one more file among the packs. Its bookkeeping must balance."""
    name = f"copied_{Path(path).stem}"
    copy = shutil.copy(stage.folder / path, (stage.folder / path).with_stem(name))
    network = Network(2)
    with patch.object(packs, "__path__", [*packs.__path__, str(Path(copy).parent)]):
        outcome = perform(lambda: network, PlayOptions(name, PAYER), lambda sentence: None)
    assert outcome.adds_up, outcome.lines()
    assert any(account.earned for account in outcome.accounts["coins"].values())


def swap(stage: Stage, path: str) -> None:
    assert stage.run(sys.executable, path, "--rpc", stage.url).endswith("\ndone\n")


def policies(stage: Stage, path: str) -> None:
    stage.shardnet("economy", "simulate", "--policy", path, "--years", "1", "--csv", "policies.csv", "--chart", "policies.svg")
    rows = (stage.folder / "policies.csv").read_text().splitlines()[1:]
    assert {row.partition(",")[0] for row in rows} == tomllib.loads(stage.files[path].decode()).keys()


def orders(stage: Stage, path: str) -> None:
    """Place one order that is taken and one that is refused. Their callbacks must say so."""
    with connect(stage.url, stage.folder) as network:
        contract, refuser = (network.create(stage.folder / path, shard=shard) for shard in (0, 1))
        for shop, state in ((_IDENTITY, 2), (refuser.address, 4)):
            messages = network.wait_for_messages(contract.write.order(1, shop, 100_000, b"item", value=COIN))
            assert contract.read.states(messages[0].id) == state


def asker(stage: Stage, path: str) -> None:
    require_installed("solc", PACKAGES / "solc")
    compiled = compile_sources({path: stage.files[path].decode()}, "evm.bytecode.object")["contracts"][path]["Asker"]
    artifact = stage.folder / "Asker.json"
    artifact.write_text(json.dumps({"abi": compiled["abi"], "bytecode": "0x" + compiled["evm"]["bytecode"]["object"]}))
    with connect(stage.url, stage.folder) as network:
        contract = network.create(artifact, shard=0)
        messages = network.wait_for_messages(contract.write.ask(1, _IDENTITY, (42).to_bytes(32), value=COIN))
        assert contract.read.answers(messages[0].id) == 42


def moving_shop(stage: Stage, path: str) -> None:
    """Sell, restock from another shard, and move there with the results of both. On a node, the move would take minutes."""
    with connect(stage.url, stage.folder) as network:
        # The shop's address must be free on shard 1, so its keeper is an account that no other program uses.
        shop = network.create(stage.folder / path, shard=0, sender=network.accounts[9])
        shop.write.buy(7, value=COIN)
        network.wait_for_messages(shop.write.restock(1, _IDENTITY, b"item", value=COIN))
        stage.shardnet("placement", "apply", "--move", f"{shop.address}=1", "--from", "9", "--rpc", stage.url)
        moved = network.contract_at(stage.folder / path, shop.address).on[1].read
        assert (moved.sales(7), moved.answers(), moved.cameFrom()) == (COIN, 1, 1)
