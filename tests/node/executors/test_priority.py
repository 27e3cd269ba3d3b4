"""Clients and peers get less of a busy CPU than the blocks that votes wait for."""

import threading

import pytest

from node.executors import priority, serving, wire
from node.executors.requests import reads, work
from tests.node.executors.test_child import _Service


@pytest.mark.parametrize(("asked", "added"), [(work.Finalize(bytes(32)), 0), (reads.Account("latest", bytes(20)), priority.NICE)])
def test_only_threads_without_block_work_lower_their_priority(monkeypatch, asked, added):
    steps = [priority._NICENESS - priority.NICE]
    monkeypatch.setattr(priority.os, "nice", lambda step: (steps.append(step), sum(steps))[1])
    monkeypatch.setattr(priority, "_THREAD", threading.local())
    service = _Service()
    service.free.set()
    for number in (1, 2):
        serving._perform(service, wire.decode_request(wire.request_frame(number, asked)[wire.LENGTH_BYTES :]), 0)
    assert sum(steps[1:]) == added
