"""Reads the commands of the guides in docs/apps, for tests that run them on a network of their own."""

import re
import shlex

from tests.e2e.harness import ROOT


def commands_of(guide: str) -> list[list[str]]:
    """Return the words of each command in a guide's shell examples, without a leading `shardnet`."""
    blocks = re.findall(r"^```sh\n(.*?)^```", (ROOT / "docs/apps" / guide).read_text(), re.MULTILINE | re.DOTALL)
    return [shlex.split(line.removeprefix("shardnet ")) for line in "".join(blocks).splitlines()]


def replaced(words: list[str], placeholder: str, value: str) -> list[str]:
    """Return a command with `value` in place of `placeholder`, which it must contain."""
    assert placeholder in words, words
    return [value if word == placeholder else word for word in words]
