"""The adapters in the JavaScript kit, as npm packs it. The tests are in project/test."""

import json
import shutil
from pathlib import Path

import pytest

from primitives.dev_accounts import COIN
from shardnet.testing import OrderFailed, Step
from tests.e2e.clients import PACKAGES, require_installed
from tests.e2e.harness import ROOT
from tests.shardnet.adapters.applications import built_project
from tests.shardnet.adapters.support import lz_options, wired_oapp
from tests.shardnet.kit.test_project import run

pytestmark = [pytest.mark.long, pytest.mark.e2e]


@pytest.fixture(scope="module")
def project(tmp_path_factory: pytest.TempPathFactory) -> Path:
    require_installed("viem", PACKAGES / "viem")
    built = built_project()
    folder = tmp_path_factory.mktemp("viem")
    shutil.copy(built / "package.json", folder)
    shutil.copytree(built / "test", folder / "test")
    for name in ("out", "published"):
        (folder / name).symlink_to(built / name)
    tarball = run(folder, "npm", "pack", "--offline", "--silent", ROOT / "shardnet" / "kit").strip()
    (folder / "node_modules" / "shardnet-kit").mkdir(parents=True)
    run(folder, "tar", "-xf", tarball, "-C", "node_modules/shardnet-kit", "--strip-components", "1")
    (folder / "node_modules" / "viem").symlink_to(PACKAGES / "viem")
    return folder


def assert_passes(project: Path, name: str, count: int, *options: str, **variables: str) -> None:
    assert f"# pass {count}\n" in run(project, "node", "--test-reporter=tap", *options, f"test/{name}.test.js", **variables)


def test_adapters_are_deployed_and_placed(project):
    assert_passes(project, "setup", 5)


@pytest.mark.release
def test_strict_adapters_are_deployed_and_placed(project):
    assert_passes(project, "kinds", 6)


def test_jobs_are_awaited_held_and_run(project):
    assert_passes(project, "jobs", 10)


@pytest.mark.parametrize(
    ("pattern", "count"), [("a replay string", 1), pytest.param(".", 9, marks=pytest.mark.release)], ids=["replay", "all"]
)
def test_explore_searches_jobs_as_python_does(project, network, pattern, count):
    mirror = wired_oapp(network, "RateMirror", False)

    def publish(rate):
        mirror.on[0].write.publish(2, rate, lz_options(), value=COIN // 100)

    mirror.on[1].write.pause(True)
    publish(1)
    mirror.on[1].write.pause(False)
    users = {"owner": [Step("publishes 2", lambda: publish(2), shard=0)], "idler": [Step("waits", lambda: None)]}
    with pytest.raises(OrderFailed) as failed:
        network.explore(users, lambda: mirror.on[1].read.rate() == 2)
    assert failed.value.left_out == ("idler waits",)
    failure = json.dumps({"lines": failed.value.lines, "replay": failed.value.replay})
    assert_passes(project, "explore", count, f"--test-name-pattern={pattern}", PYTHON_FAILURE=failure)


def test_the_actions_load_without_the_modules_of_node(project):
    script = """
        (await import("node:module")).register("./test/without-node.js", import.meta.url);
        const { runJob } = await import("shardnet-kit/actions");
        console.log(typeof runJob, await import("shardnet-kit").catch(() => "needs node"));
    """
    assert run(project, "node", "--conditions=browser", "--input-type=module", "-e", script) == "function needs node\n"
