"""Witnesses: contracts that verify bridge messages from the other chain, either as a light client or by trusting a list of accounts."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import Any, Protocol

from eth_abi import encode
from eth_abi.exceptions import DecodingError
from eth_utils import to_checksum_address

from primitives.errors import UserError
from primitives.hashing import keccak256
from shard.contracts.artefacts import artefact, created_address
from shardnet.apps.bridge.chain import SALT, TRANSACTION_TIMEOUT_SECONDS, BridgedChain, Reverted
from shardnet.apps.bridge.light import MEMBERS_MAX, MEMBERS_ON_SHARDS_MAX, Finality, change_arguments, creation_arguments
from shardnet.apps.bridge.side import GATEWAY, Side, accumulator_slot
from shardnet.client.api.beacon import get_head
from shardnet.client.api.committees import get_finality
from shardnet.client.format import counted
from shardnet.client.hints import own_command
from shardnet.client.sender import load_account
from shardnet.client.tracker import wait_for_value

LIGHT = "kit/beacon_light"
HOLDERS = "kit/holders"
FINALITY_TIMEOUT_SECONDS = 20.0
"""Time to wait for a node to return a finality proof (`beacon_getFinality`) for the bridge's light client contract."""


class Witness(Protocol):
    """A contract on a bridge's destination chain that verifies that the source chain really sent each message."""

    def check(self) -> None:
        """Raise UserError if the contract that verifies bridge messages has stopped for good."""
        ...

    def refresh(self, key: str) -> Iterator[str]:
        """Update the contract that verifies bridge messages, so that it does not go stale while idle. Yield progress messages."""
        ...

    def vouch(self, key: str, first: int, count_max: int) -> int:
        """Prove to the destination chain that bridge messages were sent, starting with message number `first`.

        Return the number of the last message proved, or `first - 1` if none was proved.
        """
        ...

    def trust(self) -> str:
        """Describe the bridge's trust assumption for users: who could forge its messages."""
        ...

    def warning(self) -> str | None:
        """Return a warning if the verification of bridge messages has stopped or is becoming unsafe, and None otherwise."""
        ...


def create_witness(key: str, source: BridgedChain, there: BridgedChain, holders: Sequence[str], needed: int) -> str:
    """Deploy the contract that verifies messages from `source` on the destination chain, `there`. Return its address.

    For a shardnet source, this is a light client. Otherwise it is a multisig that requires `needed` of the accounts in `holders`.
    Raise NotCompleted if the source network finalizes no beacon block in time, and UserError if its committee is too large to verify.
    """
    if source.parameters is None:
        return there.create(key, HOLDERS, (list(holders), needed))
    problem = f"the network of {source.name} has no final beacon block"
    found = wait_for_value(lambda: get_finality(source.rpc, source.shard), problem, TRANSACTION_TIMEOUT_SECONDS)
    count = len(found.members)
    limit = MEMBERS_MAX if there.parameters is None else MEMBERS_ON_SHARDS_MAX
    if count > limit:
        raise UserError(f"{source.name} has {count} beacon validators, but a light client on {there.name} can verify at most {limit}")
    finality = Finality(found)
    return there.create(key, LIGHT, creation_arguments(source.parameters, finality.instance, finality.committee))


def load_witness(source: Side, there: BridgedChain, address: str) -> Witness:
    """Return a client for the contract that verifies bridge messages. Raise UserError if it is not the expected contract."""
    witness = AttesterWitness(source, there, address) if source.chain.parameters is None else LightClientWitness(source, there, address)
    try:
        # Both gateways have the same address.
        is_for_source = there.read(GATEWAY, source.gateway, "peerChain") == source.chain.id
        is_genuine = is_for_source and created_address(SALT, witness.creation()) == address.lower()
    except (Reverted, DecodingError, TypeError):
        is_genuine = False  # the contract lacks the expected functions
    if not is_genuine:
        mismatch = f"the bridge on {there.name} is not set up with the expected verifier for {source.chain.name}"
        # A light client of the network before a reset looks just like a forged one.
        remedy = f"create a new bridge with {own_command('bridge up --to URL --name NAME')}"
        raise UserError(f"{mismatch} (either {source.chain.name} was reset, or the bridge's owner can forge messages): {remedy}")
    return witness


