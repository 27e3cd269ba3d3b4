"""What a command says of a transaction that it no longer watches."""

from collections.abc import Iterator

import pytest

from shardnet.cli.steps import print_steps
from shardnet.client.hints import CommandTarget
from shardnet.client.sender import NotCompleted
from shardnet.client.tracker import ADVICE, Step
from tests.shardnet.cli.test_commands import Captured

HASH = "0x" + "aa" * 32


def stopped_after(*steps: Step) -> Iterator[Step]:
    yield from steps
    raise KeyboardInterrupt


def test_who_stops_it_hears_that_what_was_sent_goes_on(capsys: Captured) -> None:
    with pytest.raises(NotCompleted, match=f"stopped watching: {HASH} continues without this command"):
        print_steps(
            stopped_after(Step("sent", "sent", {"hash": HASH}), Step("included", "included", {"hash": "other"})), CommandTarget(), False
        )
    assert capsys.readouterr().out.count("\n") == 2


def test_advice_is_for_persons_only(capsys: Captured) -> None:
    steps = [Step("sent", "sent", {"hash": HASH}), Step(ADVICE, "warning: look")]
    assert print_steps(steps, CommandTarget(), True) == steps[:1]
    out, err = capsys.readouterr()
    assert (out.count("\n"), err) == (1, "warning: look\n")


def test_before_anything_is_sent_there_is_nothing_to_say_of_it() -> None:
    with pytest.raises(KeyboardInterrupt):
        print_steps(stopped_after(Step("waits", "waits")), CommandTarget(), True)
