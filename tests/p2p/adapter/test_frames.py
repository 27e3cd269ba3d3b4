"""Frame reading, and the outbound queue of a peer's stream."""

import pytest
import trio
import trio.testing
from hypothesis import given
from hypothesis import strategies as st

from p2p.adapter.flow.outbound import RELAY_DELAY_SECONDS, OutboundQueue
from p2p.adapter.frames import FrameReader, MalformedFrameError, StreamEndedError, frame_of
from p2p.network import OUTBOUND_BYTES_MAX, OUTBOUND_FRAMES_MAX
from p2p.transfers import BULK_BYTES_MIN


class Chunks:
    """A fake stream that returns the given chunks."""

    def __init__(self, chunks):
        self.chunks = list(chunks)

    async def read(self, n=None):
        return self.chunks.pop(0) if self.chunks else b""

    async def write(self, data):
        raise NotImplementedError


async def read_all(chunks, limit=1000):
    reader = FrameReader(Chunks(chunks), limit)
    contents = []
    while True:
        try:
            contents.append(await reader.read_frame())
        except StreamEndedError:
            return contents


@given(st.lists(st.binary(max_size=300)), st.integers(1, 50))
def test_frames_round_trip_for_any_chunk_size(contents, piece):
    sent = b"".join(map(frame_of, contents))
    chunks = [sent[start : start + piece] for start in range(0, len(sent), piece)]
    assert trio.run(read_all, chunks) == contents


async def test_oversized_frame_is_rejected_before_its_body_arrives():
    with pytest.raises(MalformedFrameError, match="1001 bytes"):
        await FrameReader(Chunks([frame_of(b"x" * 1001)[:2]]), 1000).read_frame()


@pytest.mark.parametrize("prefix", [b"\xff" * 5, b"\x80" * 9])
async def test_unterminated_length_prefix_is_rejected(prefix):
    with pytest.raises(MalformedFrameError):
        await FrameReader(Chunks([prefix]), 1000).read_frame()


async def test_control_frames_are_sent_first_and_queued_frames_are_batched():
    queue = OutboundQueue()
    assert queue.push(b"one", b"one")
    assert queue.push(b"two", b"two")
    assert queue.push_control(b"control")
    assert await queue.take() == b"controlonetwo"


async def test_local_message_flushes_the_batch_of_delayed_relayed_messages(autojump_clock):
    queue, taken = OutboundQueue(), []

    async def write():
        while (frames := await queue.take()) is not None:
            taken.append((frames, trio.current_time() - began))

    async with trio.open_nursery() as nursery:
        nursery.start_soon(write)
        await trio.testing.wait_all_tasks_blocked()
        began = trio.current_time()
        queue.push(b"id of a", b"a", is_relayed=True)
        await trio.sleep(RELAY_DELAY_SECONDS / 2)
        queue.push(b"id of b", b"b", is_relayed=True)
        await trio.sleep(RELAY_DELAY_SECONDS)
        queue.push(b"id of c", b"c", is_relayed=True)
        await trio.testing.wait_all_tasks_blocked()
        queue.push(b"d", b"d")
        await trio.testing.wait_all_tasks_blocked()
        queue.close()
    assert taken == [(b"ab", pytest.approx(RELAY_DELAY_SECONDS)), (b"cd", pytest.approx(1.5 * RELAY_DELAY_SECONDS))]


async def test_relayed_message_is_dropped_when_peer_already_has_it(autojump_clock):
    queue = OutboundQueue()
    for name in (b"a", b"b"):
        queue.push(b"id of " + name, name, is_relayed=True)
    queue.forget(b"id of a")
    queue.forget(b"id of something else")
    assert await queue.take() == b"b"
    queue.push(b"large", b"x" * OUTBOUND_BYTES_MAX, is_relayed=True)
    assert not queue.push(b"y", bytes(BULK_BYTES_MIN))
    queue.forget(b"large")
    assert queue.push(b"y", bytes(BULK_BYTES_MIN)), "its room is free again"


def test_each_priority_is_bounded_and_crowds_out_no_other():
    queue = OutboundQueue()
    for is_deferrable in (True, False):
        assert queue.push(b"large", bytes(OUTBOUND_BYTES_MAX), is_deferrable=is_deferrable)
        assert not queue.push(b"more", bytes(BULK_BYTES_MIN), is_deferrable=is_deferrable)
        assert all(queue.push(b"%d" % number, b"x", is_deferrable=is_deferrable) for number in range(OUTBOUND_FRAMES_MAX))
        assert not queue.push(b"more", b"x", is_deferrable=is_deferrable)
    assert all(queue.push_control(b"x") for _ in range(OUTBOUND_FRAMES_MAX))
    assert not queue.push_control(b"x")


async def test_closed_queue_rejects_frames_and_releases_its_writer():
    queue = OutboundQueue()
    async with trio.open_nursery() as nursery:
        nursery.start_soon(queue.take)
        await trio.testing.wait_all_tasks_blocked()
        queue.close()
    assert not queue.push(b"x", b"x")
    assert await queue.take() is None


async def test_keep_alive_frame_is_sent_only_on_an_idle_stream(autojump_clock):
    queue = OutboundQueue()
    queue.push(b"message", b"message")
    assert await queue.take() == b"message"
    queue.keep_alive()
    assert not queue, "something was written since the last round"
    for _ in range(2):
        queue.keep_alive()
        assert await FrameReader(Chunks([await queue.take()]), 1000).read_frame() == b""
