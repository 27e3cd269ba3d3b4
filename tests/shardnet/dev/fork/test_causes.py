"""A provider's failure is treated by its cause, whatever its form."""

import threading
import time
from email.utils import formatdate
from types import SimpleNamespace

import pytest

from shardnet.dev.fork import causes
from shardnet.dev.fork import provider as module
from shardnet.dev.fork.causes import ProviderFailed
from shardnet.dev.fork.location import Location
from tests.shardnet.dev.fork.stub import answers, echo, error, http, provider_of
from tests.shardnet.dev.fork.support import calls_of
from tests.waiting import HANG_TIMEOUT_SECONDS

ONE = [("echo", (7,))]
MANY = [("echo", (number,)) for number in range(30)]
CHUNKED = b"HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n"
ERRORS = {
    "RATE_LIMITED": [
        (429, "Your app has exceeded its compute units per second capacity"),
        (-32007, "100/second request limit reached"),
        (-32012, "credits limited to 6000/sec"),
        (-32005, "project ID request rate exceeded"),
        (-32005, "limit exceeded"),
        (-32000, "method not available, slow down", 429),
    ],
    "QUOTA_SPENT": [
        (429, "Monthly capacity limit exceeded", 429),
        (-32005, "daily request count exceeded, request rate limited"),
        (1, "?", 402),
    ],
    "OVERLOADED": [(-32000, "the backend is busy"), (-32602, "invalid params", 503), (-32002, "request timed out"), (-32005, "?")],
    "DENIED": [(-32600, "Must be authenticated!"), (-32002, "invalid project id", 401), (-32000, "?", 403)],
    "LAGGING": [
        (-32000, "header not found"),
        (-32000, "header for hash not found"),
        (-32001, "Resource not found"),
        (-32602, "BlockOutOfRangeError: block height is 10 but requested was 256"),
        (-32602, "block range extends beyond current head block"),
        (26, "Unknown block"),
    ],
    "PRUNED": [(-32000, "missing trie node 5e (path )"), (-32603, "state at block #5 is pruned"), (4444, "?")],
    "TOO_LARGE": [(-32005, "query returned more than 10000 results"), (-32602, "Log response size exceeded", 400)],
    "BATCH_TOO_LARGE": [(-32600, "batch too large"), (31, "Batch of more than 3 requests are not allowed on free tier", 500)],
    "UNSUPPORTED": [(-32601, "?"), (-32000, "the method trace_block does not exist/is not available")],
    "REJECTED": [
        (3, "execution reverted: rate limit"),
        (-32000, "insufficient funds for gas * price + value"),
        (-32602, "?"),
        (-38014, "?"),
    ],
    "UNKNOWN": [(-32000, "?"), (-32603, "internal error", 500), (12345, "")],
}
FORMS = {
    "dropped": (causes.BROKEN, lambda request: b""),
    "not HTTP": (causes.BROKEN, lambda request: b"hello\r\n"),
    "cut": (causes.BROKEN, lambda request: http(200, answers(request, echo))[:-3]),
    "negative chunk": (causes.BROKEN, lambda request: CHUNKED + b"-5\r\n"),
    "huge negative chunk": (causes.BROKEN, lambda request: CHUNKED + b"-" + b"f" * 20 + b"\r\n"),
    "revert of another call": (causes.BROKEN, lambda request: http(200, {"id": 10**6, "error": {"code": 3, "message": "reverted"}})),
    "limit with another id": (causes.RATE_LIMITED, lambda request: http(200, {"id": 10**6, "error": {"code": 429}})),
    "web page": (causes.BROKEN, lambda request: http(200, b"<p>quota of the archive</p>")),
    "no entry": (causes.BROKEN, lambda request: http(200, [])),
    "other id": (causes.BROKEN, lambda request: http(200, {"id": 10**6, "result": 8})),
    "odd id": (causes.BROKEN, lambda request: http(200, [{"id": [], "result": 8}, 5])),
    "502": (causes.OVERLOADED, lambda request: http(502, b"<p>forbidden</p>")),
    "null in 503": (causes.OVERLOADED, lambda request: http(503, answers(request, lambda *call: {"result": None}))),
    "429": (causes.RATE_LIMITED, lambda request: http(429, Retry_After="soon")),
    "text as error": (causes.RATE_LIMITED, lambda request: http(200, {"error": "Too many requests"})),
    "401": (causes.DENIED, lambda request: http(401)),
    "quota in 403": (causes.QUOTA_SPENT, lambda request: http(403, b"daily quota exceeded")),
    "redirect": (causes.MISADDRESSED, lambda request: http(308, Location="/other")),
}
FAULTS = FORMS | {f"{name} {each}": (getattr(causes, name), error(*each)) for name, errors in ERRORS.items() for each in errors}


