"""The option `--network-delay` of `up` and `genesis`."""

import json

import pytest

from shardnet.cluster.generation.files import write_network
from shardnet.cluster.given import fresh_options, merge_options
from shardnet.cluster.layout import Layout, Options, require_options
from tests.shardnet.cli.operate.test_fork_options import created
from tests.shardnet.cli.test_commands import run


@pytest.mark.parametrize(("option", "delay_ms"), [("", 250), ("--network-delay 0.1", 100), ("--network-delay 2", 2_000)])
def test_delay_reaches_the_genesis_file_and_survives_a_fresh_start(tmp_path, option, delay_ms):
    assert created(tmp_path, option).parameters.delta_ms == delay_ms
    assert fresh_options(Layout(tmp_path), {}).network_delay_ms == delay_ms


@pytest.mark.parametrize("command", [("genesis", "--out"), ("up", "--data-dir")])
@pytest.mark.parametrize("seconds", ["0", "-1", "0.099", "2.001", "250", "1e308", "nan", "inf", "1s"])
def test_invalid_delay_is_rejected_before_writing(tmp_path, capsys, command, seconds):
    assert run(*command, tmp_path, "--network-delay", seconds) == 2
    assert "--network-delay" in capsys.readouterr().err
    assert not Layout(tmp_path).genesis.exists()


@pytest.mark.parametrize(
    ("options", "said"),
    [
        ("--network-delay 0.25", "created with --network-delay 0.6, not 0.25"),
        ("--fresh --yes --network-delay 600", "must be 0.1 to 2 seconds, not 600"),
    ],
)
def test_refused_delay_leaves_an_existing_network_unchanged(tmp_path, capsys, options, said):
    genesis = created(tmp_path, "--network-delay 0.6")
    assert run("up", "--data-dir", tmp_path, *options.split()) == 2
    assert said in capsys.readouterr().err
    assert Layout(tmp_path).genesis.read_text() == genesis.to_json()


@pytest.mark.parametrize("is_copied", [False, True])
def test_older_or_copied_folder_resumes_with_any_delay_of_its_genesis(tmp_path, is_copied):
    layout = Layout(tmp_path)
    options = Options(nodes=1, network_delay_ms=5_000)
    write_network(tmp_path, options)
    if is_copied:
        layout.network.unlink()
    else:
        stored = json.loads(layout.network.read_text())
        del stored["network_delay_ms"]
        layout.network.write_text(json.dumps(stored))
    resumed = merge_options(require_options(layout), {})
    resumed.check_resumable()
    assert resumed == options.resolved()
