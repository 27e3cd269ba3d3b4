"""Draws the calls of applications and relayers. Every function in the published ABIs is drawn."""

import json
from collections.abc import Callable, Iterator
from dataclasses import replace
from functools import partial
from itertools import cycle
from random import Random

from primitives.dev_accounts import TEST_ACCOUNTS
from primitives.hashing import keccak256
from shard.contracts.artefacts import abi_type
from tests.shardnet.adapters.differential.hyperlane import differences, values
from tests.shardnet.adapters.differential.hyperlane.applications import (
    DOMAINS,
    MAILBOX,
    OWNER,
    PAYMASTER,
    TREE_HOOK,
    TRUSTED_RELAYER,
    USERS,
    VALIDATOR,
    aggregated,
    published,
    signed_checkpoint,
)
from tests.shardnet.adapters.differential.hyperlane.values import mostly
from tests.shardnet.adapters.differential.hyperlane.worlds import MailboxWorld, PublishedWorld, dispatched_in, processed_in
from tests.shardnet.adapters.differential.runner import DrawnCall, ListedDifference
from tests.shardnet.adapters.differential.world import Observation, calldata
from tests.shardnet.adapters.support import NOBODY, padded

WEIGHTS = {"dispatch": 32, "quote": 7, "process": 16, "relay": 15, "pay": 5, "hook": 6, "module_of": 3, "pause": 3, "other": 13}
"""The share of each kind of call. Each has a method of that name."""
_DISPATCH_TYPES = ("uint32", "bytes32", "bytes", "bytes", "address")
_DRAWN_APART = ("dispatch", "quoteDispatch", "process", "payForGas", "postDispatch", "recipientIsm")
_DIFFERING = {"deployedBlock": differences.NO_BLOCK, "destinationGasConfigs": differences.OWN_ORACLE, "claim": differences.POOL}
_BOTH = aggregated(b"", b"")
_UNSIGNED_METADATA = {
    "all": [_BOTH],
    "routing": [_BOTH],
    "signed": [_BOTH],
    "any": [aggregated(None, b"", None), aggregated(None, None, b"")],
    "two": [aggregated(b"", b"", None), aggregated(b"", None, _BOTH), aggregated(None, b"", _BOTH)],
}
"""All metadata that a relayer without keys can try. That of other modules is empty."""


