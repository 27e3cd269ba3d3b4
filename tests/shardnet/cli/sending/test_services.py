"""Ctrl-C is the normal way to stop a service, so it prints no error."""

import signal

import pytest

from shardnet.cli.main import anvil, main
from shardnet.cluster.generation.files import write_network
from shardnet.cluster.layout import Layout, Options
from tests.shardnet.cli.sending.cases import bridge, payee, rollup, zk
from tests.shardnet.cli.test_commands import run

SERVICES = {
    "pay serve": payee,
    "pay hub": lambda world: world.serve("pay hub --from 2 --port 0", "payments at"),
    "pay watch": lambda world: world.serve("pay watch --from 2 --port 0", "watching at"),
    "bridge up": bridge,
    "rollup start": rollup,
    "rollup watch": lambda world: world.serve(f"rollup watch {rollup(world)['contract']} --from 2", "watching rollup"),
    "zk start": zk,
}
"""For each service, a function that starts it as the stage's last process."""
IN_THE_GATE = ("pay serve", "rollup start")


@pytest.mark.parametrize(
    "name", [pytest.param(name, marks=pytest.mark.long if name in IN_THE_GATE else pytest.mark.release) for name in SERVICES]
)
def test_ctrl_c_stops_a_running_service_without_an_error(world, name):
    SERVICES[name](world)
    service = world.stage.processes[-1]
    service.process.send_signal(signal.SIGINT)
    assert service.wait() == 1
    assert "error:" not in service.output.lower()


@pytest.mark.parametrize(
    ("program", "words", "step", "is_service"),
    [
        (main, "dev --port 0", "shardnet.cli.develop.dev.parse_settings", True),
        (anvil, "--port 0", "shardnet.cli.develop.anvil.parse_settings", True),
        (main, "node --config node.toml", "node.config.load_config", True),
        (main, "up", "shardnet.cli.operate.up.prepare", True),
        (main, "up --detach", "shardnet.cli.operate.up.prepare", False),
    ],
)
def test_ctrl_c_during_startup_is_an_error_only_for_a_command_that_ends_by_itself(
    program, words, step, is_service, tmp_path, monkeypatch, capsys
):
    monkeypatch.chdir(tmp_path)
    (tmp_path / "node.toml").touch()
    monkeypatch.setattr(step, lambda *_, **__: signal.raise_signal(signal.SIGINT))
    with pytest.raises(SystemExit) as ended:
        program(words.split())
    assert ended.value.code == 1
    assert capsys.readouterr().err == ("" if is_service else "\nerror: interrupted before it finished\n")


def test_ctrl_c_stops_following_the_logs_without_an_error(tmp_path, monkeypatch, capsys):
    write_network(tmp_path, Options(nodes=1))
    Layout(tmp_path).log(0).write_text("started\n")
    monkeypatch.setattr("time.sleep", lambda _: signal.raise_signal(signal.SIGINT))
    assert run("logs", "--follow", "--json", "--data-dir", tmp_path) == 1
    assert capsys.readouterr() == ('{"node": 0, "line": "started"}\n{"error": "interrupted before it finished"}\n', "")
