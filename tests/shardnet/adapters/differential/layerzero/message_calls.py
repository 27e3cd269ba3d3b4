"""Draws the calls that send, run and discard messages. A draw may read the published side, to find arguments that can succeed."""

from collections.abc import Callable
from dataclasses import replace
from random import Random

from primitives.dev_accounts import COIN
from tests.shardnet.adapters.differential.layerzero import deployment as at
from tests.shardnet.adapters.differential.layerzero.deployment import EIDS, encoded, logged
from tests.shardnet.adapters.differential.layerzero.packets import ExecutorTerms, SentPacket
from tests.shardnet.adapters.differential.layerzero.values import PAYEES, draw_options, mostly
from tests.shardnet.adapters.differential.layerzero.worlds import RETRY_GAS, LayerZeroWorld, PublishedWorld
from tests.shardnet.adapters.differential.runner import DrawnCall
from tests.shardnet.adapters.differential.world import Observation
from tests.shardnet.adapters.support import lz_options, padded

_RECEIVERS = (padded(at.APP), b"\1" + padded(at.SECOND_APP)[1:])
"""LayerZero ignores the first 12 bytes of a receiver, except in the guid."""


class MessageCalls:
    """Each public method draws one kind of call. All but `quote` and `send` need an earlier message."""

    def __init__(self, published: PublishedWorld) -> None:
        self._published = published
        self.packets: list[SentPacket] = []
        self._open: list[SentPacket] = []
        self._composes: list[tuple] = []

    def quote(self, random: Random) -> DrawnCall:
        args = (self._params(random, valid_share=0.2), random.choice([at.ALICE, at.BOB]))
        return DrawnCall("quote", args, lambda world: world.read(0, "quote", *args))

    def send(self, random: Random) -> DrawnCall:
        sender = random.choice([at.ALICE, at.BOB])
        params = self._params(random, valid_share=0.85)
        fee = self._published.number(0, "quote", params, sender) or COIN
        args = (sender, params, random.choice(PAYEES), mostly(random, fee, fee + 1, fee + 2, fee + COIN, fee - 1, 0, share=0.6))
        return DrawnCall("send", args, lambda world: world.send_message(*args), self._note_packet)

    def execute(self, random: Random) -> DrawnCall:
        packet = self._packet(random)
        return self._on_path("execute", packet, (), lambda world: world.execute(packet))

    def commit(self, random: Random) -> DrawnCall:
        packet = mostly(random, self._packet(random), *self.packets, share=0.7)
        header = packet.header
        if random.random() < 0.7:
            return self._on_path("commitVerification", packet, (), lambda world: world.commit(packet))
        header = random.choice(
            [header, header[1:], b"\2" + header[1:], header[:45] + bytes(4) + header[49:], header[:9] + bytes(4) + header[13:]]
        )
        return self._write(packet, at.BOB, "commitVerification", header, bytes(32), to=at.RECEIVE_LIBRARY)

    def attest(self, random: Random) -> DrawnCall:
        packet = self._packet(random)
        vote = encoded("ReceiveUln302", "verify", packet.header, mostly(random, packet.hash, bytes(32)), random.choice([0, 1, 5]))
        direct = encoded("EndpointV2", "verify", packet.origin, packet.receiver, packet.hash)
        args = mostly(random, (at.RECEIVE_LIBRARY, vote), (at.ENDPOINT, direct), share=0.65)
        return replace(self._write(packet, at.BOB, "forward", *args, to=at.WORKER), kind="verify")

    def receive(self, random: Random) -> DrawnCall:
        packet = self._packet(random)
        args = (
            packet.origin,
            packet.receiver,
            packet.guid,
            mostly(random, packet.message, b"other"),
            random.randbytes(random.randrange(3)),
        )
        return self._write(packet, at.BOB, "lzReceive", *args, value=random.choice([0, 3, packet.terms.value]))

    def clear(self, random: Random) -> DrawnCall:
        packet = self._packet(random)
        args = (packet.receiver, packet.origin, mostly(random, packet.guid, bytes(32)), packet.message)
        return self._write(packet, mostly(random, at.DELEGATE, at.BOB), "clear", *args)

    def skip(self, random: Random) -> DrawnCall:
        packet = self._packet(random)
        nonce = self._published.number(1, "inboundNonce", *packet.path) + mostly(random, 1, 0, 2, share=0.6)
        return self._write(packet, mostly(random, at.DELEGATE, at.BOB), "skip", *packet.path, nonce)

    def nilify(self, random: Random) -> DrawnCall:
        return self._by_hash(random, "nilify")

    def burn(self, random: Random) -> DrawnCall:
        return self._by_hash(random, "burn")

    def send_compose(self, random: Random) -> DrawnCall:
        args = (at.APP, bytes([random.randrange(4)]) * 32, random.randrange(4), random.randbytes(random.choice([0, 5, 70])))
        return DrawnCall("sendCompose", args, lambda world: world.write(1, at.ALICE, "sendCompose", *args), self._note_composes)

    def compose(self, random: Random) -> DrawnCall:
        if not self._composes:
            return self.send_compose(random)
        compose = random.choice(self._composes[-8:])
        *key, message = compose
        if random.random() < 0.5:
            args = (*key, mostly(random, message, b"other"), random.randbytes(2))
            value = random.choice([0, 5])
            return DrawnCall("lzCompose", args, lambda world: world.write(1, at.BOB, "lzCompose", *args, value=value))
        guid, index = key[2:]
        terms = next((each.terms for each in self.packets if each.guid == guid), ExecutorTerms())
        job = (compose, terms.compose_gas[index] or RETRY_GAS, terms.compose_value[index])
        return DrawnCall("execute a compose call", job, lambda world: world.execute_compose(*job))

    def alert(self, random: Random) -> DrawnCall:
        packet = self._packet(random)
        start = random.choice([("lzReceiveAlert", packet.origin, at.APP, packet.guid), ("lzComposeAlert", at.APP, at.BOB, packet.guid, 2)])
        return replace(
            self._write(packet, at.ALICE, *start, 5, 6, packet.message, b"extra", b"why", value=random.randrange(2)), kind="alert"
        )

    def behave(self, random: Random) -> DrawnCall:
        packet = self._packet(random)
        args = (random.random() < 0.3, random.random() < 0.15, random.choice([0, 0, 1, packet.nonce]))
        return self._write(packet, at.BOB, "behave", *args, to=packet.receiver)

    def read(self, random: Random) -> DrawnCall:
        packet = self._packet(random)
        origin = (EIDS[0], mostly(random, packet.origin[1], bytes(32), share=0.5), packet.nonce + random.randint(-1, 1))
        outbound = (random.choice([at.ALICE, at.BOB]), mostly(random, EIDS[1], 7), random.choice(_RECEIVERS))
        reads = [
            (1, "initializable", origin, packet.receiver),
            (1, "initializable", origin, at.BOB),
            (1, "verifiable", origin, packet.receiver),
        ]
        reads += [(0, "nextGuid", *outbound), (0, "outboundNonce", *outbound)]
        reads += [(1, "composeQueue", *each[:4]) for each in self._composes[-1:]]
        args = random.choice(reads)
        return DrawnCall("read a path", args, lambda world: world.read(*args))

    def _by_hash(self, random: Random, function: str) -> DrawnCall:
        packet = self._packet(random)
        nonce = mostly(random, packet.nonce, 0, packet.nonce + 2)
        stored = self._published.read(1, "inboundPayloadHash", *packet.path, nonce).output
        return self._write(packet, mostly(random, at.DELEGATE, at.BOB), function, *packet.path, nonce, mostly(random, stored, packet.guid))

    def _params(self, random: Random, *, valid_share: float) -> tuple:
        eid = mostly(random, EIDS[1], EIDS[0], 0, 7, share=0.96)
        receiver = mostly(random, *_RECEIVERS, share=0.75)
        return (eid, receiver, self._message(random), draw_options(random, valid_share=valid_share), random.random() < 0.03)

    def _message(self, random: Random) -> bytes:
        """Return a payload, which may make the probe compose, reply, or run or clear another message."""
        reply = encoded("EndpointV2", "send", (EIDS[0], padded(at.APP), b"reply", lz_options(), False), at.BOB)
        messages = [b"", b"plain", b"c" + random.randbytes(random.randrange(70)), b"now", b"x" + reply]
        for other in [each for each in self._open[-2:] if len(each.message) < 100]:
            receive = encoded("EndpointV2", "lzReceive", other.origin, other.receiver, other.guid, other.message, b"")
            messages.append(
                b"x" + mostly(random, receive, encoded("EndpointV2", "clear", other.receiver, other.origin, other.guid, other.message))
            )
        return mostly(random, random.choice(messages), b"revert", bytes(random.randrange(1_700, 2_100)), bytes(10_000), bytes(10_001))

    def _packet(self, random: Random) -> SentPacket:
        """Return a packet, most often one that can run, or that blocks its path."""
        ready = [each for each in self._open if each.receiver == at.APP]
        oldest = list({each.path: each for each in reversed(self._open)}.values())
        return random.choice(mostly(random, ready[-8:], self._open, oldest, oldest, self.packets, share=0.55) or self.packets)

    def _write(self, packet: SentPacket, sender: str, function: str, *args: object, **options) -> DrawnCall:
        return self._on_path(function, packet, (sender, args, options), lambda world: world.write(1, sender, function, *args, **options))

    def _on_path(self, kind: str, packet: SentPacket, args: object, run: Callable[[LayerZeroWorld], Observation]) -> DrawnCall:
        """Return a call that also compares the packet's nonces and hash after a success."""

        def observe(world: LayerZeroWorld) -> Observation:
            seen = run(world)
            return replace(seen, details=world.state_of(packet)) if seen.is_success else seen

        if packet in self._open and not self._published.number(1, "verifiable", packet.origin, packet.receiver):
            self._open.remove(packet)
        return DrawnCall(kind, (packet, args), observe, self._note_composes)

    def _note_packet(self, _: Observation) -> None:
        self.packets.append(self._published.latest)
        self._open.append(self._published.latest)

    def _note_composes(self, seen: Observation) -> None:
        self._composes += logged(seen.events, "EndpointV2", "ComposeSent")
        delivered = logged(seen.events, "EndpointV2", "PacketDelivered")
        self._open = [each for each in self._open if (each.origin, each.receiver) not in delivered]
