"""Brings messages over. All that it needs to know is on the two chains, so it can stop at any time, and several can run."""

from __future__ import annotations

from collections.abc import Iterator

from primitives.errors import UserError
from shard.contracts.artefacts import artefact
from shardnet.apps.bridge.side import BATCH_MAX, GATEWAY, Side
from shardnet.apps.bridge.witness import Witness, load_witness
from shardnet.client.format import counted
from shardnet.client.hints import own_command
from shardnet.client.tracker import NotCompleted


def counts(source: Side, destination: Side) -> tuple[int, int]:
    """Messages that were sent from one side, and that arrived on the other.

    Raises:
        UserError: the source does not have those that arrived.
    """
    received, sent = destination.read("received") or 0, source.read("sent") or 0
    if received == 0:
        return sent, 0
    is_one_history = received <= sent and source.read("accumulators", received) == destination.read("receivedHash")
    if not is_one_history and destination.read("received") == received:  # else another relayer was at work
        why = f"{source.chain.name} does not have the {counted(received, 'messages')} that arrived from it"
        again = "If it began anew or undid blocks, make another"
        raise UserError(f"{why}. {again} bridge with {own_command('bridge up --name NAME')}. If only its node is behind, wait")
    return sent, received


def retry_command(number: int, is_back: bool) -> str:
    """The command line that repeats the call of a message."""
    return own_command(f"bridge retry {number}{' --back' if is_back else ''}")


class Route:
    """One direction of a bridge."""

    def __init__(self, source: Side, destination: Side, *, is_back: bool = False) -> None:
        """`is_back` if it leads to this network. Raises UserError where the bridge does not lead there."""
        self.source, self.destination, self._is_back = source, destination, is_back
        self.witness: Witness = load_witness(source, destination.chain, self._witness_address())
        self._count_max = BATCH_MAX

    def _witness_address(self) -> str:
        """Address of the witness."""
        witness = self.destination.witness
        if witness is None:
            raise UserError(f"the bridge is not connected on {self.destination.chain.name}: {own_command('bridge up --to URL')} does it")
        return witness

    def counts(self) -> tuple[int, int]:
        """See `counts`."""
        return counts(self.source, self.destination)

    def step(self, key: str) -> Iterator[str]:
        """Does what can be done now. Yields what was done."""
        self._witness_address()  # anvil forgets everything when it ends
        self.witness.check()
        sent, received = self.counts()
        yield from self.witness.refresh(key)
        if sent == received:
            return
        count_max, self._count_max = self._count_max, BATCH_MAX
        try:
            last = self.witness.vouch(key, received + 1, count_max)
            if last > received:
                yield from self._deliver(key, received + 1, last)
        except NotCompleted:
            # Receivers can make a transaction fail that delivers more than theirs, with the gas and the time that they use.
            self._count_max = 1
            if self.counts()[1] == received:  # else another relayer was faster
                raise

    def _deliver(self, key: str, first: int, last: int) -> Iterator[str]:
        here, there = self.source.chain.name, self.destination.chain.name
        batch = [(message.sender, message.recipient, message.payload) for message in self.source.messages(first, last)]
        receipt = self.destination.chain.transact(key, GATEWAY, self.destination.gateway, "receive", batch)
        yield f"{len(batch)} message{'s' if len(batch) > 1 else ''} from {here} to {there}"
        topic = "0x" + artefact(GATEWAY).topics["Received"].hex()
        for log in receipt["logs"]:
            if log["address"].lower() == self.destination.gateway and log["topics"][0] == topic:
                number, success = artefact(GATEWAY).decode_event("Received", bytes.fromhex(log["data"][2:]))
                if not success:
                    yield f"the call of message {number} failed on {there}: {retry_command(number, self._is_back)} repeats it"
