"""`up` saves --delivery-nonces, because an indexer would stop if a restart brought the wide nonces back."""

import shutil
import tomllib

from tests.shardnet.cli.operate.test_keep import files
from tests.shardnet.cli.operate.test_keep import start as start


def test_short_nonces_are_saved_and_wide_ones_leave_no_trace(start, tmp_path):
    folder = tmp_path / "net"

    def settings():
        return [tomllib.loads(path.read_text()).get("delivery_nonces") for path in folder.glob("node-*/node.toml")]

    assert (start("--delivery-nonces", "short"), settings()) == (0, ["short"] * 4)
    shutil.rmtree(folder / "node-3")
    assert (start(), settings()) == (0, ["short"] * 4)
    assert (start("--fresh", "--yes"), settings()) == (0, ["short"] * 4)
    assert start("--delivery-nonces", "wide") == 0
    assert not any(b"delivery_nonces" in content for content in files(folder).values())
