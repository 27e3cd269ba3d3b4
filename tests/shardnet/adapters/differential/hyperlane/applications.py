"""Deploys an application's own hooks and security modules, mostly from Hyperlane's bytecode, and encodes their inputs."""

from enum import IntEnum
from pathlib import Path

from eth_account import Account
from eth_account.messages import encode_defunct

from primitives.dev_accounts import COIN, TEST_ACCOUNTS
from primitives.hashing import keccak256
from shardnet.testing import Contract, Network
from tests.shardnet.adapters.applications import PUBLISHED
from tests.shardnet.adapters.support import padded

MAILBOX = "0x" + "4d" * 20
PAYMASTER, TREE_HOOK, DEFAULT_MODULE = (
    "0x" + keccak256(b"\xd6\x94" + bytes.fromhex(MAILBOX[2:]) + bytes([nonce]))[12:].hex() for nonce in (1, 2, 3)
)
DOMAINS = (10, 8453)
USERS = [each.address for each in TEST_ACCOUNTS[1:4]]
TRUSTED_RELAYER = USERS[0]
OWNER = TEST_ACCOUNTS[4].address
VALIDATOR = TEST_ACCOUNTS[5]
DAILY_LIMIT = 86_400
LIMITED_AMOUNT = 43_000
"""Fits a rate limit twice, and a third time only after half a day. So the clocks of the worlds need not agree."""


class Reaction(IntEnum):
    ACCEPT = 0
    REVERT = 1
    REVERT_WITHOUT_DATA = 2
    DECLINE = 3
    CALL_MAILBOX = 4
    BURN_GAS = 5
    WORK = 6


def published(name: str) -> Path:
    return PUBLISHED / "5.8.0" / f"{name}.json"


def probe_body(recipient: int = 0, hook: int = 0, module: int = 0, amount: int = 0, call: bytes = b"") -> bytes:
    """Return a body with the probe's reaction in each role. Rate limits read `amount`, and `call` is for `CALL_MAILBOX`."""
    return bytes([recipient, hook, module]).ljust(32, b"\0") + amount.to_bytes(32) + call


def signed_checkpoint(message: bytes, key: str) -> bytes:
    """Return the metadata of a multisig module that checks message ids. Such a module accepts any signed root."""
    checkpoint = bytes(32) + message[1:5]
    domain = keccak256(message[5:9] + padded(TREE_HOOK) + b"HYPERLANE")
    signed = Account.sign_message(encode_defunct(keccak256(domain + checkpoint + keccak256(message))), key)
    return padded(TREE_HOOK) + checkpoint + bytes(signed.signature)


def aggregated(*parts: bytes | None) -> bytes:
    """Return the metadata of an aggregation module. None leaves a member out."""
    ranges = b""
    start = 8 * len(parts)
    for part in parts:
        ranges += bytes(8) if part is None else start.to_bytes(4) + (start + len(part)).to_bytes(4)
        start += len(part or b"")
    return ranges + b"".join(filter(None, parts))


class ProbedApplication:
    """The probe with all hooks and modules on one shard. Their addresses are the same on each shard of each world."""

    def __init__(self, network: Network, shard: int) -> None:
        self._network = network
        self._shard = shard
        self.probe = network.create("HyperlaneProbe", [MAILBOX, 6], shard=shard, value=COIN, sender=OWNER)
        self.hooks = self._deploy_hooks()
        self.modules = self._deploy_modules()

    def create(self, name: str, *args: object) -> Contract:
        return self._network.create(published(name), args, shard=self._shard, sender=OWNER)

    def _deploy_hooks(self) -> dict[str, str]:
        hooks = {
            "probe": self.probe.address,
            "paymaster": PAYMASTER,
            "tree": TREE_HOOK,
            "fee": self.create("ProtocolFee", 777, 777, OWNER, OWNER).address,
            "pausable": self.create("PausableHook").address,
            "limited": self.create("RateLimitedHook", MAILBOX, DAILY_LIMIT).address,
            "routing": self.create("FallbackDomainRoutingHook", MAILBOX, OWNER, PAYMASTER).address,
        }
        members = [hooks[name] for name in ("paymaster", "fee", "probe")]
        return hooks | {"aggregation": from_factory(self.create("StaticAggregationHookFactory"), members)}

    def _deploy_modules(self) -> dict[str, str]:
        routing = self.create("DomainRoutingIsm")
        modules = {
            "probe": self.probe.address,
            "pausable": self.create("PausableIsm", OWNER).address,
            "limited": self.create("RateLimitedIsm", MAILBOX, DAILY_LIMIT, self.probe).address,
            "trusted": self.create("TrustedRelayerIsm", MAILBOX, TRUSTED_RELAYER).address,
            "fallback": self.create("DefaultFallbackRoutingIsm", MAILBOX).address,
            "multisig": from_factory(self.create("StaticMessageIdMultisigIsmFactory"), [VALIDATOR.address], 1),
            "routing": routing.address,
        }
        factory = self.create("StaticAggregationIsmFactory")
        for name, threshold, members in (
            ("all", 2, ["fallback", "probe"]),
            ("any", 1, ["multisig", "trusted", "fallback"]),
            ("two", 2, ["limited", "pausable", "all"]),
            ("signed", 2, ["multisig", "probe"]),
        ):
            modules[name] = from_factory(factory, [modules[each] for each in members], threshold)
        # Messages from shard 1 have no route.
        routing.write.initialize(OWNER, [DOMAINS[0]], [modules["all"]], sender=OWNER)
        return modules


def from_factory(factory: Contract, *args: object) -> str:
    factory.write.deploy(*args, sender=OWNER)
    return factory.read.getAddress(*args)
