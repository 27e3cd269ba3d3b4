"""The users and the invariant of each application. Every user joins, and then takes two more steps."""

import json
import subprocess
from collections.abc import Callable
from dataclasses import dataclass
from functools import partial
from pathlib import Path

from shardnet.testing import Step
from tests.shardnet.planted.failures import FAILURE_BUGS

ROOT = Path(__file__).parents[3]
KIT = ROOT / "shardnet" / "kit"
USERS = ("alice", "bob", "carol")
ON_SHARD_1 = ("fill", "pause")


@dataclass(frozen=True)
class PlantedBug:
    has_jobs: bool
    steps: tuple[tuple[str, str], ...]
    """For each user, two functions with their arguments."""
    holds: Callable
    """Gets the readers of both shards, and the users' accounts."""
    replay: str
    """An order that fails."""


def _by_all(first, second):
    return ((first, second),) * len(USERS)


_JOINED = "alice,bob,carol,0>1,0>1,0>1,1>0,1>0,1>0"


def _with_reply(user, step):
    return f"{user},{user}>{step}.1,{user}>{step}.1.1"


_JOINED_BY_JOBS = ",".join(_with_reply(user, 1) for user in USERS)

BUGS = {
    "Grants": PlantedBug(
        has_jobs=False,
        steps=_by_all("claim", "claim"),
        holds=lambda here, there, accounts: all(there.payments(each) <= 1 for each in accounts),
        replay=f"{_JOINED},alice,alice",
    ),
    "Tickets": PlantedBug(
        has_jobs=False,
        steps=_by_all("buy", "buy"),
        holds=lambda here, there, accounts: there.sold() <= 5,
        replay=f"{_JOINED},alice,alice,bob,bob,carol,carol",
    ),
    "Market": PlantedBug(
        has_jobs=False,
        steps=(("offer", "cancel"), ("offer", "fill alice"), ("offer", "fill bob")),
        holds=lambda here, there, accounts: all(here.payouts(each) + there.payouts(each) <= 1 for each in accounts),
        replay=f"{_JOINED},alice,0>1,alice,bob,bob",
    ),
    "Bridge": PlantedBug(
        has_jobs=False,
        steps=(("transfer", "transfer"), ("transfer", "transfer"), ("pause on", "pause off")),
        holds=lambda here, there, accounts: here.moved() == there.moved(),
        replay=f"{_JOINED},alice,carol,0>1",
    ),
    "Fund": PlantedBug(
        has_jobs=True,
        steps=_by_all("deposit", "deposit"),
        holds=lambda here, there, accounts: here.total() == there.total(),
        replay=f"{_JOINED_BY_JOBS},alice,alice,bob,bob,carol,carol,carol>3.1",
    ),
    "Commands": PlantedBug(
        has_jobs=True,
        steps=_by_all("submit", "submit"),
        holds=lambda here, there, accounts: here.count() == there.count(),
        replay=f"{_JOINED_BY_JOBS},alice,alice,bob,bob,carol,alice>3.1,carol>2.1",
    ),
    "Vault": PlantedBug(
        has_jobs=True,
        steps=_by_all("deposit", "redeem"),
        holds=lambda here, there, accounts: all(here.owed(each) == 0 for each in accounts),
        replay=f"{_JOINED_BY_JOBS},{_with_reply('alice', 2)},{_with_reply('bob', 2)},alice,bob",
    ),
    "Lender": PlantedBug(
        has_jobs=True,
        steps=_by_all("borrow", "borrow"),
        holds=lambda here, there, accounts: there.lent() <= 4,
        replay=f"{_JOINED_BY_JOBS},alice,alice,bob,bob,carol",
    ),
}


def compile_into(folder):
    """Write an artifact for each application."""
    paths = [*Path(__file__).parent.glob("*.sol"), *KIT.glob("contracts/I*box.sol")]
    request = {
        "language": "Solidity",
        "sources": {path.name: {"content": path.read_text()} for path in paths},
        "settings": {"outputSelection": {"*": {"*": ["abi", "evm.bytecode.object"]}}},
    }
    command = ["node", KIT / "solc.cjs", "--standard-json"]
    output = json.loads(subprocess.check_output(command, input=json.dumps(request), cwd=ROOT, text=True))
    assert "contracts" in output, output
    files = dict.fromkeys(BUGS, "Applications.sol") | dict.fromkeys(FAILURE_BUGS, "Failures.sol")
    for name, file in (files | {f"Mended{name}": "Mended.sol" for name in BUGS}).items():
        contract = output["contracts"][file][name]
        artifact = {"contractName": name, "abi": contract["abi"], "bytecode": "0x" + contract["evm"]["bytecode"]["object"]}
        (folder / f"{name}.json").write_text(json.dumps(artifact))


def deploy(network, folder, name, *, is_mended=False):
    """Deploy an application, and return the users and the invariant for `explore`."""
    bug = BUGS[name]
    application = network.deploy_everywhere(folder / f"{'Mended' * is_mended}{name}.json")
    mailbox = network.adapter("hyperlane") if bug.has_jobs else "0x" + "00" * 20
    for contract in application.on:
        contract.write.setUp(mailbox, value=10**18)
    accounts = dict(zip(USERS, network.accounts[1:], strict=False))
    values = {**accounts, "on": True, "off": False}

    def step(user, text):
        function, *words = text.split()
        shard = int(function in ON_SHARD_1)
        write = getattr(application.on[shard].write, function)
        return Step(text, partial(write, *(values[word] for word in words), sender=accounts[user]), shard)

    users = {user: [step(user, text) for text in ("join", *own)] for user, own in zip(USERS, bug.steps, strict=True)}
    return users, partial(bug.holds, application.on[0].read, application.on[1].read, accounts.values())
