"""The tokens and the development network of these tests."""

import shutil
from collections.abc import Iterator
from pathlib import Path

import pytest

from shardnet.testing import Network, start_network
from tests.e2e.explorer.browser import Page
from tests.e2e.explorer.wallet.form import forget_all
from tests.shardnet.kit.test_project import run
from tests.shardnet.tokens.project import create_project


@pytest.fixture(scope="package")
def project(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """A project with the compiled tokens of Tokens.sol."""
    folder = create_project(tmp_path_factory.mktemp("wallet"))
    shutil.copy(Path(__file__).with_name("Tokens.sol"), folder / "src")
    run(folder, "forge", "build")
    return folder


@pytest.fixture(scope="package")
def dev_network(project: Path) -> Iterator[Network]:
    with start_network(shards=3, args=["--quiet"], folder=project) as network:
        yield network


@pytest.fixture
def network(dev_network: Network, clean_page: Page) -> Iterator[Network]:
    """A development network with three shards. The test's changes to it and to the browser's storage are undone."""
    snapshot = dev_network.snapshot()
    yield dev_network
    forget_all(clean_page)
    dev_network.release_messages()
    dev_network.shards[0].rpc("evm_setAutomine", True)
    dev_network.revert(snapshot)