class MailboxCalls:
    """Draws calls from the messages so far. Only the published world is consulted, for quotes."""

    def __init__(self, world: PublishedWorld) -> None:
        self._world = world
        self._app = world.apps[0]
        self._probe = self._app.probe.address
        self._messages: tuple[list[bytes], list[bytes]] = ([], [])
        """The dispatched messages, by destination shard."""
        self._processed: set[bytes] = set()
        self._functions = cycle(_other_functions())
        self._module_outputs = {name: padded(address) for name, address in self._app.modules.items()} | {
            "zero": bytes(32),
            "empty": b"",
            "reverting": b"\0",
            "short": bytes(31),
            "dirty": b"\1" * 32,
            "long": padded(self._probe) + b"\1",
            "account": padded(OWNER),
        }

    def draw(self, random: Random) -> DrawnCall:
        shard = random.randrange(2)
        (kind,) = random.choices(list(WEIGHTS), list(WEIGHTS.values()))
        if not all(map(self._pending, (0, 1))):
            return self.dispatch(random, shard)
        return getattr(self, kind)(random, shard)

    def quote(self, random: Random, shard: int) -> DrawnCall:
        args = self._dispatch_arguments(random, shard)
        sender = random.choice(USERS)
        return DrawnCall("quote", (shard, *args), lambda world: world.call(shard, MAILBOX, _overload("quoteDispatch", args), sender=sender))

    def dispatch(self, random: Random, shard: int) -> DrawnCall:
        args = self._dispatch_arguments(random, shard)
        user = random.choice(USERS)
        sender = mostly(random, user, [self._probe], 0.8)
        value = self._payment(random, shard, MAILBOX, _overload("quoteDispatch", args), sender)
        data = _overload("dispatch", args)
        target = (MAILBOX, data) if sender == user else (self._probe, calldata("forward(bytes)", data))
        metadata = args[3] if len(args) > 3 else b""
        gas = int.from_bytes(metadata[34:66]) if len(metadata) >= 66 else 0
        difference = None if args[0] == DOMAINS[1 - shard] else differences.ONLY_SHARDS
        if len(args[2]) > values.BODY_BYTES_MAX or gas > values.JOB_GAS_MAX:
            difference = differences.SIZE_LIMITS
        shown = (sender, value, *args)
        return self._recorded("dispatch", shard, shown, lambda world: world.send(shard, *target, sender=user, value=value), difference)

    def process(self, random: Random, shard: int) -> DrawnCall:
        message = mostly(random, random.choice(self._pending(shard)), [*self._messages[shard], self._messages[1 - shard][-1]])
        module = self._module(random)
        metadata = random.choice(_UNSIGNED_METADATA.get(module, [b""]))
        if module in ("multisig", "signed"):
            signed = signed_checkpoint(message, mostly(random, VALIDATOR, [TEST_ACCOUNTS[0]], 0.7).key)
            metadata = signed if module == "multisig" else aggregated(signed, b"for the probe")
        metadata = mostly(random, metadata, [b"", b"junk", bytes(24)])
        message = mostly(random, message, [values.damaged(random, message)], 0.75)
        args = (metadata, message, random.choice(USERS), random.choice([0, 0, 12345]))
        run = self._with_module(shard, module, lambda world: world.process(shard, *args))
        return self._recorded("process", shard, (module, *args), run)

    def relay(self, random: Random, shard: int) -> DrawnCall:
        message = random.choice(self._pending(shard))
        module = self._module(random)
        sender = random.choice(USERS[:2])
        is_explained = module in ("multisig", "signed", "account") or (module == "trusted" and sender != TRUSTED_RELAYER)
        difference = differences.RELAYER_REASONS if is_explained or message[45:77] == padded(OWNER) else None
        run = self._with_module(shard, module, lambda world: world.relay(shard, _UNSIGNED_METADATA.get(module, [b""]), message, sender))
        return self._recorded("relay", shard, (module, sender, message), run, difference)

    def pay(self, random: Random, shard: int) -> DrawnCall:
        purchase = (values.draw_domain(random, shard), values.draw_gas(random))
        value = self._payment(random, shard, PAYMASTER, calldata("quoteGasPayment(uint32,uint256)", *purchase))
        args = (random.randbytes(32), *purchase, random.choice([*USERS, NOBODY, self._probe]))
        data = calldata("payForGas(bytes32,uint32,uint256,address)", *args)
        return DrawnCall("pay", (shard, value, *args), lambda world: world.send(shard, PAYMASTER, data, sender=USERS[0], value=value))

    def hook(self, random: Random, shard: int) -> DrawnCall:
        """Draw a direct call of one of the mailbox's hooks, as an application's own hook makes it."""
        hook = random.choice([PAYMASTER, TREE_HOOK])
        latest = self._messages[1 - shard][-1]
        args = (values.draw_metadata(random, self._probe), mostly(random, latest, [values.damaged(random, latest)], 0.65))
        quote = calldata("quoteDispatch(bytes,bytes)", *args)
        value = self._payment(random, shard, hook, quote)

        def run(world: MailboxWorld) -> Observation:
            seen = world.send(shard, hook, calldata("postDispatch(bytes,bytes)", *args), sender=USERS[0], value=value)
            return replace(seen, details=world.call(shard, hook, quote))

        return DrawnCall("hook", (shard, hook, value, *args), run)

    def module_of(self, random: Random, shard: int) -> DrawnCall:
        module = mostly(random, self._module(random), ["short", "dirty"], 0.6)
        data = calldata("recipientIsm(address)", mostly(random, self._probe, [NOBODY, OWNER, MAILBOX, TREE_HOOK]))
        return DrawnCall(
            "module_of", (shard, module, data), self._with_module(shard, module, lambda world: world.call(shard, MAILBOX, data))
        )

    def pause(self, random: Random, shard: int) -> DrawnCall:
        to = random.choice([self._app.hooks, self._app.modules])["pausable"]
        function = random.choice(["pause()", "unpause()"])
        return DrawnCall("pause", (shard, to, function), lambda world: world.send(shard, to, calldata(function), sender=OWNER))

    def other(self, random: Random, shard: int) -> DrawnCall:
        """Draw arguments for the next of the remaining functions."""
        to, entry = next(self._functions)
        by_type = {
            "uint32": values.draw_domain(random, random.choice([shard, shard, 1 - shard])),
            "uint256": values.draw_gas(random),
            "bytes32": keccak256(random.choice(self._messages[shard])),
            "bytes": values.draw_metadata(random, self._probe),
            "address": self._probe,
            "tuple[]": [],
        }
        name = entry["name"]
        args = [by_type[each["type"]] for each in entry["inputs"]]
        data = calldata(f"{name}({','.join(map(abi_type, entry['inputs']))})", *args)
        is_view = entry["stateMutability"] in ("view", "pure")

        def run(world: MailboxWorld) -> Observation:
            seen = world.call(shard, to, data)
            # The worlds have other block numbers. The probe compares this one with its own block.
            return replace(seen, output=b"", details=any(seen.output)) if name == "processedAt" else seen

        return DrawnCall("other", (shard, to, name, *args), run, difference=_DIFFERING.get(name, None if is_view else differences.NO_OWNER))

    def _dispatch_arguments(self, random: Random, shard: int) -> tuple:
        probe = padded(self._probe)
        # A hook runs on the origin, and the other roles on the destination, so each of these calls can succeed.
        calls = [_overload("dispatch", (domain, probe, b"reply")) for domain in DOMAINS]
        calls += [calldata("process(bytes,bytes)", b"", each) for each in self._pending(1 - shard)[-2:] if len(each) < 1000]
        recipient = mostly(random, probe, [padded(OWNER), padded(PAYMASTER), b"\1" + probe[1:]], 0.92)
        hook = random.choice([*self._app.hooks.values(), self._probe, NOBODY, OWNER])
        args = (
            values.draw_domain(random, shard),
            recipient,
            values.draw_body(random, calls),
            values.draw_metadata(random, self._probe),
            hook,
        )
        return args[: random.choice([3, 4, 4, 5, 5, 5])]

    def _payment(self, random: Random, shard: int, to: str, quote: bytes, sender: str | None = None) -> int:
        seen = self._world.call(shard, to, quote, sender=sender)
        return values.draw_payment(random, int.from_bytes(seen.output) if seen.is_success else 10**15)

    def _module(self, random: Random) -> str:
        return random.choice([*self._module_outputs, *self._app.modules])

    def _with_module(self, shard: int, module: str, action: Callable) -> Callable:
        def run(world: MailboxWorld) -> Observation:
            world.set_module(shard, self._module_outputs[module])
            return action(world)

        return run

    def _pending(self, shard: int) -> list[bytes]:
        """Return the latest messages that are not processed. Older ones are mostly those that can never succeed."""
        return [each for each in self._messages[shard][-12:] if keccak256(each) not in self._processed]

    def _recorded(self, kind: str, shard: int, shown: tuple, run: Callable, difference: ListedDifference | None = None) -> DrawnCall:
        return DrawnCall(kind, (shard, *shown), run, partial(self._record, shard), difference)

    def _record(self, shard: int, seen: Observation) -> None:
        self._messages[1 - shard].extend(dispatched_in(seen))
        self._processed.update(processed_in(seen))


def _overload(name: str, args: tuple) -> bytes:
    return calldata(f"{name}({','.join(_DISPATCH_TYPES[: len(args)])})", *args)


def _other_functions() -> Iterator[tuple[str, dict]]:
    for address, name in ((MAILBOX, "Mailbox"), (PAYMASTER, "InterchainGasPaymaster"), (TREE_HOOK, "MerkleTreeHook")):
        for entry in json.loads(published(name).read_text())["abi"]:
            if entry["type"] == "function" and entry["name"] not in _DRAWN_APART:
                yield address, entry
