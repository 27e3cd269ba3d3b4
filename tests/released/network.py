"""Everything that is recorded from a running network, keyed by file name."""

from __future__ import annotations

import json
from collections import defaultdict
from pathlib import Path
from typing import Any

from tests.released import held, outputs, routes
from tests.released.devnet import Network, Refused, running
from tests.released.listening import listening
from tests.released.questions import REFUSED, questions, refused_transactions
from tests.released.shapes import shape_of
from tests.released.story import Story

WITH_WORDS = frozenset({-32000, 3})
"""Codes that many errors share. Clients distinguish them by geth's message prefix, or by the reason in `data`."""


def describe(folder: Path) -> dict[str, Any]:
    """Start a network, run the story on it, and query it."""
    with running(folder / "network") as network:
        methods = {"of a shard": _methods(network, "/shard/0"), "of the beacon chain": sorted(_methods(network, "/beacon"))}
        story = Story(network)
        with listening(network) as listener:
            story.run()
            notifications = {name: shape_of(examples) for name, examples in listener.collect().items()}
        genesis = json.loads((network.folder / "genesis.json").read_text())
        proof = network.call("/", "shard_getReceiptProof", story.hashes["transfer"])
        return {
            "methods": methods,
            "notifications": notifications,
            "errors": _errors(story),
            "answers": _answers(story),
            "routes": routes.describe(network),
            "held": held.describe(story),
            "outputs": outputs.describe(network, proof),
            "proof": {"genesis": genesis, "answer": proof},
        }


def _methods(network: Network, path: str) -> dict[str, Any]:
    """Return the arguments of each method of an endpoint, by position."""
    found = {}
    for method in network.call(path, "rpc.discover")["methods"]:
        taken = {f"argument {place}": {"name": one["name"], **one["schema"]} for place, one in enumerate(method["params"], 1)}
        required = [f"argument {place}" for place, one in enumerate(method["params"], 1) if one["required"]]
        found[method["name"]] = taken | ({"required": required} if required else {})
    return found


def _answers(story: Story) -> dict[str, dict[str, str]]:
    """Return the result fields of each query. A rejected query raises `Refused`."""
    examples: dict[str, list[Any]] = defaultdict(list)
    for question in questions(story):
        examples[question.name].append(story.network.call(question.path, question.method, *question.params))
    return {name: shape_of(given, name) for name, given in examples.items()}


def _errors(story: Story) -> dict[str, Any]:
    """Return each refusal's code, and the words by which clients distinguish refusals with the same code. A success yields nothing."""
    found: dict[str, Any] = {}
    for name, method, params in (*REFUSED, *refused_transactions(story)):
        found[name] = {}
        try:
            story.network.call("/shard/0", method, *params)
        except Refused as refused:
            code, message, data = refused.error["code"], refused.error["message"], refused.error.get("data", "")
            has_reason = bool(data) and not data.startswith("0x")
            found[name] = {"code": code} | ({"data": data if has_reason else "bytes"} if data else {})
            if code in WITH_WORDS and not has_reason:
                found[name]["begins"] = message.partition(":")[0]
    return found
