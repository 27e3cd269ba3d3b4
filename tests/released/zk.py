"""The JSON output and exit codes of `shardnet zk`."""

from __future__ import annotations

from pathlib import Path
from typing import Any

from tests.released.devnet import Told, running
from tests.released.outputs import describe_one
from tests.released.services import serving


def describe(folder: Path) -> dict[str, Any]:
    """Start a network with a zk rollup, and run its users' commands. Return the description of each output."""
    with running(folder / "zk") as network, serving(network.folder, "zk", "start", "--slots", "1", "--from", "1") as started:

        def run(name: str, *arguments: str) -> Told:
            return network.command("zk", name, started["contract"], *arguments)

        outputs = {"start": Told(0, [started])}
        outputs["deposit"] = run("deposit", "--from", "3", "--amount", "5")
        run("deposit", "--from", "4", "--amount", "1")
        outputs["send"] = run("send", "--from", "3", "--to", "4", "--amount", "1")
        outputs["withdraw"] = run("withdraw", "--from", "4", "--amount", "1")
        outputs["status"] = run("status", "--of", "3")
        outputs["exit from a working rollup"] = run("exit", "--from", "3")
        outputs["withdraw --force"] = run("withdraw", "--from", "3", "--force")
    return {name: describe_one(output) for name, output in outputs.items()}
