"""Every option that names a shard, given one that the network lacks."""

import click
import pytest

from shardnet.cli.main import cli
from shardnet.cli.options import SHARD
from shardnet.cli.staking.gov import PARAMETERS
from tests.shardnet.cli.test_commands import run
from tests.shardnet.dev.support import running

CONTRACT = "0x" + "11" * 20
REQUIRED = {"key|index": "0", "address": "1", "contract": CONTRACT, "coins": "1", "integer range": "1", "file": "keys.json"}
"""A value for each type of required parameter. The required texts are URLs."""
EXTRA = {
    "send": "--to 1 --value 1",
    "call": f"--to {CONTRACT} sold()",
    "token send": "--amount 1",
    "gov propose": "--pay 1 --to 1 --keys validator.json",
    "stake delegate": "--validator 0 --value 100",
    "stake top-up": "--validator 0",
    "stake leave": "--from 0",
    "rollup start": "--port 0",
    "rollup withdraw": "--sequencer URL",
    "zk start": "--port 0",
    "zk withdraw": "--force",
}
USAGE_ERRORS = ("stake delegate", "stake deposit", "stake top-up", "stake leave")
"""The commands of stake, gov, rollup and zk that exit with 2, as in 0.3.0. Their other commands exit with 1."""


def shard_options(command=cli, words=()):
    """Yield the words, the command and the option for each option that takes one shard's number."""
    if isinstance(command, click.Group):
        for name in command.list_commands(None):
            yield from shard_options(command.get_command(None, name), (*words, name))
        return
    for option in command.params:
        if option.type is SHARD or option.name in ("shard", "to_shard") or option.type.name == "contract=shard":
            yield pytest.param(" ".join(words), command, option, id=" ".join((*words, option.opts[0])))


@pytest.fixture(scope="module")
def dev():
    with running() as found:
        yield found


@pytest.mark.parametrize(("name", "command", "option"), list(shard_options()))
def test_unknown_shard_is_named_before_anything_is_sent(name, command, option, dev, tmp_path, monkeypatch, capsys):
    monkeypatch.chdir(tmp_path)
    (tmp_path / "Empty.json").write_text('{"abi": [], "bytecode": "0x60015ff3"}')
    (tmp_path / "validator.json").write_text(f'[{{"index": 1, "secret_key": "{1:064x}"}}]')
    words = [option.opts[0], f"{CONTRACT}=5" if option.type.name == "contract=shard" else "5"]
    for other in command.params:
        if other.required and other is not option:
            value = "Empty.json" if other.name == "artifact" else REQUIRED.get(other.type.name, dev.url)
            words += [other.opts[0], value] if isinstance(other, click.Option) else [value]
    heights = dev.heights()
    code = run(*name.split(), *words, *EXTRA.get(name, "").replace("URL", dev.url).split(), "--rpc", dev.url)
    error = capsys.readouterr().err
    assert "there is no shard 5" in error
    assert " 0 to 1" in error
    assert (code in (1, 2), dev.heights()) == (True, heights)
    if name.split()[0] in ("stake", "gov", "rollup", "zk"):
        assert code == (2 if name in USAGE_ERRORS else 1)
    assert not (tmp_path / "keys.json").exists()


@pytest.mark.parametrize("command", ["stake leave", f"gov propose --parameter {PARAMETERS[0]} --value 1"])
def test_shard_is_ignored_by_a_request_that_names_none(command, dev, tmp_path, monkeypatch):
    monkeypatch.setattr(f"shardnet.cli.staking.{command.split()[0]}.print_steps", lambda *_: ())
    (keys := tmp_path / "validator.json").write_text(f'[{{"index": 1, "secret_key": "{1:064x}"}}]')
    assert run(*command.split(), "--validator", 1, "--keys", keys, "--shard", 5, "--rpc", dev.url) == 0
