"""Scenarios for `Courier` on an adapter, and a comparison of their searches with and without `merge_adapter_states`."""

from enum import IntEnum
from functools import partial
from random import Random

import pytest
from eth_abi import encode

from primitives.errors import UserError
from primitives.hashing import keccak256
from shardnet.testing import OrderFailed, Step
from tests.shardnet.adapters.support import NOBODY, hyperlane_metadata, interoperable, lz_options, padded
from tests.shardnet.states.support import STATES, call_data, watching_tasks

Operation = IntEnum("Operation", "ADD MIX SET ADD_IF_EVEN KEEP_OUTPUT KEEP_BALANCE COMPOSE", start=0)
JOB_GAS = 2_000_000
COINS = 10**16
DEV_OPTIONS = ("--quiet", "--base-fee", "7")
"""No block lowers this base fee, so balances in the model equal those on the real chains."""


def encode_call(function, types, *values):
    return keccak256(f"{function}({','.join(types)})".encode())[:4] + encode(types, values)


def run_data(operation, operand, target=NOBODY, coins=0, data=b""):
    return encode_call("run", ["uint8", "uint256", "address", "uint256", "bytes"], operation, operand, target, coins, data)


class Couriers:
    """One adapter, and a funded `Courier` on each shard."""

    def __init__(self, network, standard, is_strict):
        self.network = network
        self.adapter = network.adapter(standard, strict=is_strict)
        self.on = network.deploy_everywhere("Courier").on
        self.address = self.on[0].address
        for courier in self.on:
            courier.shard.send(courier, value=10**20)
        # Each Outbox learns the other shards' base fees.
        for source in range(len(self.on)):
            network.wait_for_messages(self.sends(0, [source, (source + 1) % len(self.on)], Operation.ADD, 0).run())
        # The first step of a scenario then pays more gas than the others.
        for shard in range(len(self.on)):
            self.runs(0, shard, run_data(Operation.SET, 0)).run()

    def sends(self, user, route, operation, operand, own=Operation.ADD):
        """Return a step whose message applies an operation on each further shard of `route`. `own` is the operation of the step itself."""
        payload = run_data(operation, operand)
        for at in reversed(range(1, len(route))):
            message = self._message(route[at], payload)
            payload = run_data(*((own, 1) if at == 1 else (operation, operand)), self.adapter.address, COINS, message)
        return self.runs(user, route[0], payload, f"sends {operation.name} {operand} along {route}")

    def runs(self, user, shard, data, name="runs"):
        return Step(name, partial(self.network.shards[shard].send, self.address, data, sender=self.network.accounts[user + 1]), shard)

    def reads(self, step):
        """Return the ways to read what a merged key forgets, by name. `step` sends a message from shard 0 to shard 1.

        Each has a shard, a contract and its call data. Without data, it stands for the account's balance.
        """
        start = self.network.snapshot()
        self.network.hold_jobs()
        step.run()
        id = int(self.network.jobs()[0].id, 16)
        self.network.revert(start)
        adapter = self.adapter.address
        found = {
            "a job": (1, adapter, call_data("getJob(bytes32)", id)),
            "the pending jobs": (1, adapter, call_data("pendingJobs(uint256)", 0)),
            "a sent message": (0, adapter, call_data("carrierOf(uint32,uint64)", 1, 1)),
            "the pool": (0, adapter, call_data("pool()")),
            "the adapter's balance": (0, adapter, b""),
            "a user's balance": (0, self.network.accounts[1], b""),
        }
        if self.adapter.standard == "hyperlane":
            found["delivered"] = (1, adapter, call_data("delivered(bytes32)", id))
            found["the latest id"] = (0, adapter, call_data("latestDispatchedId()"))
        if self.adapter.standard == "hyperlane" and self.adapter.strict:
            found["the tree"] = (0, self.adapter.on[0].read.requiredHook(), call_data("root()"))
        return found

    def read_by_contract(self, shard, target, data):
        """Return a step in which the contract keeps the result of a read."""
        return self.runs(3, shard, run_data(Operation.KEEP_OUTPUT if data else Operation.KEEP_BALANCE, 0, target, 0, data), "reads")

    def read_by_check(self, shard, target, data):
        """Return a function that makes a read."""
        here = self.network.shards[shard]
        return partial(here.call, target, data) if data else partial(here.balance, target)

    def log_hashes(self):
        logs = self.network.shards[1].rpc("eth_getLogs", {"fromBlock": "0x0", "address": self.address})
        return tuple((log["data"], log["transactionHash"]) for log in logs)

    def describe(self, further=lambda: None):
        """Return the application's state, and the result of `further`."""
        return *[(each.read.value(), each.read.notes(), each.shard.balance(each)) for each in self.on], further()

    def draw(self, seed, *, has_reader):
        """Return the users, the options and the describing function of a small scenario. A reader reads some forgotten data."""
        random = Random(seed)
        shards = range(len(self.on))
        options = random.choice(({}, {}, {}, {"delay_arrivals": True}, {"failures_max": 1}, {"failures_max": 1, "retries": False}))
        routes = [[0, 1], [0, random.choice(shards[1:])]]
        reader = random.choice(("step", "recovery", "check", "check", "logs")) if has_reader else None
        if not options and reader != "step":
            routes += random.choice(([[0, 1]], [[1, 0]], [[shards[-1], 0]], []))
        if len(routes) == 2 and not options.get("delay_arrivals"):
            routes[1] += random.choice(([], [0]))
        operations = [Operation.ADD, Operation.ADD, Operation.ADD, Operation.MIX, Operation.SET, Operation.ADD_IF_EVEN, Operation.COMPOSE]
        own = random.choice((Operation.ADD, Operation.ADD, Operation.ADD, Operation.KEEP_OUTPUT))
        steps = [self.sends(at % 2, route, random.choice(operations), random.randint(1, 3), own) for at, route in enumerate(routes)]
        users = {"alice": steps[::2], "bob": steps[1:2]}
        read = random.choice(list(self.reads(steps[0]).values()))
        if reader == "step":
            users["bob"].append(self.read_by_contract(*read))
        options["recover"] = [self.read_by_contract(*read)] if reader == "recovery" else []
        further = {"check": self.read_by_check(*read), "logs": self.log_hashes}.get(reader, lambda: None)
        return users, options, partial(self.describe, further)

    def compare(self, users, describe, **options):
        """Assert that the merged search has exactly the outcomes of the exact one, and that its way to one of them is real.

        Return the number of outcomes, the exact search's number of states, and the exploration of the merged search.
        """
        explore = self._explorer(users, options)
        outcomes = []
        exact = explore(lambda: outcomes.append(describe()), merge_adapter_states=False)
        # The first is from the serial order on the real chains. Exact keys may grow too, but they never merge with a wrong result.
        serial, *modelled = outcomes
        wanted = next((each for each in reversed(modelled) if each != serial), serial)
        seen = set()

        def is_not_wanted():
            outcome = describe()
            if is_in_model():
                seen.add(outcome)
            return outcome != wanted

        with watching_tasks() as is_in_model, pytest.raises(OrderFailed, match="the check returned False") as raised:
            explore(is_not_wanted)
        assert raised.value.exploration.is_complete
        assert seen >= set(modelled), "the merged search has lost an outcome"
        if seen > set(modelled):
            # An attempt may invent outcomes, provided that the search then starts again and discards them.
            assert explore(lambda: describe() in modelled).is_complete
        return len(set(modelled)), exact.states, raised.value.exploration

    def error_at_limit(self, users, describe, states_max, **options):
        """Return the error of a merged search that exceeds `states_max`. It says why states could not merge fully."""

        def reads():
            describe()

        with pytest.raises(UserError, match="stopped at the limit of states") as raised:
            self._explorer(users, options)(reads, states_max=states_max)
        return str(raised.value)

    def _explorer(self, users, options):
        return partial(self.network.explore, users, **STATES | {"orders_max": 1, "shrink": False, "delay_arrivals": False} | options)

    def _message(self, destination, payload):
        """Return the call data with which the adapter sends a payload to the `Courier` on a shard."""
        id = self.adapter.ids[destination]
        if self.adapter.standard == "hyperlane":
            metadata = hyperlane_metadata(JOB_GAS, self.address)
            return encode_call("dispatch", ["uint32", "bytes32", "bytes", "bytes"], id, padded(self.address), payload, metadata)
        if self.adapter.standard == "erc7786":
            return encode_call("sendMessage", ["bytes", "bytes", "bytes[]"], interoperable(id, self.address), payload, [])
        message = (id, padded(self.address), payload, lz_options(JOB_GAS, composes=[(0, JOB_GAS, 0)]), False)
        return encode_call("send", ["(uint32,bytes32,bytes,bytes,bool)", "address"], message, self.address)
