"""A rollup with its contract on a shard, both in this process."""

import rlp

from primitives.hashing import keccak256
from primitives.receipts import CrossShardReceipt
from shard.contracts import OUTBOX, OUTBOX_CONTRACT
from shard.database import MemoryDatabase
from shard.engine.reference import ReferenceEngine
from shard.rollup.rules import CONTRACT, ROLLUP, PostedBlock
from shardnet.apps.rollup.ledger import Ledger
from tests.shard.contracts.kit.world import World
from tests.shard.engine.support import GWEI, address, integer, key

CHAIN_ID, GAS, BOND = 990_001, 400_000, 10**18
SEQUENCER, VERIFIER, USER = 0, 1, 2


class Lab:
    """A rollup whose blocks the test builds, posts and challenges. Each shard block takes one second."""

    chain_id = CHAIN_ID

    def __init__(
        self,
        window_seconds=9,
        window_blocks=9,
        engine=ReferenceEngine,
        codes=None,
        rules_version=2,
        name="kit/rollup_v2",
        chain_id=CHAIN_ID,
        **parameters,
    ):
        self.chain_id = chain_id
        self.world = World(codes, engine=engine, rules_version=rules_version, replay_gas=GAS, **parameters)
        self.database = MemoryDatabase()
        self.ledger = Ledger(self.database, chain_id, GAS, has_fee_floor=rules_version > 2)
        genesis = self.ledger.entry(0).id
        self.contract = self.world.deploy(name, chain_id, address(SEQUENCER), genesis, window_seconds, window_blocks, BOND)
        self.last = self.ledger.entry(0).output
        self.queue, self.nonces, self.batches = [], {}, []

    def deposit(self, i, amount, to=None):
        self.world.must(i, self.contract, "deposit", to or address(i), value=amount)
        self._queue(0, i, to or address(i), amount, 0, 0, b"\0" * 20, b"")

    def call(self, i, to, amount, gas, fee, data):
        self.world.must(i, self.contract, "call", to, amount, gas, data, value=amount + fee)
        self._queue(2, i, to, amount, gas, fee, address(i), data)

    def _queue(self, kind, i, to, amount, gas, fee, refund_to, data):
        nonce = len(self.queue)
        self.queue.append(CrossShardReceipt(CONTRACT, ROLLUP, nonce, kind, address(i), to, amount, gas, fee, refund_to, data))

    def transaction(self, i, to, value=0, data=b"", gas=21_000, tip=0):
        nonce = self.nonces[i] = self.nonces.get(i, -1) + 1
        fields = [integer(each) for each in (self.chain_id, nonce, tip, GWEI, gas)] + [to or b"", integer(value), data, []]
        signature = key(i).sign_recoverable(keccak256(b"\x02" + rlp.encode(fields)), hasher=None)
        halves = [integer(int.from_bytes(signature[at : at + 32], "big")) for at in (0, 32)]
        return b"\x02" + rlp.encode([*fields, integer(signature[64]), *halves])

    def withdrawal(self, i, value, to=None):
        return self.transaction(i, OUTBOX, value, OUTBOX_CONTRACT.encode_call("transfer", CONTRACT, to or address(i)), 200_000)

    def block(self, *transactions, deposits=()):
        """Add a rollup block with the timestamp of the shard's next block."""
        entry = self.ledger.add(PostedBlock(self.world.time, address(SEQUENCER), tuple(deposits), transactions))
        assert entry is not None
        return entry

    def post(self, *entries, i=SEQUENCER, lie_at=None, previous=None):
        """Post the blocks and return the outcome. `lie_at` is the index of a block that gets a false output."""
        self.last = previous or self.last
        outputs = [entry.output for entry in entries]
        if lie_at is not None:
            outputs[lie_at] = outputs[lie_at]._replace(hash=b"\x66" * 32)
        ids, blocks = [output.id for output in outputs], [entry.data for entry in entries]
        outcome = self.world.act(i, self.contract, "post", tuple(self.last), blocks, ids, tuple(outputs[-1]), value=BOND, gas=8_000_000)
        if outcome.status:
            self.batches.append((self.last, blocks, ids, outputs[-1]))
            self.last = outputs[-1]
        return outcome

    def arguments(self, index):
        """Return a posted batch, its block hashes and its output ids in the form that the contract expects."""
        previous, blocks, ids, last = self.batches[index]
        hashes = [keccak256(block) for block in blocks]
        content = keccak256(encode_lists(hashes, ids))
        return (content, previous.id, tuple(last)), hashes, ids

    def challenge(self, index, place, i=VERIFIER, witness=None):
        previous, blocks, _, _ = self.batches[index]
        found = witness if witness is not None else self.ledger.witness(previous.number + 1 + place, blocks[place])
        return self.world.act(i, self.contract, "challenge", index, *self.arguments(index), place, blocks[place], found, gas=12_000_000)

    def settle(self, index, first, end, total, i=USER):
        receipts = self.ledger.withdrawals(first, total)
        paid = [(r.kind, r.sender, r.to, r.amount, r.gas_limit, r.fee, r.refund_to, r.data) for r in receipts[: end - first]]
        form = self.ledger.genesis.parameters.receipt_form
        following = [receipt.identity(form) for receipt in receipts[end - first :]]
        return self.world.act(i, self.contract, "settle", self.arguments(index)[0], paid, following)

    def skip(self, seconds):
        """Advance time without producing shard blocks."""
        self.world.wait(seconds)

    def wait(self, blocks=17):
        for _ in range(blocks):
            self.world.shard.finish(self.world.shard.begin())


def encode_lists(hashes, ids):
    from eth_abi import encode

    return encode(["bytes32[]", "bytes32[]"], [hashes, ids])
