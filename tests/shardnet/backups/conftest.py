import pytest

from shardnet.cluster.generation.files import write_network
from shardnet.cluster.layout import Options
from tests.shardnet.backups.support import write


@pytest.fixture
def network(tmp_path, monkeypatch):
    """Two nodes with small stores, in the default folder."""
    monkeypatch.chdir(tmp_path)
    write_network(tmp_path / ".shardnet", Options(nodes=2, shards=1), None)
    write(tmp_path / ".shardnet", b"!mark", b"backed up")
    return tmp_path / ".shardnet"
