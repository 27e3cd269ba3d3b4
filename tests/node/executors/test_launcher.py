"""Forked executors behave like spawned ones, and a node starts its executors even if the launcher fails."""

import os
import signal
import sys
from contextlib import closing

import psutil
import pytest
import trio

from node.driver.shard_host import ProcessHost
from node.executors import launcher as launcher_module
from node.executors.executor import Links
from node.executors.launcher import Launcher
from node.executors.lifecycle import start_all, stopping_all
from node.executors.link import ExecutorLink
from node.executors.requests import work
from tests.node.executors.support import GENESIS
from tests.waiting import HANG_TIMEOUT_SECONDS

pytestmark = pytest.mark.skipif(sys.platform != "linux", reason="only Linux has a launcher")


async def test_forked_executor_runs_as_a_child_of_the_node_and_is_restarted_after_a_crash(tmp_path, caplog, capfd):
    with closing(Launcher.start("fast")) as launcher:
        children = await launcher.fork(2)
        assert launcher.process.poll() is not None
    links = [ExecutorLink(GENESIS, shard, tmp_path / str(shard)) for shard in range(2)]
    async with trio.open_nursery() as nursery:
        heads = []
        for link, child in zip(links, children, strict=True):
            link.forked = child
            heads.append(await link.start(nursery))
            process = psutil.Process(link.process_id)
            assert (process.pid, process.ppid()) == (child.process.pid, os.getpid())
            assert "node.executors.child" in process.cmdline()
        assert heads[0].result.hash != heads[1].result.hash
        os.kill(links[0].process_id, signal.SIGSEGV)
        with trio.fail_after(HANG_TIMEOUT_SECONDS):
            while not links[0].restarts:  # noqa: ASYNC110
                await trio.sleep(0.05)
        assert [(await link.request(work.Head())).result.hash for link in links] == [head.result.hash for head in heads]
        for link in links:
            await link.stop()
    assert f"exit code {-signal.SIGSEGV}" in caplog.text
    assert "Segmentation fault" in capfd.readouterr().err
    assert not any(psutil.pid_exists(child.process.pid) for child in children)


@pytest.mark.long
async def test_spare_process_can_become_an_executor_and_an_unused_one_ends_with_the_node(tmp_path):
    links = Links({shard: ExecutorLink(GENESIS, shard, tmp_path / str(shard)) for shard in range(2)})
    before = set(psutil.Process().children())
    with closing(Launcher.start("fast")) as launcher:
        async with trio.open_nursery() as nursery, stopping_all(links):
            heads = await start_all(links, launcher, nursery, with_spares=True)
            children = set(psutil.Process().children()) - before
            assert len(children) == 4
            host = ProcessHost(None, links, None, None, (), nursery, make_link, None, lambda shard: tmp_path / str(shard), False, None)
            download = await host.open_download(0)
            assert download.process_id in {child.pid for child in children}
            assert await download.request(work.Head()) == heads[0]
            await host.close_download(0)
    assert not any(child.is_running() for child in children)


def make_link(shard, folder):
    return ExecutorLink(GENESIS, shard, folder)


@pytest.mark.parametrize("program", ["pass", "import os; os.read(0, 1)", "import signal; signal.pause()"], ids=["exits", "reads", "hangs"])
async def test_failed_launcher_leaks_no_process_or_file_descriptor(monkeypatch, program):
    monkeypatch.setattr(launcher_module, "COMMAND", [sys.executable, "-c", program])
    if "pause" in program:
        monkeypatch.setattr(launcher_module, "LAUNCH_TIMEOUT_SECONDS", 0.1)
    files = psutil.Process().num_fds()
    with closing(Launcher.start("fast")) as launcher:
        assert await launcher.fork(2) == []
        assert launcher.process.poll() is not None
    assert psutil.Process().num_fds() <= files
