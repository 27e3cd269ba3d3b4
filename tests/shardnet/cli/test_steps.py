"""A command's output about a transaction's steps."""

from shardnet.cli.steps import print_steps
from shardnet.client.tracker import ADVICE, Step
from tests.shardnet.cli.test_commands import Captured

HASH = "0x" + "aa" * 32


def test_warnings_go_to_stderr_in_json_mode(capsys: Captured) -> None:
    steps = [Step("sent", "sent", {"hash": HASH}), Step(ADVICE, "warning: look")]
    assert print_steps(steps, True) == steps[:1]
    out, err = capsys.readouterr()
    assert (out.count("\n"), err) == (1, "warning: look\n")
