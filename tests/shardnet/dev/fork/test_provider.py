"""The provider adapts to an endpoint's limit on batches."""

import json

import pytest

from benchmarks.paired.fork_proxy import running_proxy
from tests.shardnet.dev.fork.stub import provider_of
from tests.shardnet.dev.fork.support import calls_of, each

CALLS = [("echo", (number,)) for number in range(120)]
TOO_LARGE = {"code": -32600, "message": "batch too large"}
REJECTIONS = {
    "status": lambda request: (413, b"too large"),
    "whole": lambda request: (200, json.dumps({"id": None, "error": TOO_LARGE}).encode()),
    "first call": lambda request: (200, json.dumps([{"id": request[0]["id"], "error": TOO_LARGE}]).encode()),
    "each call": each(error=TOO_LARGE),
    "no reason": lambda request: (500, b""),
    "invalid request": each(error={"code": -32600, "message": "?"}),
    "rate limit": lambda request: (429, b""),
}


def echo(request):
    responses = [{"id": call["id"], "result": call["params"][0]} for call in calls_of(request)]
    return 200, json.dumps(responses[::-1] if isinstance(request, list) else responses[0]).encode()


@pytest.fixture
def proxy():
    with running_proxy("") as running:
        yield running


@pytest.mark.parametrize("limit", [0, 10])
@pytest.mark.parametrize("rejection", REJECTIONS)
def test_provider_shrinks_batches_to_the_endpoints_limit_and_remembers_it(proxy, rejection, limit):
    proxy.intercept = lambda request: (
        REJECTIONS[rejection](request) if isinstance(request, list) and len(request) > limit else echo(request)
    )
    provider = provider_of(proxy.url)
    assert provider.send(CALLS) == [*range(120)]
    proxy.requests.clear()
    assert provider.send(CALLS) == [*range(120)]
    assert limit // 2 < max(len(calls_of(request)) for request in proxy.requests) <= max(limit, 1)


@pytest.mark.parametrize(
    "fault", [lambda request: (429, b""), each(error={"code": -32005, "message": "rate limit"}), lambda request: (502, b"")]
)
def test_brief_provider_fault_is_retried_without_shrinking_batches(proxy, fault):
    proxy.intercept = lambda request: fault(request) if len(proxy.requests) <= 2 else echo(request)
    assert provider_of(proxy.url).send(CALLS) == [*range(120)]
    assert len(proxy.requests) <= 6
