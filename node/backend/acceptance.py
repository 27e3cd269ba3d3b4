"""The operator's acceptance of an upgrade, from the setting `upgrade_to` or from `shardnet upgrade` (docs/guide/upgrading.md)."""

from __future__ import annotations

import logging
from collections.abc import Awaitable, Callable

import trio

from node.backend.versions import refusal_of
from node.core.core import Core
from node.core.effects import AcceptVersion, Persist
from node.core.records import ACCEPTED_VERSION_KEY
from node.driver.store import NodeStore
from primitives.errors import InvalidConfig
from primitives.forks import GENESIS_VERSION, UPGRADES
from primitives.genesis import Genesis
from primitives.support.log_events import LogEvent
from primitives.upgrades import in_force, includes, parse_version, upgrade_error, version_name

_LOG = logging.getLogger("shardnet.node")


def configured_version(upgrade_to: str | None, genesis: Genesis) -> int | None:
    """Return the version that the setting names. Raise `InvalidConfig` if this network can never reach it and has not passed it."""
    if upgrade_to is None:
        return None
    version = parse_version(upgrade_to)
    is_passed = includes(in_force(genesis.parameters, GENESIS_VERSION, genesis.timestamp), UPGRADES[version])
    if not is_passed and (why := upgrade_error(genesis.parameters, GENESIS_VERSION, version, genesis.timestamp)):
        raise InvalidConfig("upgrade_to", why)
    return version


class Acceptance:
    """Gives the core the version that the operator has accepted.

    A running node keeps a new acceptance in its store, because its configuration may be read-only. If the setting names another version,
    and the network can still move to both, the higher one applies.
    """

    def __init__(self, core: Core, store: NodeStore, configured: int | None, tell: Callable[[AcceptVersion], Awaitable[None]]) -> None:
        """`configured` is the version of the setting. `tell` queues an event for the core."""
        self._core = core
        self._store = store
        self._configured = configured
        self._tell = tell
        self._lock = trio.Lock()

    def load(self, *, with_setting: bool = True) -> None:
        """Give the acceptance to a core that is about to start. A revert omits the setting, which would repeat the upgrade at once."""
        stored = self._store.read(ACCEPTED_VERSION_KEY)
        versions = [*(stored or b""), self._configured if with_setting else None]
        self._core.context.accepted_version = max(filter(None, map(self._if_pending, versions)), default=None)

    def _if_pending(self, version: int | None) -> int | None:
        return None if version is None or refusal_of(self._core.beacon, version) else version

    def refusal(self, version: int | None) -> str:
        """Return why the node cannot accept `version`, or "" if it can. None stands for withdrawing the acceptance."""
        if version == self._core.beacon.upgrades.active != GENESIS_VERSION:
            return ""  # The other nodes were enough, and a request to this one came late.
        if version is not None and (why := refusal_of(self._core.beacon, version)):
            return why
        if (configured := self._if_pending(self._configured)) is not None and configured > (version or 0):
            return f"the setting upgrade_to accepts {version_name(configured)}: remove it, and restart the node"
        return ""

    async def set(self, version: int | None) -> None:
        """Store an acceptance that `refusal` allows, and pass it to the core. None withdraws the acceptance."""
        async with self._lock:
            if version == self._core.beacon.upgrades.active:
                return  # A late request must not replace the acceptance of a later version.
            # A client that disconnects must not leave the store and the core different.
            with trio.CancelScope(shield=True):
                await self._store.write([Persist(ACCEPTED_VERSION_KEY, None if version is None else bytes([version]), durable=True)])
                await self._tell(AcceptVersion(version))
        if version is None:
            _LOG.info(LogEvent("upgrade_withdrawn"))
        else:
            _LOG.info(LogEvent("upgrade_accepted", version=version_name(version)))
