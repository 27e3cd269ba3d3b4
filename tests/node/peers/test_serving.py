"""Serving peers: a request with out-of-range numbers gets an empty response and reaches neither store nor executor."""

import pytest
import trio

from node.peers.serving import Server
from p2p.messages import (
    BlocksByRange,
    BlocksByRoot,
    BundleByNonce,
    CertificatesByView,
    CheckpointAfter,
    Finality,
    StateOf,
    Status,
    encode_request,
)
from primitives.errors import ExecutorLost, InvalidEncoding
from primitives.votes import EMPTY_SIGNATURE, Certificate, Instance, VoteKind
from tests.node.support import make_core

HUGE = 2**64 - 1


class Unreachable:
    """An executor that fails the test if it is used."""

    def __getattr__(self, name):
        raise AssertionError(f"the executor was asked for {name}")


class Store:
    def read(self, key):
        assert len(key) <= 64
        return None


def server(link=None) -> Server:
    core = make_core()
    core.start()
    return Server(core, Store(), {0: link or Unreachable(), 1: link or Unreachable()})


@pytest.mark.parametrize(
    "request_",
    [
        BlocksByRange(0, HUGE, 64),
        BlocksByRange(0, 0, 64),
        BlocksByRange(2, HUGE, 2**32 - 1),
        BlocksByRange(77, 1, 1),
        BlocksByRoot(77, (b"\1" * 32,)),
        BlocksByRoot(2, (b"\1" * 32,)),
        CertificatesByView(Instance(0, 0), 0, HUGE),
        CertificatesByView(Instance(0, 9), 0, 1),
        CertificatesByView(Instance(2**32 - 1, 0), 0, 1),
        BundleByNonce(0, 1, HUGE - 1, HUGE),
        BundleByNonce(0, 2**32 - 1, 0, 1),
        BundleByNonce(9, 0, 0, 1),
        BundleByNonce(0, 1, 5, 4),
        BundleByNonce(0, 1, 0, 1),
        CheckpointAfter(0),
        CheckpointAfter(HUGE),
    ],
    ids=str,
)
async def test_request_for_unavailable_data_gets_an_empty_response(request_):
    assert await server().answer("peer", encode_request(request_)) == b""


@pytest.mark.parametrize("payload", [b"", b"\xff", b"\x00", b"\x01" * 3, b"\x04" + b"\xff" * 24 + b"x"])
async def test_malformed_request_raises_invalid_encoding(payload):
    with pytest.raises(InvalidEncoding):
        await server().answer("peer", payload)


async def test_request_gets_an_empty_response_while_the_executor_is_down():
    class Away:
        async def request(self, request):
            raise ExecutorLost("away")

    assert await server(Away()).answer("peer", encode_request(BlocksByRoot(0, (b"\1" * 32,)))) == b""


async def test_status_lists_every_chain():
    status = Status.decode(await server().answer("peer", encode_request(Status(b"\0" * 32, ()))))
    assert [row.chain for row in status.chains] == [0, 1, 2]


async def test_finality_certificate_from_a_peer_is_passed_to_the_handler_and_gets_an_empty_response():
    heard = []
    core = make_core()
    core.start()
    newest = Certificate(core.shards[0].instance, 5, VoteKind.FINALIZE, b"\5" * 32, (True,), EMPTY_SIGNATURE)
    server = Server(core, Store(), {}, hear=lambda peer, certificate: heard.append((peer, certificate)))
    assert await server.answer("peer", encode_request(Finality(newest))) == b""
    assert heard == [("peer", newest)]


async def test_state_requests_from_peers_are_served_one_at_a_time(autojump_clock):
    """The node's own reads share the queue, and must not wait behind all requests from peers."""

    class Slow:
        reading = most = 0

        async def request(self, request):
            self.reading += 1
            self.most = max(self.most, self.reading)
            await trio.sleep(0.05)
            self.reading -= 1
            return b""

    link = Slow()
    answers = server(link)
    async with trio.open_nursery() as nursery:
        for peer in range(20):
            nursery.start_soon(answers.answer, str(peer), encode_request(StateOf(0, ())))
    assert link.most == 1
