"""One network and one browser for all tests. A browser error or a request to another host fails the current test."""

import json
from collections.abc import Iterator
from urllib.parse import urlsplit

import pytest

from tests.e2e.explorer.browser import Page, browsing
from tests.e2e.harness import NodeCluster, make_options, running
from tests.shardnet.dev.output.support import TICKETS


@pytest.fixture(scope="package")
def cluster(tmp_path_factory: pytest.TempPathFactory) -> Iterator[NodeCluster]:
    artifact = tmp_path_factory.mktemp("abis") / "Tickets.json"
    artifact.write_text(json.dumps(TICKETS | {"abi": [*TICKETS["abi"], {"type": "error", "name": "OwnBuild", "inputs": []}]}))
    with pytest.MonkeyPatch.context() as patch:
        patch.setenv("SHARDNET_ABI", json.dumps([str(artifact)]))  # as `up --abi` does
        with running(tmp_path_factory.mktemp("explorer") / "network", make_options(nodes=2)) as cluster:
            patch.undo()
            yield cluster


@pytest.fixture(scope="package")
def browser(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Page]:
    with browsing(tmp_path_factory.mktemp("browser")) as page:
        yield page


@pytest.fixture
def clean_page(browser: Page) -> Iterator[Page]:
    browser.resize(1280, 900)
    browser.open("about:blank")
    browser.wait("location.href === 'about:blank'")
    browser.problems.clear()
    browser.requests.clear()
    browser.sockets.clear()
    browser.heads = 0
    yield browser
    browser.evaluate("1")
    hosts = {urlsplit(url).hostname for url in browser.requests if not url.startswith(("data:", "about:"))}
    assert hosts <= {"127.0.0.1"}, browser.requests
    assert browser.problems == []


@pytest.fixture
def page(cluster: NodeCluster, clean_page: Page) -> Iterator[Page]:
    yield clean_page
    cluster.require_alive()


@pytest.fixture
def home(cluster: NodeCluster) -> str:
    return f"http://127.0.0.1:{cluster.options.metrics_port}/"
