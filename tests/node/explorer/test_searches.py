"""Every search of logs goes through code that keeps within a node's limits, and the explorer's search is right at any age."""

import shutil
import subprocess
from pathlib import Path

from node.explorer.site import FOLDER
from tests.e2e.clients import require_npm
from tests.waiting import HANG_TIMEOUT_SECONDS

ROOT = Path(__file__).parents[3]
PAGING = {"node/explorer/static/lib/log_search.js", "shardnet/client/logs.py"}
SINGLE_BLOCKS = {"shardnet/kit/src/job-records.js", "shardnet/dev/exploring/chains/ordered.py"}
"""Files that request the logs of one block, which no limit applies to."""
NAMING = {"node/explorer/static/lib/rpc.js", "shardnet/client/rpc.py"}
"""Files that only name the method."""


def test_clients_search_logs_only_through_the_paging_readers():
    names = ("apps", "cli", "client", "cluster", "dev/exploring/chains", "kit/src", "testing")
    folders = [FOLDER, *(ROOT / "shardnet" / name for name in names)]
    sources = [path for folder in folders for path in folder.rglob("*") if path.suffix in (".py", ".js")]
    calling = {path.relative_to(ROOT).as_posix() for path in sources if '"eth_getLogs"' in path.read_text()}
    assert calling == PAGING | SINGLE_BLOCKS | NAMING, "use read_logs in Python, and newestLogs or LogFeed in the explorer"


def test_explorer_finds_the_newest_logs_of_the_range_that_it_names_and_survives_each_failing_read(tmp_path):
    require_npm("Node.js")
    shutil.copytree(FOLDER / "lib", tmp_path / "lib")
    (tmp_path / "package.json").write_text('{"type": "module"}')
    subprocess.run(["node", Path(__file__).with_name("log_search.mjs"), tmp_path], check=True, timeout=HANG_TIMEOUT_SECONDS)
