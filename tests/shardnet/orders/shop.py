"""The steps and checks that the JSON files in this folder name."""

import json
from itertools import count
from pathlib import Path

from primitives.dev_accounts import COIN
from primitives.hashing import keccak256
from shard.contracts import OUTBOX, OUTBOX_CONTRACT
from shardnet.client.abis import Contract
from shardnet.testing import Network, Step
from tests.e2e.harness import ROOT

CASES = [
    case
    for name in ("cases.json", "failure_cases.json", "state_cases.json")
    for case in json.loads(Path(__file__).with_name(name).read_text())
]
TICKETS = ROOT / "docs" / "examples" / "tickets" / "Tickets.json"
SINK = "0x" + "a7" * 20
"""An application that returns 1, except from a call with two arguments, such as `nextNonce`."""
COUNTING_SINK = "0x" + "a8" * 20
"""An application that returns 1 from every call, including `nextNonce`."""
REJECTING_SINK = "0x" + "a9" * 20
ORDERED_OPTIONS = bytes.fromhex(f"000301001101{200_000:032x}01000104")
STAMP = "0x" + "aa" * 20
"""A contract that stores the time in slot 0, and the seconds since its previous call in slot 1."""
ASSERTING = "0x" + "ab" * 20
"""A contract that fails like a Solidity `assert`. Only a call with three arguments, such as `allowInitializePath`, returns 1."""
MAILBOX = "0x" + "ac" * 20
"""A contract that logs a message as Hyperlane's mailbox does. Nothing relays it."""
REVERTING = Contract("Reverting", (), "5f5ffd")
"""A contract whose constructor reverts."""
_OUTBOX = "0x" + OUTBOX.hex()
_TRANSFER = OUTBOX_CONTRACT.encode_call("transfer", 1, bytes.fromhex(SINK[2:]))
_ASSERTING_CALL = OUTBOX_CONTRACT.encode_call("send", 1, bytes.fromhex(ASSERTING[2:]), 0, 100_000, bytes.fromhex(SINK[2:]), b"")


