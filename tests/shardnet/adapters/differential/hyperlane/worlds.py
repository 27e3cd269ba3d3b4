"""The two sides of the comparison. They differ only in their core contracts, and in who relays a message."""

from collections.abc import Sequence
from dataclasses import replace

from eth_abi import decode

from primitives.hashing import keccak256
from shardnet.client.adapters.jobs import execute_data, failure_in
from shardnet.testing import Contract, Network
from tests.shardnet.adapters.differential.hyperlane.applications import (
    DEFAULT_MODULE,
    DOMAINS,
    MAILBOX,
    PAYMASTER,
    TREE_HOOK,
    USERS,
    ProbedApplication,
    published,
)
from tests.shardnet.adapters.differential.world import Observation, World, calldata

_DISPATCH = "0x" + keccak256(b"Dispatch(address,uint32,bytes32,bytes)").hex()
_PROCESS_ID = "0x" + keccak256(b"ProcessId(bytes32)").hex()
_EVENT_WITH_TIME = "0x" + keccak256(b"ConsumedFilledLevel(uint256,uint256)").hex()
_RELAYED_GAS = 5_000_000


def dispatched_in(seen: Observation) -> list[bytes]:
    return [decode(["bytes"], bytes.fromhex(event[-1][2:]))[0] for event in seen.events if event[1] == _DISPATCH]


def processed_in(seen: Observation) -> list[bytes]:
    return [bytes.fromhex(event[2][2:]) for event in seen.events if event[1] == _PROCESS_ID]


class MailboxWorld(World):
    """Two shards with a mailbox and the probed application."""

    def __init__(self, network: Network) -> None:
        self.apps = [ProbedApplication(network, shard) for shard in (0, 1)]
        super().__init__(network, [*USERS, *self.apps[0].hooks.values()])

    def is_visible(self, log: dict) -> bool:
        return super().is_visible(log) and _EVENT_WITH_TIME not in log["topics"]

    def set_module(self, shard: int, output: bytes) -> None:
        """Choose the output of the probe's `interchainSecurityModule`."""
        assert self.send(shard, self.apps[shard].probe.address, calldata("setModule(bytes)", output)).is_success

    def process(self, shard: int, metadata: bytes, message: bytes, sender: str, value: int = 0) -> Observation:
        return self.send(shard, MAILBOX, calldata("process(bytes,bytes)", metadata, message), sender=sender, value=value)


class AdapterWorld(MailboxWorld):
    def __init__(self, network: Network) -> None:
        self.mailbox = network.adapter("hyperlane", address=MAILBOX, ids=DOMAINS, strict=True)
        network.hold_jobs()
        super().__init__(network)

    def relay(self, shard: int, candidates: Sequence[bytes], message: bytes, sender: str) -> Observation:
        """Run a message's job, which finds its own metadata."""
        seen = self.send(shard, MAILBOX, execute_data("0x" + keccak256(message).hex(), _RELAYED_GAS), sender=sender)
        assert seen.is_success, f"the job did not run: {seen.output.hex()}"
        failure = failure_in(seen.receipt["logs"][-1])
        return replace(seen, output=b"") if failure is None else replace(_failed_relay(failure, candidates), events=seen.events)


class PublishedWorld(MailboxWorld):
    def __init__(self, network: Network) -> None:
        for shard in (0, 1):
            _deploy_core(network, shard)
        super().__init__(network)

    def send(self, shard: int, to: str, data: bytes, *, sender: str | None = None, value: int = 0) -> Observation:
        """Also attest the dispatched messages, as validators would."""
        seen = super().send(shard, to, data, sender=sender, value=value)
        for message in dispatched_in(seen):
            super().send(1 - shard, DEFAULT_MODULE, calldata("attest(bytes32)", keccak256(message)))
        return seen

    def relay(self, shard: int, candidates: Sequence[bytes], message: bytes, sender: str) -> Observation:
        """Process a message with each candidate as its metadata. Return the first success, or else the failure."""
        for metadata in candidates:
            seen = self.process(shard, metadata, message, sender)
            if seen.is_success:
                return seen
        return _failed_relay(seen.output, candidates)


def _failed_relay(reason: bytes, candidates: Sequence[bytes]) -> Observation:
    """Return a failure. Its reason is compared only if it cannot depend on the relayer's choice of metadata."""
    return Observation(False, reason if len(candidates) == 1 else b"")


def _deploy_core(network: Network, shard: int) -> None:
    """Put the published contracts at the adapter's addresses, with its prices and without an owner."""

    def place(artifact, address: str, *args: object) -> Contract:
        rpc = network.shards[shard].rpc
        original = network.create(artifact, args, shard=shard)
        rpc("anvil_setCode", address, rpc("eth_getCode", original.address, "latest"))
        return network.contract_at(artifact, address).on[shard]

    owner = network.accounts[0]
    mailbox = place(published("Mailbox"), MAILBOX, DOMAINS[shard])
    paymaster = place(published("InterchainGasPaymaster"), PAYMASTER)
    oracle = network.create(published("StorageGasOracle"), shard=shard)
    oracle.write.setRemoteGasData((DOMAINS[1 - shard], 10**10, 10**9))
    paymaster.write.initialize(owner, MAILBOX)
    paymaster.write.setDestinationGasConfigs([(DOMAINS[1 - shard], (oracle, 150_000))])
    paymaster.write.renounceOwnership()
    mailbox.write.initialize(
        owner, place("AttestedModule", DEFAULT_MODULE), paymaster, place(published("MerkleTreeHook"), TREE_HOOK, MAILBOX)
    )
    mailbox.write.renounceOwnership()
