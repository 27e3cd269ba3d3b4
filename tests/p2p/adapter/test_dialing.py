"""Dial failures are classified. For a configured peer, each reason is logged at most once per minute."""

import logging
import socket
from functools import partial

import pytest
import trio
from libp2p.transport.exceptions import OpenConnectionError

from p2p.adapter.dialing import LOG_DELAY_SECONDS, LOG_INTERVAL_SECONDS, DialFailure, DialLog, dial, failure_of
from p2p.network import PeerAddress
from tests.p2p.adapter.harness import Node, reserved_port, running

PEER = PeerAddress("node.example", 9000, "16Uiu2HAmPeer")


def said(caplog):
    return [record.getMessage().rpartition("reason=")[2] for record in caplog.records if record.levelno == logging.WARNING]


async def try_to_reach(node, host, port, peer_id):
    return await dial(node.network._session._host, PeerAddress(host, port, peer_id), node._observe)


async def test_dial_failures_are_classified_by_cause(tmp_path, monkeypatch):
    one, two, third = (Node(tmp_path / f"node{i}.key") for i in range(3))
    async with running(one, two):
        other = two.network.port
        with reserved_port() as (port, _):
            assert await try_to_reach(one, "127.0.0.1", port, two.peer_id) is DialFailure.REFUSED
        assert await try_to_reach(one, "127.0.0.1", other, third.peer_id) is DialFailure.OTHER_PEER_ID
        assert await try_to_reach(one, "127.0.0.1", other, two.peer_id) is None

        async def unknown(*arguments, **options):
            raise socket.gaierror(-2, "Name or service not known")

        monkeypatch.setattr(trio.socket, "getaddrinfo", unknown)
        assert await try_to_reach(one, "nowhere.invalid", other, two.peer_id) is DialFailure.UNRESOLVED


async def test_dialing_a_non_libp2p_server_fails_the_handshake(tmp_path):
    one, two = (Node(tmp_path / f"node{i}.key") for i in range(2))

    async def hang_up(stream):
        await stream.receive_some(1)
        await stream.aclose()

    async with running(one), trio.open_nursery() as nursery:
        listeners = await nursery.start(partial(trio.serve_tcp, hang_up, 0, host="127.0.0.1"))
        assert await try_to_reach(one, "127.0.0.1", listeners[0].socket.getsockname()[1], two.peer_id) is DialFailure.HANDSHAKE
        nursery.cancel_scope.cancel()


def test_dial_failure_cause_is_found_in_chained_exceptions_and_groups():
    inner = OSError("all attempts to connect failed")
    inner.__cause__ = ExceptionGroup("", [ConnectionRefusedError(111, "refused")])
    outer = RuntimeError("no addresses")
    outer.__cause__ = inner
    assert failure_of(outer) is DialFailure.REFUSED
    outer.__cause__ = trio.TooSlowError()
    assert failure_of(outer) is DialFailure.TIMEOUT
    outer.__cause__ = OpenConnectionError("no route to host")
    assert failure_of(outer) is DialFailure.UNREACHABLE
    outer.__cause__ = outer
    assert failure_of(outer) is DialFailure.HANDSHAKE


async def test_repeated_dial_failures_are_logged_at_most_once_a_minute_per_reason(caplog, autojump_clock):
    dial_log = DialLog(PEER, is_configured=True)
    dial_log.failed(DialFailure.REFUSED)
    assert said(caplog) == []
    await trio.sleep(LOG_DELAY_SECONDS)
    for _ in range(3):
        dial_log.failed(DialFailure.REFUSED)
        dial_log.failed(DialFailure.TIMEOUT)
    assert said(caplog) == ["refused", "timeout"]
    assert caplog.records[-1].getMessage() == "dial_failed peer=16Uiu2HAmPeer host=node.example port=9000 reason=timeout"
    await trio.sleep(LOG_INTERVAL_SECONDS)
    dial_log.failed(DialFailure.REFUSED)
    assert said(caplog) == ["refused", "timeout", "refused"]
    dial_log.reached()
    await trio.sleep(LOG_INTERVAL_SECONDS)
    dial_log.failed(DialFailure.REFUSED)
    assert said(caplog) == ["refused", "timeout", "refused"]


async def test_peer_id_mismatch_is_logged_immediately(caplog, autojump_clock):
    DialLog(PEER, is_configured=True).failed(DialFailure.OTHER_PEER_ID)
    assert said(caplog) == ["other_peer_id"]


@pytest.mark.parametrize("failure", DialFailure)
async def test_dial_failures_of_discovered_peers_are_not_logged(caplog, autojump_clock, failure):
    dial_log = DialLog(PEER, is_configured=False)
    dial_log.failed(failure)
    await trio.sleep(LOG_DELAY_SECONDS)
    dial_log.failed(failure)
    assert said(caplog) == []
