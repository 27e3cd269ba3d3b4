"""The operator's methods accept a proof only once, keep dropped transactions out of later pools, and say why a transaction waits."""

import hmac
from types import SimpleNamespace

import pytest
import trio
from click.testing import CliRunner

from node.rpc.errors import RpcError
from node.rpc.operator import OperatorMethods, upgrade_methods
from p2p.node_key import load_key, load_or_create_identity, operator_secret
from p2p.operator_proofs import CHALLENGE_SECONDS, prove_request
from primitives.errors import InvalidTransaction, UserError
from primitives.settings.message_limit import SendingLimit
from shard.outbox import ONE_TRANSFER
from shardnet.cli.operate import pool as command
from shardnet.client.api.reading import parse
from shardnet.client.rpc import CallRefused
from shardnet.cluster.operator_calls import ATTEMPTS_MAX, call_as_operator
from shardnet.cluster.pools import Pools
from tests.node.support import make_core
from tests.shard.pool.test_slow_queue import send

HASH = bytes(range(32))
CHECK = "operator_checkUpgrade"
ACCEPT = "operator_acceptUpgrade"
DROP = "operator_dropTransactions"


def proven(operator, method, *arguments, secret="secret"):
    """Return the arguments of a request, beginning with a proof for a new challenge of `operator`."""
    with pytest.raises(RpcError) as refusal:
        operator.authorize(method, ["", *arguments])
    return [prove_request(secret, refusal.value.data, method, arguments), *arguments]


def make_operator(secret="secret"):
    return OperatorMethods(secret, None, trio.lowlevel.checkpoint, 4)


async def test_proof_fits_no_other_method_or_arguments():
    operator = make_operator()
    methods = operator.adapt(upgrade_methods(operator.authorize, lambda version: "", None))
    proof, version = proven(operator, CHECK, "0x2a")
    for name, method in methods.items():
        with pytest.raises(RpcError, match="wrong node key"):
            await method.handler(None, [proof, "0x2b" if name == CHECK else version])
    assert await methods[CHECK].handler(None, [proof, version])
    proof, hashes, _ = proven(operator, DROP, [], "0x0")
    with pytest.raises(RpcError, match="wrong node key"):
        operator.authorize(DROP, [proof, hashes, "0x1"])


@pytest.mark.parametrize("event", ["use", "later request", "restart", "expiry", "forged expiry"])
async def test_proof_goes_stale(event, mock_clock):
    operator = make_operator()
    request = proven(operator, ACCEPT, "0x2a")
    match event:
        case "use":
            operator.authorize(ACCEPT, request)
        case "later request":
            operator.authorize(ACCEPT, proven(operator, ACCEPT, None))
        case "restart":
            operator = make_operator()
        case "expiry":
            mock_clock.jump(CHALLENGE_SECONDS)
        case "forged expiry":
            request[0] = prove_request("secret", "9" + request[0].partition("/")[0], ACCEPT, ["0x2a"])
    with pytest.raises(RpcError, match="lacks a fresh proof"):
        operator.authorize(ACCEPT, request)


async def test_strangers_neither_pass_nor_invalidate_a_challenge(tmp_path):
    key = tmp_path / "node.key"
    load_or_create_identity(key)
    operator = make_operator(operator_secret(key))
    request = proven(operator, ACCEPT, None, secret=operator_secret(key))
    sent_by_earlier_releases = hmac.new(load_key(key).secret, b"shardnet operator", "sha256").hexdigest()
    derived, _ = proven(operator, ACCEPT, None, secret=sent_by_earlier_releases)
    for proof in (sent_by_earlier_releases, derived, request[0] + "é", ":/", 7, {}):
        with pytest.raises(RpcError):
            operator.authorize(ACCEPT, [proof, None])
    operator.authorize(ACCEPT, request)


@pytest.mark.parametrize("rivals", [0, ATTEMPTS_MAX - 2, ATTEMPTS_MAX - 1])
async def test_command_repeats_a_request_whose_challenge_another_command_has_invalidated(rivals):
    operator = make_operator()
    sent = []

    def batch(calls, path):
        ((method, arguments),) = calls
        if 0 < len(sent) <= rivals:
            operator.authorize(CHECK, proven(operator, CHECK, None))
        sent.append(arguments)
        try:
            operator.authorize(method, arguments)
        except RpcError as error:
            raise CallRefused(method, error.code, error.message, error.data) from error
        return [True]

    if rivals + 2 > ATTEMPTS_MAX:
        with pytest.raises(UserError, match="stop other commands"):
            call_as_operator(SimpleNamespace(batch=batch), "secret", ACCEPT, ["0x2a"])
    else:
        assert call_as_operator(SimpleNamespace(batch=batch), "secret", ACCEPT, ["0x2a"])
    assert len(sent) == min(rivals + 2, ATTEMPTS_MAX)
    assert "secret" not in str(sent)


def test_command_says_what_to_do_about_a_node_that_expects_the_secret_itself():
    def batch(calls, path):
        raise CallRefused(ACCEPT, -32000, "wrong operator secret: run the command with the --data-dir or --node-key that belongs to it")

    with pytest.raises(UserError, match="restart it with this release"):
        call_as_operator(SimpleNamespace(batch=batch), "secret", ACCEPT, [None])


async def test_operator_can_ban_a_transaction_before_the_node_hosts_its_shard():
    core = make_core(hosted=(0, 1))
    chain = core.shards.pop(1)
    operator = OperatorMethods("secret", core, trio.lowlevel.checkpoint, 4)
    drop = operator.adapt({})["operator_dropTransactions"].handler
    assert await drop(None, proven(operator, DROP, ["0x" + HASH.hex()], "0x1")) == 0
    with pytest.raises(RpcError, match="no shard 99"):
        await drop(None, proven(operator, DROP, [], hex(99)))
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
    listed = await operator.adapt({})["operator_listTransactions"].handler(None, proven(operator, "operator_listTransactions", {}))
    other = listed | {"transactions": [each | {"deferred": False} for each in listed["transactions"]]}
    monkeypatch.setattr(Pools, "_call", lambda _, method, __, kind: [parse(method, each, kind) for each in (other, listed, other)])
    monkeypatch.setattr(command, "_connect", lambda *_: Pools())
    lines = CliRunner().invoke(command.pool, ["list"], catch_exceptions=False).output.splitlines()
    assert [line.endswith("waits for room in Outbox") for line in lines] == [True, False, False]
    monkeypatch.setattr(Pools, "message_limit", lambda _: SendingLimit(3, 500))
    assert "--messages-per-block" in CliRunner().invoke(command.pool, ["list"], catch_exceptions=False).stderr
