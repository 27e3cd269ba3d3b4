"""`shardnet deploy` and the test API find the contracts of the library by their plain names, in any folder."""

import shutil

import pytest

from shard.contracts import library
from shard.contracts.artefacts import artefact
from shardnet.client.abis.lookup import NotDeployable, read_artifact
from tests.shardnet.cli.test_commands import run
from tests.shardnet.testing.artifacts import write_artifact


@pytest.mark.parametrize(("name", "file"), library.FILES.items())
def test_plain_name_and_file_name_give_the_library_contract(name, file, tmp_path):
    assert {read_artifact(each, tmp_path).creation_code for each in (name, file)} == {artefact(f"kit/{file}").bytecode}


def test_contract_of_the_project_wins(tmp_path):
    (tmp_path / "out").mkdir()
    own = write_artifact(tmp_path / "out", "split", "5f5f55")
    assert read_artifact("split", tmp_path).creation_code == read_artifact(own).creation_code != artefact("kit/split_v3").bytecode


@pytest.mark.parametrize("file", ["pool.json", "src/pool.sol", "contracts/pool.vy", "src/defi/pool.sol"])
def test_library_does_not_replace_a_contract_that_the_project_has_not_built(file, tmp_path):
    (tmp_path / file).parent.mkdir(parents=True, exist_ok=True)
    (tmp_path / file).touch()
    with pytest.raises(NotDeployable, match=r"has no contract pool .*: compile the project, or give the path of the artifact$"):
        read_artifact("pool", tmp_path)


@pytest.mark.parametrize(
    ("name", "advice"),
    [
        ("splitter", r"or choose from the contract library \(dao, deal, .*, vault\)"),
        ("split_v2", "write split for the library's current contract"),
        ("kit/split_v2", "write split for the library's current contract"),
        (library.FOLDER / "dao.json", "write dao for the library's current contract"),
        ("rollup", "let `shardnet rollup start` deploy"),
        ("zk_rollup", "let `shardnet zk start` deploy"),
        ("lockbox", "let `shardnet bridge up` deploy"),
        ("gateway_v1", "let `shardnet bridge up` deploy"),
    ],
)
def test_other_name_gets_advice(name, advice, tmp_path):
    with pytest.raises(NotDeployable, match=advice):
        read_artifact(name, tmp_path)


@pytest.mark.parametrize("name", library.UNPROTECTED)
def test_unprotected_contract_is_not_deployed_under_any_name(name, tmp_path, capsys):
    renamed = shutil.copy(library.FOLDER / f"{name}.json", tmp_path / "mine.json")
    assert run("deploy", renamed, "--data-dir", tmp_path) == 2
    assert f"the code of {name}.vy lets a stranger take coins: run `shardnet " in capsys.readouterr().err


@pytest.mark.network
def test_each_method_deploys_a_library_contract_by_its_plain_name(network):
    payee = network.accounts[1]
    arguments = [[payee], [1], 0, 735_700]
    everywhere = network.deploy_everywhere("split", arguments).on[1]
    for split in (everywhere, network.deploy("split", arguments, shard=0), network.create("split", arguments, shard=0)):
        assert split.read.payees(0) == payee


@pytest.mark.network
def test_abi_option_takes_a_plain_name(network, tmp_path, monkeypatch, capsys):
    monkeypatch.chdir(tmp_path)
    payee = network.accounts[1]
    split = network.deploy("split", [[payee], [1], 0, 735_700], shard=0)
    assert run("call", "--abi", "split", split.address, "payees", 0, "--rpc", network.url) == 0
    assert payee in capsys.readouterr().out