def describe_wait(source: BridgedChain) -> str:
    """Return a phrase for when a message from `source` is final, such as ", after 12 confirmations", or "" if there is no wait."""
    if source.confirmations is None:
        return ", once its block is finalized"
    return f", after {counted(source.confirmations, 'confirmations')}" if source.confirmations else ""


def _last_vouched(source: Side, there: BridgedChain, contract: str, address: str, first: int, last: int) -> int | None:
    """Return the number of the newest bridge message in `first`..`last` that the destination chain has verified, or None."""
    for number in range(last, first - 1, -1):
        word = there.read(contract, address, "word", source.chain.id, source.gateway, accumulator_slot(number))
        if word == source.read("accumulators", number):
            return number
    return None


class LightClientWitness:
    """A light client contract that verifies bridge messages by checking signatures of the source network's beacon committee."""

    def __init__(self, source: Side, there: BridgedChain, address: str) -> None:
        self._source = source
        self._there = there
        self._address = address
        assert source.chain.parameters is not None
        self._parameters = source.chain.parameters
        self._length = int(self._parameters.epoch_length)
        economy = self._parameters.economy
        self._unbonding = None if economy is None else int(economy.unbonding)
        self._refresh_epochs = max(1, (self._unbonding or 0) // 2)
        """The relayer updates the light client after this many epochs, even if there are no messages to relay."""

    def _read(self, method: str, *arguments: object) -> Any:
        return self._there.read(LIGHT, self._address, method, *arguments)

    def _transact(self, key: str, method: str, *arguments: object) -> None:
        self._there.transact(key, LIGHT, self._address, method, *arguments)

    def _finality(self, epoch: int | None = None) -> Finality:
        epoch = self._read("epoch") if epoch is None else epoch
        chain = self._source.chain
        problem = f"{chain.name} does not know the committee of epoch {epoch}, and may belong to a different network than this bridge,"
        # For a moment, the newest block may be final without having a signature of its own.
        return Finality(wait_for_value(lambda: get_finality(chain.rpc, chain.shard, epoch), problem, FINALITY_TIMEOUT_SECONDS))

    def _age(self) -> int:
        """Return how many epochs the light client contract lags behind the beacon chain."""
        head = get_head(self._source.chain.rpc)
        known: int = max(self._read("epoch"), self._read("height") // self._length)
        return head.epoch - known

    def creation(self) -> bytes:
        """Return the init code of a genuine light client. Callers use it to verify the deployed contract's address."""
        first = self._read("FIRST_EPOCH")
        return artefact(LIGHT).creation(creation_arguments(self._parameters, first, self._finality(first).committee))

    def check(self) -> None:
        if self._read("isFrozen"):
            frozen = f"the light client on {self._there.name} is permanently frozen, because it saw two conflicting final blocks"
            raise UserError(f"{frozen}: create a new bridge with {own_command('bridge up --name NAME')}")

    def refresh(self, key: str) -> Iterator[str]:
        """Update the light client contract if it lags by several epochs.

        A stale light client is unsafe: it trusts validators that may have unstaked, and so can no longer be slashed for forging messages.
        """
        if self._unbonding is not None and self._age() >= self._refresh_epochs:
            height = self._follow(key).height
            yield f"the light client on {self._there.name} knows beacon block {height} and the committee of epoch {self._read('epoch')}"

    def _follow(self, key: str) -> Finality:
        """Advance the light client to the newest final block, through as many committee changes as needed."""
        while True:
            finality = self._finality()
            if self._read("heights", finality.header.state_root) == 0:
                self._transact(key, "update", finality.committee, finality.final)
            if finality.successor is not None:
                self._transact(key, "change", *change_arguments(finality.successor))
            if finality.shard is not None:
                return finality
            if finality.successor is None:
                raise UserError(
                    f"the node of {self._source.chain.name} did not return the proof that the light client needs: use another node"
                )

    def vouch(self, key: str, first: int, count_max: int) -> int:
        """Prove to the other chain's light client that bridge messages were sent. Return the number of the last proven message."""
        last = min(self._source.read("sent"), first + count_max - 1)
        known = _last_vouched(self._source, self._there, LIGHT, self._address, first, last)
        if known is not None:
            return known
        finality = self._finality()
        if finality.shard is not None and self._sent_at(finality) < first:
            return first - 1
        finality = self._follow(key)
        last = min(self._sent_at(finality), first + count_max - 1)
        assert finality.shard is not None
        if last < first:
            return first - 1
        number = hex(finality.shard.number)
        slot = accumulator_slot(last)
        chain = self._source.chain
        shard = self._source.chain.shard
        header = bytes.fromhex(chain.rpc.call("debug_getRawHeader", number)[2:])
        proof = chain.rpc.call("eth_getProof", self._source.gateway, ["0x" + slot.hex()], number)
        nodes = [[bytes.fromhex(node[2:]) for node in part] for part in (proof["accountProof"], proof["storageProof"][0]["proof"])]
        self._transact(key, "prove", shard, header, finality.branch, self._source.gateway, slot, *nodes)
        return last

    def _sent_at(self, finality: Finality) -> int:
        assert finality.shard is not None
        return self._source.read("sent", block=hex(finality.shard.number)) or 0

    def trust(self) -> str:
        return f"the validators of its beacon chain (committee of epoch {self._read('epoch')}) and the committee of its shard"

    def warning(self) -> str | None:
        try:
            self.check()
        except UserError as error:
            return str(error)
        age = self._age()
        if self._unbonding is None or age <= self._refresh_epochs:
            return None
        return (
            f"the light client on {self._there.name} last heard from its committee {age} epochs ago. After {self._unbonding}, members "
            f"can have withdrawn their stake, and forge messages without a loss: run {own_command('bridge up --to URL')}"
        )


class AttesterWitness:
    """Client of a multisig contract that accepts a bridge message once enough of its signers (attesters) have confirmed it."""

    def __init__(self, source: Side, there: BridgedChain, address: str) -> None:
        self._source = source
        self._there = there
        self._address = address

    def creation(self) -> bytes:
        """Return this contract's expected init code. Callers derive the address from it to check that the contract is genuine."""
        return artefact(HOLDERS).creation((self.holders(), self._there.read(HOLDERS, self._address, "needed")))

    def check(self) -> None:
        """Do nothing: a fixed list of attesters never expires, so there is nothing to check."""

    def refresh(self, key: str) -> Iterator[str]:
        return iter(())

    def vouch(self, key: str, first: int, count_max: int) -> int:
        """Attest to bridge messages with `key`. Return the sequence number of the last message that has enough attestations."""
        last = self._source.confirmed(first, min(self._source.read("sent"), first + count_max - 1))
        known = _last_vouched(self._source, self._there, HOLDERS, self._address, first, last)
        if known is not None or last < first:
            return known or first - 1
        while self._there.read(HOLDERS, self._address, "word", *(word := self._word(last))) != bytes(32):
            last -= 1
            if last < first:
                stale_attestations = f"the bridge's attesters have vouched for messages that {self._source.chain.name} has since undone"
                raise UserError(f"{stale_attestations}: send any new message over the bridge to make them attest again")
        value = self._source.read("accumulators", last)
        if not self._should_attest(str(load_account(key).address).lower(), (*word, value)):
            return first - 1
        self._there.transact(key, HOLDERS, self._address, "attest", *word, value)
        return _last_vouched(self._source, self._there, HOLDERS, self._address, first, last) or first - 1

    def _word(self, number: int) -> tuple[int, str, bytes]:
        return self._source.chain.id, self._source.gateway, accumulator_slot(number)

    def _should_attest(self, account: str, attestation: tuple[object, ...]) -> bool:

        if account not in self.holders():
            return False
        bits = self._there.read(
            HOLDERS, self._address, "told", keccak256(encode(["uint256", "address", "bytes32", "bytes32"], attestation))
        )
        return not bits >> self.holders().index(account) & 1

    def holders(self) -> list[str]:
        """Return the addresses of the attesters, in lower case."""
        found = list[str]()
        # The contract exposes the list only by index.
        while len(found) < 16:
            try:
                found.append(self._there.read(HOLDERS, self._address, "holders", len(found)).lower())
            except Reverted:
                break
        return found

    def trust(self) -> str:
        named = [to_checksum_address(holder) for holder in self.holders()]
        keys = f"{self._there.read(HOLDERS, self._address, 'needed')} of {len(named)} named keys ({', '.join(named)})"
        return keys + describe_wait(self._source.chain)

    def warning(self) -> str | None:
        return None
