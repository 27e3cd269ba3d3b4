"""One case for each command that sends. A case prepares the network, and returns the command's arguments."""

import json
import re
import shutil
from collections.abc import Callable
from pathlib import Path
from typing import NamedTuple

from primitives.dev_accounts import TEST_ACCOUNTS
from shard.contracts.artefacts import artefact
from shardnet.apps.bridge.side import LOCKBOX
from shardnet.apps.zk.contract import ZkContract
from shardnet.apps.zk.proving.key_file import key_path
from shardnet.apps.zk.wallet import Wallet
from shardnet.testing import connect
from tests.shardnet.adapters.support import send as send_through_adapter
from tests.shardnet.apps.placement.test_dependencies import OWNED, deploy
from tests.shardnet.apps.zk.keys import shared_key
from tests.shardnet.cli.staking.test_stake import delegate, pass_epochs
from tests.shardnet.dev.support import running
from tests.shardnet.kit.test_project import run as run_in_project
from tests.shardnet.tokens.project import create_project
from tests.shardnet.tokens.world import FEE

RECEIVER = "0x" + "77" * 20


class Case(NamedTuple):
    prepare: Callable
    transactions: int = 1
    """Number of transactions that the command sends."""
    preparations: int = 0
    """Number of those that come before the payment."""
    is_resumable: bool = False


def fixed(words):
    return lambda world: words


def token(world, options=""):
    return world.prepare(f"token deploy --from 0 {options}")["address"]


def lost_tokens(world):
    """Send a token of the kit to a shard that lacks it."""
    Path("project").mkdir()
    folder = create_project(Path("project").absolute(), "Tokens.sol")
    run_in_project(folder, "forge", "build", FOUNDRY_OPTIMIZER="true")
    with connect(world.dev.url, folder) as network:
        lost = network.deploy("Open", shard=0)
        lost.write.mint(network.accounts[0], 5)
        lost.write.sendTo(1, network.accounts[0], 5, value=FEE)
    return f"{lost.address} --from 0 --to-shard 1"


def artifact(world):
    Path("Empty.json").write_text(json.dumps({"abi": [], "bytecode": "0x60015ff3"}))
    return "Empty.json"


def held_job(world):
    world.prepare("adapter hyperlane")
    world.dev("anvil_setCode", RECEIVER, "0x00", shard=1)
    with connect(world.dev.url) as network:
        network.hold_jobs()
        send_through_adapter(network.adapter("hyperlane"), 0, 1, RECEIVER, b"job")
    return "--retry"


def delegated(world):
    world.prepare("stake delegate --from 0 --validator 0 --value 100")
    return "--from 0 --validator 0"


def unsettled(world):
    delegate(world.dev, 0, 100)
    return "--from 0 --validator 0"


def validator(world):
    return f"--validator {world.prepare('stake deposit --from 0 --value 2000 --keys keys.json')['validator']}"


def signer(world):
    words = f"{validator(world)} --keys keys.json"
    pass_epochs(world.dev, 2)
    return words


def proposal(world):
    words = signer(world)
    return f"{words} --proposal {world.prepare(f'gov propose {words} --parameter burn_bp --value 8000')['proposal']}"


def payee(world):
    return re.search(r"payments at (\S+)", world.serve("pay serve --from 3 --port 0", "payments at"))[1]


def channel(world):
    return world.prepare(f"pay open {payee(world)} --from 0 --deposit 10")["channel"]


def bridge(world):
    """Open a bridge to a second network, and return that network."""
    away = world.proxy.enter_context(running("--chain-id-base", "900"))
    world.proxy.callback(world.stage.kill)
    world.serve(f"bridge up --to {away.url} --from 1", "the bridge is open")
    return away


def bridged_token(world):
    bridge(world)
    return f"--token {token(world)} --amount 2 --to 0"


