"""`run_script` and `runScript` with the real forge, on a copy of project/."""

import os
import shutil
import signal
import subprocess
import sys
from itertools import product
from pathlib import Path

import pytest

from shard.contracts.artefacts import DEPLOYER
from shardnet.client.calls import address_of
from shardnet.client.rpc import Client
from shardnet.client.scripts.secrets import without_secrets
from shardnet.testing import Reverted, ScriptFailed, connect, start_network
from tests.e2e.clients import PACKAGES, require_installed
from tests.e2e.harness import ROOT
from tests.waiting import HANG_TIMEOUT_SECONDS

pytestmark = [pytest.mark.long, pytest.mark.e2e]

SCRIPT = "script/Deploy.s.sol:Deploy"
REAL_KEY = "0x" + "5e" * 32
SHARDNET = Path(sys.executable).with_name("shardnet")


@pytest.fixture(scope="module")
def project(tmp_path_factory):
    require_installed("forge", PACKAGES / ".bin" / "forge", PACKAGES / "solc", PACKAGES / "viem")
    folder = shutil.copytree(Path(__file__).parent / "project", tmp_path_factory.mktemp("scripts") / "my project")
    (folder / "node_modules").mkdir()
    (folder / "node_modules" / ".bin").symlink_to(PACKAGES / ".bin")
    (folder / "node_modules" / "shardnet-kit").symlink_to(ROOT / "shardnet" / "kit")
    (folder / "package.json").write_text('{"type": "module"}')
    # Forge requests the compiler's version in every run, and loading the compiler takes a second.
    solc = ROOT / "shardnet" / "kit" / "solc.cjs"
    (folder / "version").write_text(output_of(folder, solc, "--version"))
    (folder / "solc").write_text(f"""#!/bin/sh\n[ "$1" = --version ] && exec cat '{folder}/version'\nexec '{solc}' "$@"\n""")
    (folder / "solc").chmod(0o755)
    (folder / ".env").write_text(f"FOUNDRY_SOLC='{folder}/solc'\nDEPLOYER_KEY=7\nLABEL=file\nREAL_KEY={REAL_KEY}\n")
    return folder


@pytest.fixture(scope="module")
def shared_network(project):
    with start_network(args=["--quiet"], folder=project) as network:
        yield network


@pytest.fixture
def network(shared_network):
    snapshot = shared_network.snapshot()
    yield shared_network
    shared_network.revert(snapshot)


def run(network, signature="run()", *args, **options):
    return network.run_script(SCRIPT, args, **{"shard": 1, "chain_id": 1, "signature": signature, **options})


def heights(network):
    return [shard.rpc("eth_blockNumber") for shard in network.shards]


def test_a_script_sees_its_chain_id_and_leaves_no_record_of_that_chain(network, project, tmp_path):
    for parent, chain, kind in product(("broadcast", "build/cache"), ("1", "735701"), ("", "dry-run")):
        folder = project / parent / "Deploy.s.sol" / chain / kind
        folder.mkdir(parents=True, exist_ok=True)
        (folder / "run-latest.json").write_text("real")
    deployed = run(network, sender=network.accounts[3], env={"HOME": str(tmp_path)})
    assert deployed.names == ["Box"]
    assert deployed["Box"].read.creator() == network.accounts[3]
    assert [shard.balance(deployed["Box"]) for shard in network.shards] == [0, 5]
    assert [path.read_text() for path in project.rglob("run-*.json")] == ["real"] * 8
    assert not list(tmp_path.glob(".foundry/cache/rpc/*"))
    assert (project / "build/cache/solidity-files-cache.json").exists()
    with pytest.raises(KeyError, match="no Mock: choose one of Box"):
        deployed["Mock"]


@pytest.mark.release
@pytest.mark.parametrize(("chain_id", "name"), [(8453, "Box"), (42_161, "Box"), (31_337, "Mock")])
def test_chains_that_forge_treats_specially(network, chain_id, name):
    assert run(network, chain_id=chain_id).names == [name]


def test_libraries_salts_factories_and_equal_names(network):
    snapshot = network.snapshot()
    with pytest.raises(ScriptFailed, match=r"was not sent, because the constructor of Box would store .* pass allow_loss=True"):
        network.run_script("DeployMany", shard=0, chain_id=1)
    network.revert(snapshot)
    deployed = network.run_script("DeployMany", shard=0, chain_id=1, allow_loss=True)
    assert deployed.names == ["Doubling", "Linked", "Box", "Factory"]
    assert deployed["Linked"].read.twice(4) == 8
    assert deployed["src/other/Box.sol:Box"].read.isOther()
    creators = [box.read.creator().lower() for box in deployed.all("src/Box.sol:Box")]
    assert creators == [DEPLOYER.lower(), deployed["Factory"].address.lower()]
    with pytest.raises(KeyError, match="3 contracts named Box"):
        deployed["Box"]


def test_a_proxy_has_the_name_and_the_errors_of_its_implementation(network):
    deployed = run(network, "proxied()")
    assert deployed["Box"].address == deployed["Proxy"].address
    assert [deployed[name].read.label() for name in ("Box", "Box_Implementation")] == ["proxy", "implementation"]
    with pytest.raises(Reverted, match="Empty"):
        deployed["Box"].write.setLabel("")


def test_a_key_of_the_env_file_needs_no_coins_and_a_revert_undoes_the_run(network):
    deployer = address_of(f"0x{7:064x}")
    snapshot = network.snapshot()
    first = run(network, "withKey()")["Box"]
    assert (first.read.creator(), first.read.label()) == (deployer, "file")
    network.revert(snapshot)
    assert network.shards[1].balance(deployer) == 0
    second = run(network, "withKey()", env={"LABEL": True})["Box"]
    assert (second.address, second.read.label()) == (first.address, "true")


