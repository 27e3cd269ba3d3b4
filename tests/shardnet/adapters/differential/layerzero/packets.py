"""Reads a sent message from its events, as LayerZero's off-chain workers do."""

from collections import Counter
from dataclasses import dataclass, field

from primitives.hashing import keccak256
from tests.shardnet.adapters.differential.layerzero.deployment import EIDS, EXECUTOR, SECOND_VERIFIER, VERIFIER, logged

STAND_INS = (VERIFIER, SECOND_VERIFIER)


@dataclass
class ExecutorTerms:
    """The sums of a message's options."""

    gas: int = 0
    value: int = 0
    is_ordered: bool = False
    drops: list[tuple[str, int]] = field(default_factory=list)
    compose_gas: Counter[int] = field(default_factory=Counter)
    compose_value: Counter[int] = field(default_factory=Counter)


class SentPacket:
    """A message from shard 0, with the work that its sender has paid for."""

    def __init__(self, events, confirmations: int) -> None:
        ((packet, options, _),) = logged(events, "EndpointV2", "PacketSent")
        self.header = packet[:81]
        self.guid = packet[81:113]
        self.message = packet[113:]
        self.hash = keccak256(packet[81:])
        self.nonce = int.from_bytes(packet[1:9])
        self.origin = (EIDS[0], packet[13:45], self.nonce)
        self.receiver = "0x" + packet[61:81].hex()
        self.path = (self.receiver, *self.origin[:2])
        self.confirmations = confirmations
        paid = [each for required, optional, _ in logged(events, "SendUln302", "DVNFeePaid") for each in required + optional]
        self.stand_ins = sum(each in STAND_INS for each in paid)
        is_executed = any(executor == EXECUTOR for executor, _ in logged(events, "SendUln302", "ExecutorFeePaid"))
        self.terms = _read_options(options) if is_executed else ExecutorTerms()

    def __repr__(self) -> str:
        return f"<nonce {self.nonce} from {self.origin[1][-2:].hex()} to {self.receiver[:6]}: {self.message[:8]!r}, {self.terms}>"


def _read_options(options: bytes) -> ExecutorTerms:
    number = int.from_bytes
    if options[1] != 3:
        drops = [("0x" + options[66:].rjust(32, b"\0")[12:].hex(), number(options[34:66]))] if options[1] == 2 else []
        return ExecutorTerms(gas=number(options[2:34]), drops=drops)
    terms = ExecutorTerms()
    rest = options[2:]
    while rest:
        end = 3 + number(rest[1:3])
        fields = rest[4:end]
        match rest[0], rest[3]:
            case 1, 1:
                terms.gas += number(fields[:16])
                terms.value += number(fields[16:])
            case 1, 2:
                terms.drops.append(("0x" + fields[28:].hex(), number(fields[:16])))
            case 1, 3:
                terms.compose_gas[number(fields[:2])] += number(fields[2:18])
                terms.compose_value[number(fields[:2])] += number(fields[18:])
            case 1, 4:
                terms.is_ordered = True
        rest = rest[end:]
    return terms
