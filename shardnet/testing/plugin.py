"""The pytest plugin: the fixture `shardnet` and its setting. pytest loads it in every run, so it imports the rest only on use."""

from __future__ import annotations

from collections.abc import Iterator
from typing import TYPE_CHECKING

import pytest

from shardnet.testing.isolation import Isolation

if TYPE_CHECKING:
    from shardnet.testing.network import Network

_ISOLATION = pytest.StashKey[Isolation]()


def pytest_addoption(parser: pytest.Parser) -> None:
    """Add the setting `shardnet_args`."""
    parser.addini("shardnet_args", "Options of shardnet dev for the fixture shardnet, such as --shards 3.", type="args")


def pytest_configure(config: pytest.Config) -> None:
    """Register the hooks that take snapshots. They do nothing until a test uses the fixture."""
    config.stash[_ISOLATION] = Isolation("shardnet")
    config.pluginmanager.register(config.stash[_ISOLATION], "shardnet-isolation")


@pytest.fixture(scope="session")
def shardnet(pytestconfig: pytest.Config) -> Iterator[Network]:
    """Provide a development network. It returns to a snapshot after each test, and after each fixture that uses it."""
    from primitives.errors import UserError
    from shardnet.testing.network import start_network

    try:
        network = start_network(args=pytestconfig.getini("shardnet_args"), folder=pytestconfig.rootpath)
    except UserError as error:
        raise pytest.fail.Exception(str(error), pytrace=False) from None
    with network, pytestconfig.stash[_ISOLATION].watching(network):
        yield network
