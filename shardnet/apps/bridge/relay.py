"""Relays bridge messages. All state is on the two chains, so a relayer can stop at any time, and several can run at once."""

from __future__ import annotations

from collections.abc import Iterator

from primitives.errors import UserError
from shard.contracts.artefacts import artefact
from shardnet.apps.bridge.side import BATCH_MAX, GATEWAY, Side
from shardnet.apps.bridge.witness import Witness, load_witness
from shardnet.client.format import counted
from shardnet.client.hints import own_command
from shardnet.client.sender import NotCompleted


def counts(source: Side, destination: Side) -> tuple[int, int]:
    """Return the (sent, received) message counts for one direction of a bridge. Raise UserError if the two ends conflict."""
    received = destination.read("received") or 0
    sent = source.read("sent") or 0
    if received == 0:
        return sent, 0
    is_one_history = received <= sent and source.read("accumulators", received) == destination.read("receivedHash")
    if not is_one_history and destination.read("received") == received:  # else another relayer delivered meanwhile
        conflict = f"{source.chain.name} has no record of the {counted(received, 'messages')} that the bridge delivered from it"
        command = own_command("bridge up --name NAME")
        raise UserError(f"{conflict}: wait if its node is syncing; after a reset or reorg, create a new bridge with {command}")
    return sent, received


def retry_command(number: int, is_back: bool) -> str:
    """Return the command line that retries a bridge message's failed call."""
    return own_command(f"bridge retry {number}{' --back' if is_back else ''}")


class Route:
    """Relays the messages of one direction of a bridge."""

    def __init__(self, source: Side, destination: Side, *, is_back: bool = False) -> None:
        """Create a relay, or raise UserError if `destination` has no bridge. `is_back` means that it relays towards our own network."""
        self.source = source
        self.destination = destination
        self._is_back = is_back  # towards our network
        self._address = self._witness_address()
        self.witness: Witness = load_witness(source, destination.chain, self._address)
        self._count_max = BATCH_MAX

    def _witness_address(self) -> str:
        """Return the address of the contract that verifies messages on the destination chain. Raise UserError if there is none."""
        witness = self.destination.witness
        if witness is None:
            raise UserError(f"the bridge is not connected on {self.destination.chain.name}: run {own_command('bridge up --to URL')}")
        return witness

    def counts(self) -> tuple[int, int]:
        return counts(self.source, self.destination)

    def step(self, key: str) -> Iterator[str]:
        """Relay the next batch of messages if possible. Yield a line of text for each action taken."""
        if (address := self._witness_address()) != self._address:  # the chain was reset, and the bridge set up again
            self.witness = load_witness(self.source, self.destination.chain, address)
            self._address = address
        self.witness.check()
        sent, received = self.counts()
        yield from self.witness.refresh(key)
        if sent == received:
            return
        # If the destination has undone transfers that were paid out here, delivering its messages again would mint those coins twice.
        counts(self.destination, self.source)
        count_max = self._count_max
        self._count_max = BATCH_MAX
        try:
            last = self.witness.vouch(key, received + 1, count_max)
            if last > received:
                yield from self._deliver(key, received + 1, last)
        except NotCompleted:
            # One receiver's gas or time can make a whole batch fail, so deliver a single message next.
            self._count_max = 1
            if self.counts()[1] == received:  # else another relayer was faster
                raise

    def _deliver(self, key: str, first: int, last: int) -> Iterator[str]:
        here = self.source.chain.name
        there = self.destination.chain.name
        batch = [(message.sender, message.recipient, message.payload) for message in self.source.messages(first, last)]
        receipt = self.destination.chain.transact(key, GATEWAY, self.destination.gateway, "receive", batch)
        yield f"{len(batch)} message{'s' if len(batch) > 1 else ''} from {here} to {there}"
        topic = "0x" + artefact(GATEWAY).topics["Received"].hex()
        for log in receipt["logs"]:
            if log["address"].lower() == self.destination.gateway and log["topics"][0] == topic:
                number, success = artefact(GATEWAY).decode_event("Received", bytes.fromhex(log["data"][2:]))
                if not success:
                    yield f"the call of message {number} failed on {there}: {retry_command(number, self._is_back)} repeats it"
