"""The error that an invalid result of a node causes."""

import pytest

from primitives.api.network import NetworkSize
from shardnet.client.api.reading import InvalidResult, parse
from shardnet.client.sent.guard import Guard
from shardnet.client.sent.notice import explain
from shardnet.client.sent.requests import Sent


def error_of(result, kind):
    with pytest.raises(InvalidResult) as raised:
        parse("shard_getNetwork", result, kind)
    return raised.value


def test_error_after_a_payment_does_not_advise_using_another_node():
    guard = Guard(None, pytest.fail, is_resumable=False)
    guard.note(Sent("transaction 0x01", "check it"))
    error = error_of({}, NetworkSize)
    assert "another node" in str(error)
    assert explain(guard, error).endswith("to a shardnet node; transaction 0x01 was sent, so do not repeat the command: check it")


def test_error_stays_short_if_the_invalid_field_is_deeply_nested():
    result, kind = "text", int
    for _ in range(150):
        result, kind = [result], list[kind]
    assert len(str(error_of(result, kind))) < 400
