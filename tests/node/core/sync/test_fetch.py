"""The fetcher sends one request per key, retries with another peer, and bounds the requests in flight."""

from node.core.effects import Observe, SendRequest
from node.core.sync.fetch import IN_FLIGHT_MAX, Fetcher
from node.core.sync.needs import BlockNeed
from p2p.messages import BlocksByRange, BlocksByRoot, BundleByNonce, CertificatesByView
from primitives.votes import Instance

REQUEST = BlocksByRoot(0, (b"\1" * 32,))


def need(number: int) -> BlockNeed:
    return BlockNeed(0, bytes([number]) * 32)


def fetcher(*peers: str) -> Fetcher:
    made = Fetcher()
    for peer in peers:
        made.connect(peer)
    return made


def test_fetcher_deduplicates_requests_and_retries_with_another_peer() -> None:
    asking = fetcher("a", "b", "c")
    (first,) = asking.request(need(0), REQUEST, 0, 100)
    assert isinstance(first, SendRequest)
    assert asking.request(need(0), REQUEST, 1000, 100) == []
    finished = asking.finish(first.request_id)
    assert finished is not None
    assert finished.peer == first.peer
    assert asking.request(need(0), REQUEST, 50, 100) == []
    (second,) = asking.request(need(0), REQUEST, 100, 100)
    assert isinstance(second, SendRequest)
    assert second.peer != first.peer


def test_fetcher_ignores_an_unsolicited_response() -> None:
    assert fetcher("a").finish(7) is None


def test_fetcher_sends_nothing_without_peers() -> None:
    assert fetcher().request(need(0), REQUEST, 0, 100) == []


def test_fetcher_bounds_requests_in_flight_and_counts_limit_hits() -> None:
    asking = fetcher("a")
    for number in range(IN_FLIGHT_MAX):
        assert len(asking.request(need(number), REQUEST, 0, 100)) == 1
    assert asking.request(need(IN_FLIGHT_MAX), REQUEST, 0, 100) == [Observe("limit_hits", {"limit": "requests_in_flight_max"})]


def test_preferred_peer_is_asked_first() -> None:
    asking = fetcher("a", "b", "c")
    (ask,) = asking.request(need(0), REQUEST, 0, 100, prefer="c")
    assert isinstance(ask, SendRequest)
    assert ask.peer == "c"


def test_fetcher_skips_peers_that_are_known_not_to_follow_the_chain() -> None:
    asking = fetcher("a", "b", "c")
    asking.set_heights("a", {0: 3})
    asking.set_heights("b", {0: 4, 1: 5})
    asking.set_heights("stranger", {1: 9})
    assert asking.followers(1) == ["b", "c"]
    assert asking.followers(None) == ["a", "b", "c"]
    assert (asking.height_of("b", 1), asking.height_of("a", 1), asking.height_of("c", 1)) == (5, None, None)
    requests = (BlocksByRange(1, 1, 1), BlocksByRoot(1, (b"\1" * 32,)), CertificatesByView(Instance(1, 0), 1, 2), BundleByNonce(1, 0, 0, 1))
    for number in range(12):
        (ask,) = asking.request(need(number), requests[number % 4], 0, 100, prefer="a")
        assert isinstance(ask, SendRequest)
        assert ask.peer in ("b", "c")
    asking.disconnect("b")
    asking.set_heights("c", {0: 1})
    assert asking.request(need(12), requests[0], 0, 100) == []
    asking.connect("b")
    assert len(asking.request(need(13), requests[0], 0, 100)) == 1
