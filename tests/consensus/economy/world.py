"""A network without blocks: models of users and shard contracts, connected to the real rules of the beacon chain."""

import random
from collections import Counter, deque
from collections.abc import Sequence

from consensus.economy.epoch import end_epoch
from consensus.economy.flows import FLOW_INDEX, Term, closing_balances
from consensus.economy.ledger import Ledger, Payment, Settlement
from consensus.economy.messages import Message, Outcome, apply_receipt, encode_order, new_validator
from consensus.economy.records import ORDER_ENTRIES_MAX, RequestKind, ResultKind
from consensus.economy.staking import slash
from primitives.economy import COIN, STAKING, EconomyRules
from primitives.hashing import sha256
from primitives.receipts import CrossShardReceipt, ReceiptKind
from tests.consensus.economy.staking_model import Staking

BLOCKS = 8
"""Blocks per epoch."""


def address(name: str) -> bytes:
    return name.encode().ljust(20, b"\0")


def call(kind: Message, validator: int | None = None) -> bytes:
    return bytes([kind]) + (b"" if validator is None else validator.to_bytes(4, "big"))


class World:
    """`founders` are the genesis validators: shard, owner and stake."""

    def __init__(
        self,
        rules: EconomyRules | None = None,
        seed: int = 0,
        accounts: dict[str, int] | None = None,
        founders: Sequence[tuple[int, str, int]] = (),
        shards: int = 3,
    ) -> None:
        rules = rules or EconomyRules()
        self.random, self.shards = random.Random(seed), shards
        self.accounts = [Counter(accounts or {f"u{i}": 10_000 * COIN for i in range(7)}) for _ in range(shards)]
        self.staking = [Staking() for _ in range(shards)]
        self.up: list[deque[CrossShardReceipt]] = [deque() for _ in range(shards)]
        self.down: list[deque[Payment | Settlement]] = [deque() for _ in range(shards)]
        self.arrived = [0] * shards
        """By shard: number of the newest order that the beacon chain has taken in."""
        self.told: list[deque[int]] = [deque() for _ in range(shards)]
        """The same, as the settlements on their way say."""
        self.fees = [0] * shards
        """Base fees that are not crosslinked yet."""
        stakes, held = sum(wei for *_, wei in founders), sum(sum(one.values()) for one in self.accounts)
        terms = [0] * len(Term)
        terms[Term.SHARDS], terms[Term.STAKES] = held, stakes
        founded = [
            new_validator(sha256(b"%d" % i).ljust(48), address(who), (at, address(who)), wei, shards, 500, entered=0, trust=rules.idle)
            for i, (at, who, wei) in enumerate(founders)
        ]
        zeros = [0] * len(founded)
        self.ledger = Ledger(
            rules=rules,
            policy=rules.policy,
            epoch=0,
            genesis_wei=stakes + held,
            issued=0,
            burned=0,
            terms=terms,
            validators=founded,
            weights={i: v.stake for i, v in enumerate(founded)},
            votes_due=zeros,
            votes_seen=[*zeros],
            points=[*zeros],
            ordered=[0] * shards,
            results=[[] for _ in range(shards)],
        )
        self.sets = [self.ledger.weights, self.ledger.weights]
        self.height = self.halted = 0
        self.silent: set[int] = set()
        """Validators whose nodes do not run."""
        self.turnout = 1.0
        self.corrupt: set[int] = set()
        self.opening = tuple(terms)
        self.answers: Counter = Counter()
        self.epochs: list[tuple[int, ...]] = []
        """Flows of each epoch."""

    # -- user actions

    def spend(self, shard: int, who: str, wei: int) -> bool:
        if wei <= 0 or self.accounts[shard][who] < wei:
            return False
        self.accounts[shard][who] -= wei
        return True

    def trade(self, shard: int, who: str, to: str, wei: int, fee: int) -> None:
        if self.spend(shard, who, wei + fee):
            self.accounts[shard][to] += wei
            self.fees[shard] += fee

    def delegate(self, shard: int, who: str, validator: int, wei: int) -> tuple[int, int] | None:
        if wei < COIN or self.accounts[shard][who] < wei:
            return None
        ticket = self.staking[shard].delegate(who, validator, wei)
        if ticket is not None:
            self.accounts[shard][who] -= wei
        return ticket

    def settle(self, shard: int, who: str, ticket: tuple[int, int]) -> None:
        self.accounts[shard][who] += self.staking[shard].settle(who, ticket)

    def settle_all(self, shard: int, names: Sequence[str] | None = None) -> None:
        contract = self.staking[shard]
        for claims_by_ticket in (contract.joins, contract.leaves):
            for ticket, claims in list(claims_by_ticket.items()):
                for who in [name for name in claims if names is None or name in names]:
                    self.settle(shard, who, ticket)

    def ask(self, shard: int, who: str, data: bytes, wei: int = 0) -> bool:
        """Send an owner's call, which costs a fee."""
        if not self.spend(shard, who, wei + self.ledger.rules.call_fee):
            return False
        self.send(shard, data, wei + self.ledger.rules.call_fee, who)
        return True

    def deposit(self, shard: int, who: str, wei: int, commission: int = 500) -> bool:
        key = self.random.randbytes(48)
        return self.ask(shard, who, call(Message.DEPOSIT) + key + bytes(96) + commission.to_bytes(4, "big") + address(who), wei)

    def send(self, shard: int, data: bytes, wei: int, who: str, sender: bytes = STAKING) -> None:
        self.up[shard].append(CrossShardReceipt(shard, self.shards, 0, ReceiptKind.CALL, sender, bytes(20), wei, 0, 0, address(who), data))

    # -- messages

    def deliver_down(self, shard: int) -> None:
        if not self.down[shard]:
            return
        message = self.down[shard].popleft()
        if isinstance(message, Payment):
            self.accounts[shard][message.to.rstrip(b"\0").decode()] += message.wei
            return
        order = self.staking[shard].on_settlement(message, self.told[shard].popleft(), is_corrupt=shard in self.corrupt)
        if order is not None:
            number, entries = order
            self.send(shard, encode_order(number, entries), sum(wei for _, wei, _ in entries), "staking")

    def deliver_up(self, shard: int) -> None:
        if self.up[shard]:
            receipt = self.up[shard].popleft()
            outcome = apply_receipt(self.ledger, receipt, lambda *_: True).outcome
            self.answers[outcome] += 1
            assert outcome != Outcome.SECOND_ORDER or shard in self.corrupt, "an honest shard sends two orders in one epoch"
            if outcome == Outcome.DONE and receipt.data[0] == Message.ORDER:
                self.arrived[shard] = int.from_bytes(receipt.data[1:9], "big")
            self._flush()

    def _flush(self) -> None:
        sent, self.ledger.sent = self.ledger.sent, []
        for message in sent:
            self.down[message.shard].append(message)
            if isinstance(message, Settlement):
                self.told[message.shard].append(self.arrived[message.shard])

    # -- the beacon chain

    def block(self, proposer: int | None = None) -> bool:
        """Simulate one block and its certificates. Return whether there is a quorum."""
        committee, ledger = self.sets[0], self.ledger
        running = {i: w for i, w in committee.items() if i not in self.silent}
        if 3 * sum(running.values()) <= 2 * sum(committee.values()):
            self.halted += 1
            return False
        for shard in range(self.shards):
            # shard balances enter the ledger only here, as they would with crosslinks
            ledger.move("fees", self.fees[shard])
            self.fees[shard] = 0
        if proposer is None:
            proposer = self.random.choices(list(running), list(running.values()))[0]
        for i in committee:
            ledger.votes_due[i] += 1
            if i in running and (self.turnout == 1 or self.random.random() < self.turnout):
                ledger.votes_seen[i] += 1
                ledger.points[proposer] += 1
        self.height += 1
        if self.height % BLOCKS == 0:
            self._end_epoch()
        return True

    def _end_epoch(self) -> None:
        ledger = self.ledger
        # shards here exchange value outside the ledger, so set these two terms as crosslinks would
        self._count_shards()
        ledger.weights = end_epoch(ledger, sha256(b"%d" % self.height)) or ledger.weights
        self.sets = [self.sets[1], ledger.weights]
        self._flush()
        assert closing_balances(self.opening, tuple(ledger.flows)) == ledger.terms
        self.epochs.append(tuple(ledger.flows))
        self.opening, ledger.flows = tuple(ledger.terms), [0] * len(FLOW_INDEX)
        ledger.votes_due, ledger.votes_seen, ledger.points = ([0] * len(ledger.validators) for _ in range(3))
        ledger.ordered = [0] * self.shards
        ledger.epoch += 1

    def _count_shards(self) -> None:
        more = self.on_shards() - self.ledger.terms[Term.SHARDS]
        self.ledger.move("received", more) if more > 0 else self.ledger.move("sent", -more)

    def on_shards(self) -> int:
        return sum(sum(one.values()) for one in self.accounts) + sum(one.wei for one in self.staking) + sum(self.fees)

    def in_flight(self) -> int:
        return sum(receipt.amount for way in self.up for receipt in way) + sum(message.wei for way in self.down for message in way)

    def slash(self, validator: int, proposer: int) -> None:
        if not self.ledger.validators[validator].slashed_at:
            slash(self.ledger, validator, proposer, self.height + 1, 50, 10)

    # -- invariants

    def check(self) -> None:
        ledger = self.ledger
        economy = sum(ledger.terms[term] for term in Term if term not in (Term.SHARDS, Term.IN_FLIGHT))
        surplus = self.on_shards() + self.in_flight() + economy - ledger.coins
        assert surplus == 0, f"{surplus:+} wei"
        assert not any(ledger.surplus())
        assert min(ledger.terms[2:]) >= 0
        for v in ledger.validators:
            assert min(v.stake, v.pool, *v.held) >= 0
            assert sum(v.held) == v.shares, "a pool and its shares do not agree"
            assert v.shares or not v.pool, "a pool that nobody owns"
        assert len(ledger.requests) <= 2 * (ORDER_ENTRIES_MAX * self.shards + len(ledger.validators))
        self._check_weights()

    def _check_weights(self) -> None:
        at_stake = Counter({i: v.total for i, v in enumerate(self.ledger.validators)})
        for lot in self.ledger.lots:
            at_stake[lot.validator] += lot.wei
        for weights in self.sets:
            for i, weight in weights.items():
                v = self.ledger.validators[i]
                assert v.slashed_at or weight * 9 <= max(at_stake[i], 1) * 10, f"validator {i} votes with {weight} wei of {at_stake[i]}"

    def check_shares(self) -> None:
        """Assert that the owned and pending shares of a shard's accounts equal the beacon chain's record for that shard."""
        for shard, contract in enumerate(self.staking):
            if shard in self.corrupt:
                continue
            known: Counter = Counter()
            for (_, v), shares in contract.shares.items():
                known[v] += shares
            for (_, v), rest in contract.results[ResultKind.MINTED].items():
                known[v] += rest[0]
            for v, (_, shares) in contract.order.items():
                known[v] += shares
            for receipt in self.up[shard]:
                body = receipt.data[9:] if receipt.data[0] == Message.ORDER else b""
                for at in range(0, len(body), 32):
                    known[int.from_bytes(body[at : at + 4], "big")] += int.from_bytes(body[at + 16 : at + 32], "big")
            for request in self.ledger.requests:
                if request.kind == RequestKind.UNDELEGATE and request.shard == shard:
                    known[request.validator] += request.amount
            waiting = [m.results for m in self.down[shard] if isinstance(m, Settlement)] + [tuple(self.ledger.results[shard])]
            for result in (result for results in waiting for result in results):
                known[result.validator] += result.amount if result.kind == ResultKind.MINTED else 0
            for i, v in enumerate(self.ledger.validators):
                assert known[i] == v.held[shard], f"shard {shard} owns {known[i]} shares of {i}, the beacon chain says {v.held[shard]}"
            owed = sum(wei for wei, _ in contract.order.values())
            owed += sum(rest[0] for kind in (ResultKind.RETURNED, ResultKind.RELEASED) for rest in contract.results[kind].values())
            assert owed == contract.wei, f"Staking of shard {shard} holds {contract.wei - owed:+} wei more than it owes"
