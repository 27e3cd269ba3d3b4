"""Spells options and advice in the language of the test, so that each sentence of a report is written once."""

from __future__ import annotations

import json
import re
from dataclasses import dataclass

from shardnet.client.api.explore import Mistake

_MISTAKES: dict[Mistake, str] = {
    "generator": "returns a generator, whose code never runs: use a plain function with a loop",
    "function": "returns a function, which never runs: call that function",
    "false_entry": "returns a list with a false entry, which counts as a pass: assert each condition",
    "zero": "returns 0, which counts as a pass: assert the condition, or return a boolean",
    "no_asserts": "runs without its assert statements: start Python without -O and PYTHONOPTIMIZE",
}


@dataclass(frozen=True, slots=True)
class Spelling:
    """The conventions of one kit."""

    is_camel_case: bool
    assignment: str
    awaiting: str
    """The fix for a closure that nothing awaits."""
    sending: str
    """The fix for a step that sends no transaction."""
    relayer_gas: str
    """The call that places a mailbox with the gas of Hyperlane's relayer."""
    staying: str
    """How to keep the chains alive for the explorer."""

    def name(self, name: str) -> str:
        """Return the name of an option, given the name that it has in Python."""
        return re.sub(r"_(\w)", lambda found: found[1].upper(), name) if self.is_camel_case else name

    def option(self, name: str, value: object) -> str:
        """Return an option with its value, as the test would pass it."""
        is_json = self.is_camel_case or name == "search"
        written = json.dumps(value, ensure_ascii=False) if is_json else repr(value)
        return f"{self.name(name)}{self.assignment}{written}"

    def mistake(self, mistake: Mistake) -> str:
        """Return the rest of a sentence about a step or check."""
        return _MISTAKES.get(mistake) or f"is asynchronous, and nothing awaits it: {self.awaiting}"

    def error(self, text: str) -> str:
        """Return the message of an error. In JavaScript, it is a whole sentence."""
        if not self.is_camel_case or "\n" in text:
            return text
        return re.sub(r"^(the|a) ", lambda found: found[0].capitalize(), text) + "."


SPELLINGS = {
    "python": Spelling(
        is_camel_case=False,
        assignment="=",
        awaiting="use a plain function, which may call asyncio.run",
        sending="check that the step calls its function",
        relayer_gas='adapter("hyperlane", relayer_gas=True)',
        staying="pytest undoes a test's changes when it ends: run it with --pdb to pause before that.",
    ),
    "javascript": Spelling(
        is_camel_case=True,
        assignment=": ",
        awaiting="await each request, and use Promise.all for a list",
        sending="check that the step returns or awaits it",
        relayer_gas='adapter("hyperlane", { relayerGas: true })',
        staying="To outlast the test, start shardnet dev, and use connect().",
    ),
}
