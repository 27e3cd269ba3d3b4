"""The cache of forked state is bounded, survives damage, and hides no edit of a development chain."""

import os

import pytest

from shardnet.dev.fork import cache as module
from shardnet.dev.fork.cache import Cache, cache_folder
from shardnet.dev.fork.forks import Forks
from shardnet.dev.fork.remote import word_key
from shardnet.dev.settings import Settings
from tests.shardnet.dev.fork.stub import answers, http, provider_of
from tests.shardnet.dev.fork.support import RICH, word
from tests.shardnet.dev.fork.test_blocks import FORKED, chain


@pytest.fixture
def hits(tmp_path, monkeypatch):
    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path))
    return []


def test_cache_skips_damaged_and_truncated_lines(hits):
    Cache("a", hits.append).add({"one": "0x11", "two": "0x22", "three": "0x33"})
    path = cache_folder() / "a.cache"
    path.write_bytes(path.read_bytes().replace(b"0x11", b"0x12")[:-1])
    Cache("a", hits.append).add({"four": "0x44"})
    assert [*map(Cache("a", hits.append).get, ("one", "two", "three", "four"))] == [None, "0x22", None, "0x44"]


def test_cache_memory_and_file_size_are_bounded(hits, monkeypatch):
    monkeypatch.setattr(module, "MEMORY_BYTES_MAX", 5000)
    monkeypatch.setattr(module, "FILE_BYTES_MAX", 500)
    cache = Cache("a", hits.append)
    for number in range(100):
        cache.add({str(number): "0x00"})
    assert (cache.get("0"), cache.get("99")) == (None, "0x00")
    assert (cache_folder() / "a.cache").stat().st_size <= 500
    assert set(hits) == {"fork_memory_bytes_max", "fork_file_bytes_max"}


def test_least_recently_used_file_is_deleted(hits, monkeypatch):
    for age, name in enumerate("abc"):
        Cache(name, hits.append).add({"key": "x" * 100})
        os.utime(cache_folder() / f"{name}.cache", (age, age))
    monkeypatch.setattr(module, "FOLDER_BYTES_MAX", 250)
    Cache("a", hits.append)
    assert (sorted(path.stem for path in cache_folder().iterdir()), hits) == (["a", "c"], ["fork_folder_bytes_max"])


def test_cache_stays_in_memory_if_its_folder_is_unusable(hits, tmp_path):
    (tmp_path / "shardnet").write_text("")
    cache = Cache("a", hits.append)
    cache.add({"key": "value"})
    assert cache.get("key") == "value"


@pytest.mark.parametrize(
    ("identity", "expected"),
    [
        ({"web3_clientVersion": "anvil/v1.3.0"}, 2),
        ({"web3_clientVersion": "HardhatNetwork/2.26.0"}, 2),
        ({"web3_clientVersion": "shardnet/v0.10.0", "hardhat_metadata": {"chainId": 1}}, 2),
        ({"web3_clientVersion": "shardnet/v0.10.0"}, 1),
        ({"web3_clientVersion": "Geth/v1.16.0"}, 1),
        ({}, 1),
    ],
)
def test_only_a_development_chain_is_fetched_again_and_its_newest_values_serve_offline(hits, stub, identity, expected):
    def read_while_chain_has(value):
        def answer(method, params):
            if method in ("web3_clientVersion", "hardhat_metadata"):
                return {"result": identity[method]} if method in identity else {"error": {"code": -32601, "message": "no such method"}}
            if method == "eth_getTransactionCount":
                return {"result": "0x0"}
            return {"result": word(value)} if method == "eth_getStorageAt" else chain()(method, params)

        stub.answer = answer
        remote, _ = Forks(Settings()).open(provider_of(stub.url), FORKED)
        return int(remote.values([word_key(RICH, 0)])[0], 16)

    assert read_while_chain_has(1) == 1
    stub.faults = [lambda request: http(200, answers(request, stub.answer)), lambda request: http(503)]  # The second is the identity.
    assert read_while_chain_has(2) == expected
    stub.faults = [lambda request: http(503)] * 100
    assert read_while_chain_has(3) == expected
