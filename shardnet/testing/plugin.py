"""The pytest plugin: the `shardnet` fixture and its settings. Imports are lazy, because every pytest run loads it."""

from __future__ import annotations

import os
import re
from collections.abc import Generator, Iterator
from typing import TYPE_CHECKING, Any

import pytest

from shardnet.testing.isolation import Isolation

if TYPE_CHECKING:
    from shardnet.testing.network import Network

_VARIABLE = re.compile(r"(?:^|[/=@])\$\{?([A-Z_][A-Z0-9_]*)\b")
_ISOLATION = pytest.StashKey[Isolation]()


def pytest_addoption(parser: pytest.Parser) -> None:
    """Add the settings `shardnet_args` and `shardnet_fork`."""
    parser.addini("shardnet_args", "Options of shardnet dev for the fixture shardnet, such as --shards 3.", type="args")
    parser.addini("shardnet_fork", "Chains that the fixture shardnet forks, each as [SHARD=]URL[@BLOCK]. $NAME is expanded.", type="args")


def pytest_configure(config: pytest.Config) -> None:
    """Register the pytest hooks that snapshot the network. They do nothing until a test uses the `shardnet` fixture."""
    config.stash[_ISOLATION] = Isolation("shardnet")
    config.pluginmanager.register(config.stash[_ISOLATION], "shardnet-isolation")


@pytest.hookimpl(hookwrapper=True)
def pytest_runtest_makereport() -> Generator[None, Any, None]:
    """Attach the cautions of `explore` to the test's report, which also carries them out of a worker of pytest-xdist."""
    from shardnet.testing.explore.cautions import unreported

    outcome = yield
    if unreported and outcome.excinfo is None:
        outcome.get_result().shardnet_cautions = list(unreported)
        unreported.clear()


def pytest_terminal_summary(terminalreporter: Any) -> None:
    """Show the searches that passed but left something untested. They are no warnings, so `-W error` does not fail them."""
    reports = [report for group in terminalreporter.stats.values() for report in group if hasattr(report, "shardnet_cautions")]
    if reports:
        terminalreporter.section("cautions of explore", yellow=True)
    for report in reports:
        terminalreporter.line(report.nodeid)
        for line in "\n".join(report.shardnet_cautions).splitlines():
            terminalreporter.line(f"  {line}")


@pytest.fixture(scope="session")
def shardnet(pytestconfig: pytest.Config) -> Iterator[Network]:
    """Provide a development network. Changes that a test or fixture makes to it are reverted when that test or fixture ends."""
    from shardnet.hidden_packages import naming_hidden_packages

    with naming_hidden_packages(lambda message: pytest.fail.Exception(message, pytrace=False)):
        from primitives.errors import UserError
        from shardnet.testing.network import start_network

    fork = [os.path.expandvars(each) for each in pytestconfig.getini("shardnet_fork")]
    if unset := next(filter(None, map(_VARIABLE.search, fork)), None):
        pytest.fail(f"shardnet_fork needs the environment variable {unset[1]}: set it, or remove the setting", pytrace=False)
    try:
        network = start_network(args=pytestconfig.getini("shardnet_args"), folder=pytestconfig.rootpath, fork=fork)
    except UserError as error:
        raise pytest.fail.Exception(str(error), pytrace=False) from None
    with network, pytestconfig.stash[_ISOLATION].watching(network):
        yield network
