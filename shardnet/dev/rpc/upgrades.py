"""Serves `shardnet upgrade` in `dev`. Its only validator adopts a version within the request, and no key is needed."""

from __future__ import annotations

from node.backend.versions import refusal_of
from node.rpc.context import Method
from node.rpc.operator import upgrade_methods
from shardnet.dev.controls import DevControls
from shardnet.dev.network import DevNetwork


def dev_upgrade_methods(network: DevNetwork) -> dict[str, Method]:
    """Return the operator's methods for upgrades. No acceptance is ever pending, so a withdrawal does nothing."""
    controls = network.backend.controls
    assert isinstance(controls, DevControls)

    def refusal(version: int | None) -> str:
        return "" if version is None else refusal_of(network.core.beacon, version)

    async def accept(version: int | None) -> None:
        if version is not None:
            await controls.upgrade(version)

    return upgrade_methods(lambda method, arguments: None, refusal, accept, is_control=True)