@pytest.fixture
def pauses(monkeypatch):
    """The provider's pauses, which pass on a clock of their own."""
    slept = []
    monkeypatch.setattr(module, "time", SimpleNamespace(sleep=slept.append, monotonic=lambda: sum(slept)))
    return slept


@pytest.mark.parametrize("name", FAULTS)
def test_lasting_fault_gets_the_retries_and_the_advice_of_its_cause(stub, name):
    cause, fault = FAULTS[name]
    stub.faults = [fault] * 20
    with pytest.raises(ProviderFailed) as failure:
        provider_of(stub.url).send(ONE)
    assert (failure.value.cause, len(stub.requests)) == (cause, 1 + cause.retries)
    assert str(failure.value).endswith(cause.advice)


def test_brief_faults_of_any_form_change_no_result_and_no_batch_size(stub):
    provider = provider_of(stub.url, fork_retries=4)
    provider.send(MANY)
    for cause, fault in FAULTS.values():
        stub.faults = [fault] * 4 if cause.retries else []
        assert provider.send(MANY) == [*range(30)]
        assert len(stub.requests[-1]) == 30


def test_only_the_calls_that_a_response_omits_are_repeated(stub):
    stub.faults = [lambda request: http(200, answers(request, echo)[:10])] * 2
    assert provider_of(stub.url).send(MANY) == [*range(30)]
    assert [len(calls_of(request)) for request in stub.requests] == [30, 20, 10]


def test_huge_error_for_a_whole_batch_is_cut_and_searched_for_keys_once(stub, monkeypatch):
    searched = []
    monkeypatch.setattr(Location, "hide", lambda location, text: searched.append(len(text)) or text)
    stub.faults = [lambda request: http(200, {"error": {"code": 1, "message": "?" * 10**6}})]
    assert {failure.cause for failure in provider_of(stub.url).try_once(MANY)} == {causes.UNKNOWN}
    assert sum(searched) < 10**5


@pytest.mark.parametrize(("retries", "expected"), [(0, []), (7, [0.2, 0.4, 0.8, 1.6, 3.2, 4, 4])])
def test_retries_flag_counts_and_pauses_double(stub, pauses, retries, expected):
    stub.faults = [error(1, "?")] * 20
    with pytest.raises(ProviderFailed):
        provider_of(stub.url, fork_retries=retries, fork_backoff_ms=None).send(ONE)
    assert (len(stub.requests), pauses) == (1 + retries, expected)


@pytest.mark.parametrize("status", [429, 503])
def test_retry_after_is_obeyed_unless_it_exceeds_the_timeout(stub, pauses, status):
    provider = provider_of(stub.url, fork_timeout_ms=10**6)
    stub.faults = [lambda request: http(status, Retry_After="30")]
    assert (provider.send(ONE), sum(pauses)) == ([7], 30)
    for demand in ("1001", formatdate(time.time() + 10**6, usegmt=True)):
        stub.faults = [lambda request, demand=demand: http(status, Retry_After=demand)]
        with pytest.raises(ProviderFailed, match="demands a pause"):
            provider.send(MANY)
    assert (provider.send(ONE), sum(pauses)) == ([7], 30)


def test_timeout_flag_ends_the_wait_for_a_silent_provider(stub):
    release = threading.Event()
    stub.faults = [lambda request: (release.wait(HANG_TIMEOUT_SECONDS), b"")[1]] * 2
    try:
        with pytest.raises(ProviderFailed, match=r"0\.02 s.*raise --timeout"):
            provider_of(stub.url, fork_timeout_ms=20).send(ONE)  # expires: the provider never responds
    finally:
        release.set()