def failed_message(world):
    """Make the call of a message back to this network fail, and then remove the cause."""
    away = bridge(world)
    world.prepare("bridge send --amount 2 --to 0")
    logs = world.dev("eth_getLogs", {"fromBlock": "0x0", "topics": ["0x" + artefact(LOCKBOX).topics["Sent"].hex()]})
    lockbox = logs[0]["address"]
    code = world.dev("eth_getCode", lockbox, "latest")
    world.stage.kill()
    assert world.run("bridge send --back --amount 1 --to 0 --timeout 1")[0] == 1  # expires: no relayer runs
    world.dev("anvil_setCode", lockbox, "0x5f5ffd")
    world.serve(f"bridge up --to {away.url} --from 1", "bridge retry 1")
    world.dev("anvil_setCode", lockbox, code)
    return "1 --back"


def service(world, words):
    output = world.serve(f"{words} --from 1 --port 0 --json", '{"url"')
    return next(json.loads(line) for line in output.splitlines() if line.startswith('{"url"'))


def rollup(world):
    return service(world, "rollup start --window 1 --window-blocks 1")


def funded_rollup(world):
    started = rollup(world)
    world.prepare(f"rollup deposit {started['contract']} --from 3 --amount 5")
    return f"{started['contract']} --from 3 --amount 2 --sequencer {world.proxy.before(started['url'])}"


def zk(world):
    key = key_path(Path(".shardnet/rollups"), 1)
    key.parent.mkdir(parents=True)
    shutil.copy(key_path(shared_key(1), 1), key)
    return f"{service(world, 'zk start --slots 1')['contract']} --from 3"


def funded_zk(world):
    words = zk(world)
    world.prepare(f"zk deposit {words} --amount 5")
    return words


def abandoned_zk(world):
    words = funded_zk(world)
    world.stage.kill()
    steps = Wallet(ZkContract(world.dev.client, 0, words.split()[0]), TEST_ACCOUNTS[3].key).force()
    next(step for step in steps if step.name == "included")
    world.stage.jump(30 * 86_400)
    world.stage.mine(1000)
    return words


CASES = {
    "send": Case(fixed(f"--from 0 --to {RECEIVER} --value 7 --to-shard 1 --wait finalized")),
    "faucet": Case(fixed(RECEIVER)),
    "deploy": Case(artifact, 2, is_resumable=True),
    "adapter": Case(fixed("erc7786"), 4, is_resumable=True),
    "jobs": Case(held_job, is_resumable=True),
    "token deploy": Case(fixed("--from 0"), 2, 1),
    "token send": Case(lambda world: f"{token(world)} --from 0 --to 1 --amount 2 --to-shard 1"),
    "token mint": Case(lambda world: f"{token(world, '--nft')} --from 0 --to 1"),
    "token reclaim": Case(lost_tokens, is_resumable=True),
    "stake delegate": Case(fixed("--from 0 --validator 0 --value 100"), 2),
    "stake undelegate": Case(delegated, 2),
    "stake settle": Case(unsettled, is_resumable=True),
    "stake deposit": Case(fixed("--from 0 --value 2000 --keys keys.json")),
    "stake top-up": Case(lambda world: f"{validator(world)} --from 0 --value 100"),
    "stake reduce": Case(lambda world: f"{signer(world)} --value 100"),
    "stake commission": Case(lambda world: f"{signer(world)} --percent 1"),
    "stake leave": Case(signer),
    "gov propose": Case(lambda world: f"{signer(world)} --parameter burn_bp --value 8000"),
    "gov vote": Case(proposal),
    "placement apply": Case(lambda world: f"--move {deploy(world.dev, OWNED)}=1 --from 0 --epochs 0", 4, 1),
    "pay open": Case(lambda world: f"{payee(world)} --from 0 --deposit 10", 2, 1),
    "pay close": Case(lambda world: f"{channel(world)} --from 0", is_resumable=True),
    "bridge send": Case(bridged_token, 2, 1),
    "bridge retry": Case(failed_message, is_resumable=True),
    "rollup deposit": Case(lambda world: f"{rollup(world)['contract']} --from 3 --amount 5"),
    "rollup withdraw": Case(funded_rollup),
    "zk deposit": Case(lambda world: f"{zk(world)} --amount 5"),
    "zk withdraw": Case(lambda world: f"{funded_zk(world)} --force"),
    "zk exit": Case(abandoned_zk, 3, is_resumable=True),
}
