"""A node's acceptance of an upgrade: its two sources, its storage, and the operator's methods."""

from pathlib import Path

import pytest

from node.backend.acceptance import Acceptance, configured_version
from node.backend.versions import versions_of
from node.config import load_config
from node.driver.store import NodeStore
from node.rpc.errors import RpcError
from node.rpc.operator import OperatorMethods, upgrade_methods
from primitives.errors import InvalidConfig
from primitives.parameters import Parameters
from primitives.rules import DRAFT, NEWEST
from shard.database.memory import MemoryDatabase
from tests.node.rpc.test_operator import proven
from tests.node.support import make_core, make_genesis

OSAKA, AMSTERDAM = 11, 12
"""The versions to which the network of `make_genesis`, with rules 1 on Prague, can move."""


class Started:
    """A node that has just started on `database`."""

    def __init__(self, database, configured=None):
        self.core = make_core(hosted=(0, 1))
        store = NodeStore(database, self.core.context.genesis.root, "the store")
        self.acceptance = Acceptance(self.core, store, configured, self._tell)
        self.acceptance.load()
        self._operator = OperatorMethods("secret", self.core, None, 1)
        self._methods = upgrade_methods(self._operator.authorize, self.acceptance.refusal, self.acceptance.set)

    async def _tell(self, event):
        self.core.beacon.upgrades.accept(event.version)

    async def call(self, version, method="operator_acceptUpgrade", secret="secret"):
        arguments = proven(self._operator, method, None if version is None else hex(version), secret=secret)
        return await self._methods[method].handler(None, arguments)

    @property
    def accepted(self):
        return (accepted := versions_of(self.core.beacon).accepted) and accepted.number


async def test_acceptance_and_withdrawal_survive_a_restart():
    database = MemoryDatabase()
    node = Started(database)
    await node.call(AMSTERDAM, "operator_checkUpgrade")
    assert (node.accepted, Started(database).accepted) == (None, None)
    await node.call(AMSTERDAM)
    assert (node.accepted, Started(database).accepted) == (AMSTERDAM, AMSTERDAM)
    await node.call(None)
    assert (node.accepted, Started(database).accepted) == (None, None)


@pytest.mark.parametrize("method", ["operator_checkUpgrade", "operator_acceptUpgrade"])
@pytest.mark.parametrize(
    ("version", "secret", "words"),
    [(OSAKA, "guess", "wrong node key"), (99, "secret", "does not know"), (32, "secret", "rules 1"), (1, "secret", "genesis")],
)
async def test_refused_acceptance_changes_nothing(method, version, secret, words):
    database = MemoryDatabase()
    node = Started(database)
    with pytest.raises(RpcError, match=words):
        await node.call(version, method, secret)
    assert (node.accepted, Started(database).accepted) == (None, None)


async def test_method_can_exceed_the_setting_but_not_undo_it():
    database = MemoryDatabase()
    assert Started(database, OSAKA).accepted == OSAKA
    for version in (None, OSAKA):
        with pytest.raises(RpcError, match="upgrade_to"):
            await Started(database, AMSTERDAM).call(version)
    await Started(database, OSAKA).call(AMSTERDAM)
    assert Started(database, OSAKA).accepted == AMSTERDAM


async def test_acceptance_ends_when_the_network_reaches_it():
    node = Started(MemoryDatabase(), OSAKA)
    node.core.beacon.upgrades.active = OSAKA
    assert node.accepted is None
    assert [each.number for each in versions_of(node.core.beacon).available] == [AMSTERDAM]
    assert await node.call(OSAKA)
    assert await node.call(None)


async def test_late_acceptance_of_the_active_version_keeps_that_of_a_later_one():
    database = MemoryDatabase()
    node = Started(database)
    await node.call(AMSTERDAM)
    node.core.beacon.upgrades.active = OSAKA
    await node.call(OSAKA)
    assert (node.accepted, Started(database).accepted) == (AMSTERDAM, AMSTERDAM)


def test_setting_must_name_a_version_that_the_network_can_reach_or_has_passed():
    paths = {"genesis": Path("g"), "data_dir": Path("d"), "node_key": Path("k")}
    assert load_config(None, {"SHARDNET_UPGRADE_TO": " Rules 3,Osaka"}, paths).upgrade_to == "rules 3, osaka"
    assert load_config(None, {"SHARDNET_UPGRADE_TO": ""}, paths).upgrade_to is None
    for text in ("osaka", "rules 9, osaka", "rules 3, paris"):
        with pytest.raises(InvalidConfig, match="upgrade_to"):
            load_config(None, {"SHARDNET_UPGRADE_TO": text}, paths)
    with pytest.raises(InvalidConfig, match="rules 1 cannot"):
        configured_version("rules 3, osaka", make_genesis())
    newest = make_genesis().model_copy(update={"parameters": Parameters(rules_version=NEWEST, rules_draft=DRAFT, osaka_time=0)})
    assert configured_version("rules 3, prague", newest) == 30
