"""Draws small scenarios for `Register`."""

from functools import partial
from random import Random

from shard.contracts import OUTBOX, OUTBOX_CONTRACT
from shardnet.testing import Step

OPERATIONS = 7
PAID = [f"0x{address:040x}" for address in (0xC0FFEE, 0xC0FFEF, 0xFEE00)]


class Registers:
    """A funded `Register` on each shard."""

    def __init__(self, network):
        self.network = network
        self.on = network.deploy_everywhere("Register").on
        for register in self.on:
            register.shard.send(register, value=10**20)
        # Each Outbox learns the other shards' base fees.
        for source, register in enumerate(self.on):
            network.wait_for_messages(register.write.send(2, 0, 0, [(source + 1) % len(self.on)]))

    def draw(self, seed):
        """Return `explore` with the users and options of a scenario, and a function that describes the state."""
        random = Random(seed)
        failures_max = random.choice((0, 0, 1, 1, 2))
        counts = random.choice(((1, 1), (2, 1)) if failures_max else ((2, 1), (1, 1, 1), (2, 2)))
        messages = [(5, 4, 3)[failures_max]]
        users = {f"user {user}": [self._step(random, user, messages) for _ in range(count)] for user, count in enumerate(counts)}
        recover = [self._step(random, 3, [2]) for _ in range(random.choice((0, 0, 1)))]
        explore = partial(self.network.explore, users, failures_max=failures_max, recover=recover)
        return explore, partial(self._describe, has_logs=random.random() < 0.5)

    def _step(self, random, user, messages):
        """Draw a step. `messages[0]` is the number of messages that the scenario may still send."""
        source = random.randrange(len(self.on))
        route = [source]
        for _ in range(random.choice((1, 1, 2))):
            route.append(random.choice([shard for shard in range(len(self.on)) if shard != route[-1]]))
        kind = random.randrange(3)
        operands = (random.randrange(OPERATIONS), random.randint(1, 3))
        sender = self.network.accounts[user]
        register = self.on[source]
        action = random.choice(("runs", "sends", "sends", "sends", "transfers"))
        needed = {"runs": 0, "transfers": 1, "sends": len(route) - 1 + (kind > 0)}[action]
        if needed > messages[0] or action == "runs":
            return Step(f"runs {operands}", partial(register.write.run, *operands, [], sender=sender), source)
        messages[0] -= needed
        if action == "transfers":
            data = OUTBOX_CONTRACT.encode_call("transfer", route[1], bytes.fromhex(register.address[2:]))
            return Step("transfers", partial(register.shard.send, "0x" + OUTBOX.hex(), data, value=5, sender=sender), source)
        return Step(f"sends {kind} {operands} {route}", partial(register.write.send, kind, *operands, route[1:], sender=sender), source)

    def _describe(self, *, has_logs):
        facts = []
        owners = [*self.network.accounts[:4], self.on[0].address, "0x" + OUTBOX.hex(), *PAID]
        for register in self.on:
            shard = register.shard
            facts += [register.read.value(), register.read.results(), shard.rpc("eth_blockNumber"), *map(shard.balance, owners)]
            logs = shard.rpc("eth_getLogs", {"fromBlock": "0x0", "address": register.address}) if has_logs else []
            facts += [(log["blockNumber"], log["transactionHash"], log["data"]) for log in logs]
        return tuple(facts)