@pytest.mark.release
def test_a_script_may_send_nothing(network):
    deployed = run(network, "boxes(string[])", [])
    assert deployed.names == deployed.transactions == []
    assert "count: uint256 0" in deployed.output


def test_a_script_that_reverts_sends_nothing(network):
    box = run(network, "boxes(string[])", ['--a, "b"'])["Box"]
    assert box.read.label() == '--a, "b"'
    before = heights(network)
    with pytest.raises(ScriptFailed, match=r"(?s)nothing was sent.*Empty\(\)"):
        run(network, "relabel(address,string)", box, "")
    assert heights(network) == before


@pytest.mark.release
@pytest.mark.parametrize(
    ("signature", "problem"),
    [
        ("onlyOn()", r"fails on the shard \(WrongChain\(735701\)\)"),
        ("branching()", "creates other contracts"),
        ("delegating()", "attaches a delegation"),
        ("missing()", r"(?s)failed in forge.*not found"),
    ],
)
def test_failures_are_explained(network, signature, problem):
    with pytest.raises(ScriptFailed, match=problem):
        run(network, signature)


@pytest.mark.release
def test_a_script_may_fork_only_its_own_shard(network):
    other, own = (shard.url for shard in network.shards)
    before = heights(network)
    for urls in ([other], [own, other]):
        with pytest.raises(ScriptFailed, match="another RPC URL"):
            run(network, "forking(string[])", urls)
    assert heights(network) == before
    assert run(network, "forking(string[])", [own]).names == ["Box"]


@pytest.mark.release
def test_a_wrong_path_is_explained(network):
    with pytest.raises(ScriptFailed, match="path of an existing file"):
        network.run_script("scripts/Deploy.s.sol", shard=0, chain_id=1)


def test_a_failure_shows_no_key(network):
    with pytest.raises(ScriptFailed, match=r"(?s)give its sender the coins.*toString\(\*\*\*") as caught:
        run(network, "leaking()")
    assert str(int(REAL_KEY, 16)) not in str(caught.value)


def test_keys_phrases_and_credentials_are_hidden_but_not_amounts(tmp_path):
    phrase = "test " * 11 + "junk"
    text = f'f({REAL_KEY}, "{phrase}", "http://localhost/v2/{"k" * 32}", 7)'
    assert without_secrets(text, [REAL_KEY[2:].upper(), phrase, f"{7:064x}"], tmp_path) == 'f(0x***, "***", "http://localhost/v2/***", 7)'


def test_forge_gets_the_whole_url():
    client = Client("http://user:password@localhost/team/shard/0?key=1")
    assert client.secret_url(1) == "http://user:password@localhost/team/shard/1?key=1"


@pytest.mark.release
def test_terminating_the_command_ends_forge(network, tmp_path):
    forge = tmp_path / "forge"
    # Filling the pipe waits until the command reads from it.
    forge.write_text(f"#!/bin/sh\necho $$ > pid\nhead -c 1000000 /dev/zero\nkill $PPID\nexec sleep {HANG_TIMEOUT_SECONDS}\n")
    forge.chmod(0o755)
    options = ["--script", "--rpc", network.url, "--shard", "0", "--chain-id", "1"]
    output_of(tmp_path, SHARDNET, "deploy", SCRIPT, *options, PATH=f"{tmp_path}:{os.defpath}")
    with pytest.raises(ProcessLookupError):
        os.kill(int((tmp_path / "pid").read_text()), signal.SIGKILL)


def test_the_timeout_ends_forge(network):
    with pytest.raises(ScriptFailed, match="did not finish"):
        run(network, "endless()", timeout=2)  # expires: the script never ends


def test_mistakes_are_explained_without_forge(network, tmp_path):
    with connect(network.url, tmp_path) as elsewhere, pytest.raises(ScriptFailed, match="install Foundry"):
        run(elsewhere, env={"PATH": str(tmp_path)})
    with pytest.raises(ValueError, match="not a chain id"):
        run(network, chain_id=None)
    for seconds in (None, float("inf")):
        with pytest.raises(ValueError, match="positive number of seconds"):
            run(network, timeout=seconds)
    with pytest.raises(ValueError, match="in a name"):
        run(network, env={"A=B": ""})
    for signature in ("run()", "run"):
        with pytest.raises(TypeError, match="one type for each"):
            run(network, signature, 1)
    with pytest.raises(TypeError, match="KEY is NoneType"):
        run(network, env={"KEY": None})


def output_of(project, *command, **variables):
    done = subprocess.run(
        command, cwd=project, env=os.environ | variables, capture_output=True, text=True, timeout=HANG_TIMEOUT_SECONDS, check=False
    )
    return done.stdout + done.stderr


@pytest.mark.release
def test_viem(network, project):
    command = ["node", "--test", "--test-reporter=tap", "scripts.test.js"]
    output = output_of(project, *command, NETWORK_URL=network.url, SHARDNET_COMMAND=str(SHARDNET))
    assert "# pass 3\n" in output, output


@pytest.mark.release
def test_the_command(network, project):
    url = network.url.replace("//", "//user:password@")
    command = [SHARDNET, "deploy", SCRIPT, "--rpc", url, "--shard", "0", "--sig", "boxes(string[])", "[a,b]"]
    assert "add --script" in output_of(project, *command)
    assert "--script needs" in output_of(project, *command, "--script")
    assert output_of(project, *command, "--script", "--chain-id", "1").count("Box is at 0x") == 2
