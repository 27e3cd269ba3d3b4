"""The operator's methods keep dropped transactions out of later pools, and say why a transaction waits."""

from types import SimpleNamespace

import pytest
import trio
from click.testing import CliRunner

from node.rpc.operator import OperatorMethods
from primitives.errors import InvalidTransaction
from primitives.settings.message_limit import SendingLimit
from shard.outbox import ONE_TRANSFER
from shardnet.cli.operate import pool as command
from shardnet.client.api.reading import parse
from shardnet.cluster.pools import Pools
from tests.node.support import make_core
from tests.shard.pool.test_slow_queue import send

HASH = bytes(range(32))


async def test_operator_can_ban_a_transaction_before_the_node_hosts_its_shard():
    core = make_core(hosted=(0, 1))
    chain = core.shards.pop(1)
    operator = OperatorMethods("secret", core, trio.lowlevel.checkpoint, 4)
    drop = operator.adapt({})["operator_dropTransactions"].handler
    assert await drop(SimpleNamespace(chain=1), ["secret", ["0x" + HASH.hex()]]) == 0
    core.shards[1] = chain
    operator.host(1)
    with pytest.raises(InvalidTransaction, match="an operator dropped"):
        send(chain.pool, 1, hash=HASH)


async def test_pool_list_says_that_a_transaction_waits_for_outbox_at_one_of_the_nodes(monkeypatch):
    core = make_core(hosted=(0,))
    send(core.pools[0], 1, hash=HASH)
    send(core.pools[0], 2)
    core.pools[0].defer(HASH, ONE_TRANSFER, ONE_TRANSFER)
    operator = OperatorMethods("secret", core, trio.lowlevel.checkpoint, 4)
    listed = await operator.adapt({})["operator_listTransactions"].handler(None, ["secret", {}])
    other = listed | {"transactions": [each | {"deferred": False} for each in listed["transactions"]]}
    monkeypatch.setattr(Pools, "_call", lambda _, method, __, kind: [parse(method, each, kind) for each in (other, listed, other)])
    monkeypatch.setattr(command, "_connect", lambda *_: Pools())
    lines = CliRunner().invoke(command.pool, ["list"], catch_exceptions=False).output.splitlines()
    assert [line.endswith("waits for room in Outbox") for line in lines] == [True, False, False]
    monkeypatch.setattr(Pools, "message_limit", lambda _: SendingLimit(3, 500))
    assert "--messages-per-block" in CliRunner().invoke(command.pool, ["list"], catch_exceptions=False).stderr
