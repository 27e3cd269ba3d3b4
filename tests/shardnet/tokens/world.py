"""A token with two peers on a development network, and the checks that its tests share."""

from dataclasses import dataclass

from shard.contracts import OUTBOX, OUTBOX_CONTRACT
from shardnet.testing import Contract, Deployed, Message, Network, Transaction
from shardnet.testing.values import Event

FEE = 10**16
SUPPLY = 1000
"""Alice and the payer each start with this many units on shard 0."""


@dataclass(frozen=True)
class World:
    network: Network
    token: Deployed
    payer: Contract
    """A `Peer` on shard 0."""
    receiver: Contract
    """A `Peer` on shard 1."""

    @classmethod
    def deploy(cls, network: Network, name: str = "Open") -> "World":
        token = network.deploy_everywhere(name)
        payer = network.create("Peer", args=[token.address], shard=0, value=10**18)
        receiver = network.deploy("Peer", args=[token.address], shard=1, value=10**18)
        for holder in (network.accounts[0], payer):
            token.on[0].write.mint(holder, SUPPLY)
        return cls(network, token, payer, receiver)

    def held(self, shard: int, account: object) -> int:
        return self.token.on[shard].read.balanceOf(account)

    def deliver(self, *moves: str) -> list[Message]:
        """Deliver held messages. A move is a channel and maybe a failure, such as "0>1" or "1>0 skip"."""
        messages = []
        for move in moves:
            ends = (int(move[0]), int(move[2]))
            messages.append(self.network.fail_message(*ends, move[4:]) if move[4:] else self.network.deliver_message(*ends))
        return messages

    def assert_nothing_is_lost_or_doubled(self) -> None:
        """Check the supply and the counters, while no tokens are in flight or await their way back."""
        here, there = (each.read for each in self.token.on[:2])
        assert here.totalSupply() + there.totalSupply() == 2 * SUPPLY
        assert here.sent(1) == there.arrived(0) + here.returned(1)
        assert there.sent(0) == here.arrived(1) + there.returned(0)


def event(outcome: Transaction | Message, name: str) -> Event:
    (found,) = (each for each in outcome.events if each.name == name)
    return found


def id_of(sent: Transaction) -> object:
    return event(sent, "SentTo").args["id"]


def settle_all(token: Contract) -> None:
    """Settle each transfer of `token` whose callback has failed."""
    topic = "0x" + OUTBOX_CONTRACT.topics["CallbackFailed"].hex()
    for log in token.shard.rpc("eth_getLogs", {"address": "0x" + OUTBOX.hex(), "topics": [topic], "fromBlock": "0x0"}):
        if token.read.unsettled(log["topics"][1])[3]:
            token.write.settle(log["topics"][1])
