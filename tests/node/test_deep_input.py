"""Deeply nested input at the recursion limit that py_ecc sets. Each case has its own process, because a stack overflow ends it."""

import subprocess
import sys
from pathlib import Path

import pytest

from tests.waiting import HANG_TIMEOUT_SECONDS

START = """
import sys, threading, pytest
from concurrent.futures import ThreadPoolExecutor
sys.setrecursionlimit(100_000)
DEEP = b'{"x":' + b"[" * 250_000
threading.stack_size(2 * 1024 * 1024)  # the default of glibc after `ulimit -s unlimited`
ThreadPoolExecutor().submit(exec, sys.argv[1], globals()).result()
"""
CASES = {
    "answer of a peer": r"""
import trio
from tests.node.rpc.test_remote_shards import NestingPeer, RpcError, fetch_leaving, fetch_pooled
for level in (b"\x91", b"\x81\x00"):
    assert trio.run(fetch_leaving, NestingPeer(level), 1) == ()
    pytest.raises(RpcError, trio.run, fetch_pooled, NestingPeer(level), 1, 0)
""",
    "message to a party": """
from tests.shardnet.apps.payments.test_wire import post, serving, talk
with serving() as server:
    assert "nested too deeply" in talk(server, post(DEEP))
""",
    "answer of a party": """
from shardnet.apps.errors import Refused
from shardnet.apps.http import Peer
from shardnet.apps.payments.wire import Agreed
Peer._exchange = lambda *_: (200, DEEP)
pytest.raises(Refused, Peer("http://127.0.0.1:1").request, "bill", Agreed(), Agreed)
""",
    "answer of a node": r"""
from shardnet.client.rpc import Client, Unreachable
for answer in (DEEP, ('["\u0122",' + "[" * 250_000).encode("utf-16")):
    Client._exchange = lambda *_: answer
    pytest.raises(Unreachable, Client("http://127.0.0.1:1").call, "eth_chainId")
""",
}


@pytest.mark.parametrize("case", CASES)
def test_deeply_nested_input_is_rejected_without_a_crash(case):
    command = [sys.executable, "-c", START, CASES[case]]
    done = subprocess.run(command, cwd=Path(__file__).parents[2], capture_output=True, text=True, timeout=HANG_TIMEOUT_SECONDS, check=False)
    assert done.returncode == 0, done.stderr
