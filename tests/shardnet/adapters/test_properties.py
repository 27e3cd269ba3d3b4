"""Under random orders, failures, retries and lost deliveries, each job succeeds at most once, and can always still succeed.

ADAPTER_SEEDS=50 runs more seeds.
"""

import os
from collections import Counter
from random import Random

import pytest

from primitives.hashing import keccak256
from shardnet.client.adapters.carriers import carried_id, is_part
from shardnet.testing import Reverted
from tests.shardnet.adapters.support import ON_BOTH_KINDS, STANDARDS, Mode, deliver_all, send, skip_next_delivery

pytestmark = [pytest.mark.long, pytest.mark.e2e, ON_BOTH_KINDS]

STEPS = 100
ENDLESS_LOOP = "0x5b5f56"
CHANNELS = ((0, 1), (2, 1), (1, 0))


class Machine:
    """Takes random actions on one adapter, and tracks what must arrive."""

    def __init__(self, network, standard, seed):
        self.network = network
        self.adapter = network.adapter(standard)
        self.recorder = network.deploy_everywhere("OrderedRecorder" if self.adapter.strict else "Recorder")
        self.random = Random(seed)
        self.payloads = [[] for _ in network.shards]
        self.coins = [0 for _ in network.shards]
        self.ordered = []
        """Each ordered payload, after its destination and before all earlier payloads of its channel."""
        self.history = {channel: [] for channel in CHANNELS}
        self.parts = []
        self.known_jobs = {}
        self.happened = Counter()
        self.start = [shard.rpc("eth_blockNumber") for shard in network.shards]
        network.hold_messages()
        network.hold_jobs()

    def send(self):
        source, destination = channel = self.random.choice(CHANNELS)
        payload = self.random.randbytes(self.random.choice((8, 8, 8, 3_000)))
        value = 0 if self.adapter.standard == "hyperlane" else self.random.choice((0, 1_000))
        options = {}
        if self.adapter.standard == "layerzero":
            options["is_ordered"] = self.random.random() < 0.3
            if self.random.random() < 0.4:
                options["composes"] = [(0, 150_000, 70)]
                self.payloads[destination].append(payload)
                self.coins[destination] += 70
                payload = b"compose" + payload
        gas = self.random.choice((200_000, 200_000, 2_000_000))
        send(self.adapter, source, destination, self.recorder.address, payload, gas, value, **options)
        self.payloads[destination].append(payload)
        self.coins[destination] += value
        if options.get("is_ordered"):
            self.ordered.append((destination, payload, list(self.history[channel])))
        self.history[channel].append(payload)

    def deliver(self):
        heads = list({(each.source, each.destination): each for each in reversed(self.network.held_messages())}.values())
        if not heads:
            return
        message = self.random.choice(heads)
        channel = (message.source, message.destination)
        is_data = carried_id(message.sender, message.to, message.data) and is_part(message.data)
        fate = self.random.choice(("skipped", "out of gas", "arrived", "arrived")) if is_data else "other"
        self.happened[fate] += 1
        self.parts += [message] if is_data else []
        if fate == "skipped":
            assert not skip_next_delivery(self.network, *channel).success
        elif fate == "out of gas":
            shard = self.network.shards[message.destination]
            code = shard.rpc("eth_getCode", self.adapter.address, "latest")
            shard.rpc("anvil_setCode", self.adapter.address, ENDLESS_LOOP)
            assert self.network.deliver_message(*channel).reason == "out of gas"
            shard.rpc("anvil_setCode", self.adapter.address, code)
        else:
            self.network.deliver_message(*channel)
        if not is_data:
            self.deliver()

    def change_mode(self):
        mode = self.random.choice((Mode.ACCEPT, Mode.ACCEPT, Mode.REVERT, Mode.BURN_GAS))
        self.recorder.on[self.random.choice((0, 1, 1))].write.setMode(mode, b"")

    def change_hold(self):
        if self.random.random() < 0.6:
            self.network.hold_jobs()
        else:
            self.network.release_jobs()

    def run_any_job(self):
        """Run a job that was ever listed, even if it is blocked or has succeeded."""
        pending = {job.id: job for job in self.network.jobs() if job.state != "undelivered"}
        self.known_jobs |= pending
        if not self.known_jobs:
            return
        job = self.random.choice(list(self.known_jobs.values()))
        if job.id not in pending or pending[job.id].state == "blocked":
            self.expect_refusal(job, "JobBlocked" if job.id in pending else "JobNotPending")
        elif self.network.run_job(job).success:
            self.happened["succeeded"] += 1
            self.expect_refusal(job, "JobNotPending")
        else:
            self.happened["failed"] += 1

    def expect_refusal(self, job, error):
        with pytest.raises(Reverted, match=error):
            self.network.run_job(job)
        self.happened["refused"] += 1

    def resend_any_part(self):
        """Resend a part, even if it has arrived."""
        if self.parts:
            part = self.random.choice(self.parts)
            self.adapter.on[part.source].write.resend(part.destination, part.data)

    def received(self, shard):
        query = {"address": self.recorder.address, "fromBlock": self.start[shard]}
        return [bytes.fromhex(log["data"][2:66]) for log in self.network.shards[shard].rpc("eth_getLogs", query)]

    def check_safety(self):
        for shard in (0, 1):
            received = self.received(shard)
            assert len(received) == len(set(received)), "a job succeeded twice"
            assert set(received) <= set(map(keccak256, self.payloads[shard])), "a job was never sent"
            for destination, payload, earlier in self.ordered:
                if destination == shard and keccak256(payload) in received:
                    assert set(map(keccak256, earlier)) <= set(received[: received.index(keccak256(payload))]), "an ordered job ran early"

    def check_completion(self):
        """Check that all jobs can succeed from here, using only what `jobs` lists. Then undo that."""
        snapshot = self.network.snapshot()
        for recorder in self.recorder.on:
            recorder.write.setMode(Mode.ACCEPT, b"")
        deliver_all(self.network)
        self.network.release_messages()
        self.network.hold_jobs()
        while jobs := self.network.jobs():
            job = next(job for job in jobs if job.state != "blocked")
            outcome = self.network.run_job(job)
            assert outcome.success or job.state == "undelivered", outcome.reason
        self.check_safety()
        for shard in (0, 1):
            assert len(self.received(shard)) == len(self.payloads[shard])
            assert self.network.shards[shard].balance(self.recorder) == self.coins[shard]
            assert self.adapter.on[shard].read.pool() == self.network.shards[shard].balance(self.adapter)
        self.network.revert(snapshot)


@pytest.mark.parametrize("seed", range(int(os.environ.get("ADAPTER_SEEDS", "1"))))
@pytest.mark.parametrize("standard", [STANDARDS[0], *(pytest.param(standard, marks=pytest.mark.release) for standard in STANDARDS[1:])])
def test_each_job_succeeds_at_most_once_and_can_always_still_succeed(network, standard, seed):
    machine = Machine(network, standard, seed)
    weights = {
        machine.send: 4,
        machine.deliver: 10,
        machine.run_any_job: 5,
        machine.change_mode: 2,
        machine.resend_any_part: 2,
        machine.change_hold: 1,
    }
    for step, action in enumerate(machine.random.choices(list(weights), list(weights.values()), k=STEPS), 1):
        action()
        machine.check_safety()
        if step % (STEPS // 2) == 0:
            machine.check_completion()
    print(machine.happened)
    assert seed != 0 or {"skipped", "out of gas", "arrived", "failed", "succeeded", "refused"} <= set(machine.happened)
