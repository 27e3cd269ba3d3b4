"""The contracts of Probes.sol, and a way to see what a search over states has seen."""

import json
import subprocess
from contextlib import contextmanager
from functools import partial
from pathlib import Path
from unittest.mock import patch

from eth_abi import encode

from primitives.hashing import keccak256
from shardnet.testing import Step
from shardnet.testing.explore.tasks import Tasks
from tests.e2e.clients import PACKAGES, require_installed
from tests.e2e.harness import ROOT

KIT = ROOT / "shardnet" / "kit"
STATES = {"search": "states"}
"""With this option, a scenario that the model cannot run is an error."""


def compile_probes(folder):
    """Write the artifacts into `folder`/out, where `dev` finds their names."""
    require_installed("solc", PACKAGES / "solc")
    paths = [Path(__file__).with_name("Probes.sol"), *KIT.glob("contracts/I*box.sol")]
    request = {
        "language": "Solidity",
        "sources": {path.name: {"content": path.read_text()} for path in paths},
        "settings": {"outputSelection": {"Probes.sol": {"*": ["abi", "evm.bytecode.object", "evm.deployedBytecode"]}}},
    }
    output = json.loads(
        subprocess.check_output(["node", KIT / "solc.cjs", "--standard-json"], input=json.dumps(request), cwd=ROOT, text=True)
    )
    assert "contracts" in output, output
    for name, contract in output["contracts"]["Probes.sol"].items():
        codes = {key: code | {"object": "0x" + code["object"]} for key, code in contract["evm"].items()}
        path = folder / "out" / "Probes.sol" / f"{name}.json"
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(json.dumps({"contractName": name, "abi": contract["abi"], **codes}))


def call_data(function, *words):
    """Return the data of a call such as `note(uint256)`, whose arguments are single words."""
    return keccak256(function.encode())[:4] + encode(["uint256"] * len(words), list(map(int, words)))


def users(**actions):
    """Return the users for `explore`, given each one's functions."""
    return {user: [Step(f"acts {at + 1}", action) for at, action in enumerate(own)] for user, own in actions.items()}


@contextmanager
def watching_tasks():
    """Yield a function that tells a running step or check whether it is in the model, as opposed to on the real chains."""
    with patch.object(Tasks, "answer", autospec=True, side_effect=Tasks.answer) as answer:

        def is_in_model():
            _, _, task = answer.call_args.args
            return not task.keeps_error

        yield is_in_model


def seen_by(explore, observe, **options):
    """Return all results of `observe` as an invariant, and the exploration. For a search over states, its real orders do not count."""
    real = set()
    modelled = set()
    with watching_tasks() as is_in_model:
        exploration = explore(lambda: (modelled if is_in_model() else real).add(observe()), **options)
    assert exploration.is_complete
    return real if exploration.states is None else modelled, exploration


class Probes:
    """A funded `Probe` on two shards. Messages go from `here` to `there`."""

    def __init__(self, network):
        self.network = network
        self.here, self.there = network.deploy_everywhere("Probe").on
        self.far = network.shards[1]
        for probe in (self.here, self.there):
            probe.shard.send(probe, value=10**20)
        # The first message of a channel costs more gas.
        network.wait_for_messages(self.asks("isOpen()")())
        self.height = self.far_height()
        self.opens, self.closes = (partial(self.there.write.set, value) for value in (True, False))
        self.waits = partial(self.far.rpc, "evm_increaseTime", 7200)
        self.mines = partial(self.far.rpc, "evm_mine")

    def far_height(self):
        return int(self.far.rpc("eth_blockNumber"), 16)

    def asks(self, function, *words):
        return partial(self.here.write.ask, call_data(function, *words))

    def if_open(self, action):
        """Return a step that acts only in some orders."""
        return lambda: self.there.read.isOpen() and action()

    def explore(self, scenario, invariant=lambda: True, **options):
        return self.network.explore(scenario, invariant, **STATES | options)

    def seen(self, scenario, observe, **options):
        return seen_by(partial(self.explore, scenario), observe, **options)[0]