class Shop:
    """A shop with three tickets on shard 1, and applications for the adapters."""

    def __init__(self, network: Network) -> None:
        self.network = network
        self.on = network.deploy_everywhere(TICKETS).on
        self.endpoint = network.adapter("layerzero", strict=False)
        self.eid = self.endpoint.ids[1]
        for address, code in {SINK: "0x60443614155f5260205ff3", COUNTING_SINK: "0x60015f5260205ff3", REJECTING_SINK: "0x5f5ffd"}.items():
            network.shards[1].rpc("anvil_setCode", address, code)
        network.shards[0].rpc("anvil_setCode", STAMP, "0x5f544203600155425f55")
        network.shards[0].rpc("anvil_setCode", MAILBOX, f"0x60017f{keccak256(b'DispatchId(bytes32)').hex()}5f5fa2")
        for shard in network.shards:
            shard.rpc("anvil_setCode", ASSERTING, "0x60643614601857634e487b715f5260016020526024601cfd5b60015f5260205ff3")

    def gap(self) -> int:
        return int(self.network.shards[0].rpc("eth_getStorageAt", STAMP, "0x1", "latest"), 16)

    def step(self, name: str, user: int) -> Step:
        network = self.network
        sender = network.accounts[user]

        def buy():
            return self.on[0].write.buy(2, value=3 * COIN, sender=sender)

        async def buy_later():
            buy()

        def buy_again():
            return [buy() for each in self.on[0].events("Completed") if not each.args["success"]]

        def has_bob_paid():
            return network.shards[0].rpc("eth_getTransactionCount", network.accounts[1], "latest") != "0x0"

        def pay(shard=0):
            return network.shards[shard].send(sender, value=1, sender=sender)

        def send(to, options):
            return self.endpoint.on[0].write.send((self.eid, bytes(12) + bytes.fromhex(to[2:]), b"", options, False), sender, value=COIN)

        calls = count()
        actions = {
            "buys": (buy, 0),
            "forgets the fee": (lambda: self.on[0].write.buy(2, sender=sender), 0),
            "pays": (pay, 0),
            "pays on the wrong shard": (lambda: pay(1), 0),
            "forgets to await": (buy_later, 0),
            "forgets to call": (lambda: buy, 0),
            "yields": (lambda: (buy() for _ in "x"), 0),
            "peeks": (lambda: (self.on[1].read.sold(), pay()), 0),
            "waits a day": (lambda: (network.shards[0].rpc("evm_increaseTime", 86_400), pay()), 0),
            "delivers": (lambda: (buy(), network.deliver_message(0, 1)), None),
            "releases messages": (lambda: (network.release_messages(), pay()), None),
            "releases jobs": (lambda: (network.release_jobs(), pay()), None),
            "sends": (lambda: send(SINK, ORDERED_OPTIONS[:-4]), 0),
            "sends two": (lambda: [send(SINK, ORDERED_OPTIONS[:-4]) for _ in "12"], 0),
            "sends in order": (lambda: send(SINK, ORDERED_OPTIONS), 0),
            "sends to nextNonce": (lambda: send(COUNTING_SINK, ORDERED_OPTIONS), 0),
            "is rejected in order": (lambda: send(REJECTING_SINK, ORDERED_OPTIONS), 0),
            "buys again if refused": (buy_again, None),
            "buys again if bob has paid": (lambda: has_bob_paid() and buy_again(), None),
            "sends coins": (lambda: network.shards[0].send(_OUTBOX, _TRANSFER, value=1, sender=sender), 0),
            "counts": (lambda: network.shards[0].send(sender, value=next(calls), sender=network.accounts[9]), 0),
            "asserts if bob has paid": (lambda: network.shards[0].send(ASSERTING, sender=sender) if has_bob_paid() else pay(), 0),
            "asserts that time has passed": (lambda: pay() if self.gap() else network.shards[0].send(ASSERTING, sender=sender), 0),
            "sends a call that asserts": (lambda: network.shards[0].send(_OUTBOX, _ASSERTING_CALL, value=COIN, sender=sender), 0),
            "sends a job that asserts": (lambda: send(ASSERTING, ORDERED_OPTIONS[:-4]), 0),
            "dispatches": (lambda: network.shards[0].send(MAILBOX, sender=sender), 0),
            "deploys": (lambda: network.deploy(TICKETS, shard=0, salt=9, sender=sender), None),
            "deploys badly if bob has paid": (lambda: network.deploy(REVERTING, shard=0) if has_bob_paid() else pay(), None),
            "creates badly if bob has paid": (lambda: network.create(REVERTING, shard=0) if has_bob_paid() else pay(), None),
            "stamps": (lambda: network.shards[0].send(STAMP, sender=sender), 0),
            "stamps if bob has paid": (lambda: has_bob_paid() and network.shards[0].send(STAMP, sender=sender), 0),
            "lowers the gas limit": (lambda: network.shards[1].rpc("evm_setBlockGasLimit", hex(3_000_000)), None),
        }
        return Step(name, *actions[name])

    def check(self, name: str | None):
        def alice_has_tickets():
            return self.on[1].read.ticketsOf(self.network.accounts[0]) == 2

        async def check_later():
            return alice_has_tickets()

        def fail_then_revert():
            if next(calls):
                self.network.revert(snapshot)
            return False

        calls = count()
        snapshot = self.network.snapshot()
        return {
            None: None,
            "passes": lambda: True,
            "fails": lambda: False,
            "alice has tickets": alice_has_tickets,
            "no job is left": lambda: not self.network.jobs(),
            "nothing is sold": lambda: self.on[1].read.sold() == 0,
            "a sale is logged": lambda: len(self.on[0].events("Completed")) > 0,
            "time has passed": lambda: self.gap() > 0,
            "no short gap": lambda: not 0 < self.gap() < 1000,
            "a value": True,
            "forgets to await": check_later,
            "forgets to call": lambda: alice_has_tickets,
            "yields": lambda: (False for _ in "x"),
            "zero": lambda: 0,
            "a list": lambda: (False, "a reason"),
            "fails, then reverts the network": fail_then_revert,
        }[name]

    def explore(self, case: dict, runner=None, **options):
        """Run a case with further options. `runner` takes the place of the network."""
        users = {user: [self.step(name, at) for name in names] for at, (user, names) in enumerate(case["users"].items())}
        invariant = self.check(case.get("invariant", "passes"))
        options |= {"recover": [self.step(name, 0) for name in case.get("recover", ())]}
        always = self.check(case.get("always"))
        return (runner or self.network).explore(users, invariant, always=always, **case.get("options", {}) | options)
