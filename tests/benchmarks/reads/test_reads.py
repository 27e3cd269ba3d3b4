"""The benchmark of reads: its options, its checks of results and block sizes, its ratios, and a whole run on a small chain."""

import json
import os
import sys
import threading
from collections.abc import Iterator
from contextlib import closing
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path

import pytest

from benchmarks.reads.cases import Case, Read
from benchmarks.reads.chain import Chain
from benchmarks.reads.command import reads, summarize
from benchmarks.reads.server import Server
from primitives.errors import UserError
from shardnet.cli.main import run_and_exit
from shardnet.client.rpc import Client
from tests.e2e.clients import PACKAGES, require_installed
from tests.e2e.harness import run_command

SHARDNET = str(Path(sys.executable).with_name("shardnet"))
RESULTS = {"eth_blockNumber": "0x7", "eth_getBlockTransactionCountByNumber": "0x2"}


class Echo(BaseHTTPRequestHandler):
    """A server whose blocks have two transactions. Other methods return their first parameter."""

    protocol_version = "HTTP/1.1"

    def do_POST(self) -> None:
        request = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
        body = json.dumps(list(map(self.respond, request)) if isinstance(request, list) else self.respond(request)).encode()
        self.wfile.write(b"HTTP/1.1 200 OK\r\nContent-Length: %d\r\n\r\n%s" % (len(body), body))

    def respond(self, call: dict) -> dict:
        if call["method"] == "fail":
            return {"jsonrpc": "2.0", "id": call["id"], "error": {"code": -32000, "message": "busy"}}
        return {"jsonrpc": "2.0", "id": call["id"], "result": RESULTS.get(call["method"], next(iter(call["params"]), None))}


@pytest.fixture
def url() -> Iterator[str]:
    with ThreadingHTTPServer(("127.0.0.1", 0), Echo) as server:
        thread = threading.Thread(target=server.serve_forever, args=(0.01,))
        thread.start()
        yield f"http://127.0.0.1:{server.server_port}"
        server.shutdown()
        thread.join()


def echoes(count: int) -> list[Read]:
    return [Read("echo", [hex(number)], number) for number in range(count)]


@pytest.mark.parametrize(
    ("wrong", "quoted"),
    [(Read("echo", ["0x5"], 6), '"result": "0x5"'), (Read("echo", [None], 0), '"result": null'), (Read("fail", [], 0), "busy")],
)
def test_one_wrong_response_among_those_of_several_clients_ends_the_run(url: str, wrong: Read, quoted: str) -> None:
    with pytest.raises(UserError, match=f'anvil gave a wrong response.*"id": 10,.* got .*{quoted}'):
        Server("anvil", url, []).measure([*echoes(10), wrong], 3)


def test_block_of_another_size_ends_the_run(url: str) -> None:
    with closing(Client(url)) as client:
        chain = Chain("other", client, 1, 10)
        chain.mine_coin_transfers(2)
        with pytest.raises(UserError, match="block 7 of other has 2 transactions instead of 3"):
            chain.mine_coin_transfers(3)


def test_warm_up_and_rounds_send_each_request_once() -> None:
    case = Case("fee history", echoes(41))
    rounds = case.rounds(5)
    assert [len(part) for part in rounds] == [7, 8, 7, 8, 8]
    assert [read for part in (case.warm_up, *rounds) for read in part] == case.reads


def test_ratios_are_those_within_each_round() -> None:
    figures = summarize("tip", {"shardnet": [10, 20, 40], "other": [80, 40, 120], "anvil": [1, 4, 2]})
    assert {figure.name: (figure.value, figure.range) for figure in figures} == {
        "tip: shardnet": (20, (10, 40)),
        "tip: other": (80, (40, 120)),
        "tip: anvil": (2, (1, 4)),
        "tip: other / shardnet": (3, (2, 8)),
        "tip: shardnet / anvil": (10, (5, 20)),
    }


@pytest.mark.parametrize(
    ("against", "message"),
    [
        (["geth"], "geth is not a shardnet command"),
        ([sys.executable], "is not a shardnet command"),
        ([SHARDNET, os.path.relpath(SHARDNET)], "pass one path"),
    ],
)
def test_invalid_comparison_exits_with_code_2(against: list[str], message: str, capsys: pytest.CaptureFixture[str]) -> None:
    with pytest.raises(SystemExit) as caught:
        run_and_exit(reads, "shardnet bench reads", [f"--against={other}" for other in against])
    assert caught.value.code == 2
    assert message in capsys.readouterr().err


@pytest.mark.release
@pytest.mark.e2e
def test_every_case_gets_correct_results_from_two_installations_and_anvil() -> None:
    require_installed("anvil", PACKAGES / ".bin" / "anvil")
    other = str(Path(sys.executable).with_name("shardnet"))
    ended = run_command("bench", "reads", "--against", "anvil", "--against", other, "--scale", "0.01", "--pairs", "2", "--json")
    assert ended.returncode == 0, ended.stderr
    figures = {figure["name"]: figure for figure in json.loads(ended.stdout)}
    assert len(figures) == 9 * 5
    assert {"a full block of 10: shardnet / anvil", "a holder's logs among 500: other / shardnet"} < set(figures)
    assert all(0 < figure["range"][0] <= figure["value"] <= figure["range"][1] for figure in figures.values())
