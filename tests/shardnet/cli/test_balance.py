"""`shardnet balance` says when its total lacks a shard."""

import pytest

from shardnet.cli.accounts import balance as module
from tests.shardnet.cli.fake_rpc import FakeClient
from tests.shardnet.cli.test_commands import run


@pytest.mark.parametrize(("second", "total"), [("0x0", "total: 1 coin"), (None, "total: 1 coin, on the other shards only")])
def test_total_says_whether_a_shard_is_missing(monkeypatch, capsys, second, total):
    shards = [{"shard": hex(shard), "chainId": "0x1", "balance": wei, "nonce": wei} for shard, wei in enumerate([hex(10**18), second])]
    fake = FakeClient({"shard_getBalances": lambda address, tag: {"address": address, "shards": shards, "total": hex(10**18)}})
    monkeypatch.setattr(module, "open_client", lambda *_: fake)
    assert run("balance", "0") == 0
    assert capsys.readouterr().out.splitlines()[-1] == total
