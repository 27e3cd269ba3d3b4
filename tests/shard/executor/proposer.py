"""A pool, the node's builder and an executor that make blocks together, and contracts that send messages."""

from types import SimpleNamespace

from node.core.building.builder import Builder
from node.core.production.developer.limits import RuleLimits
from primitives.blocks import ShardBlock
from primitives.genesis import GenesisAccount
from primitives.hashing import keccak256
from primitives.receipts import EMPTY_CHANNEL, CrossShardReceipt, ReceiptKind, Summary
from primitives.rules import DRAFT, NEWEST
from shard.contracts import OUTBOX, OUTBOX_CONTRACT
from shard.outbox import OUTBOX_FULL
from shard.pool import Pool, PoolLimits
from shard.transactions import read_transaction
from tests.shard.executor import support
from tests.shard.executor.support import COINBASE, GWEI, RICH, address, make_executor, reference, without_time

PASSES, WRAPS, CATCHES, GROWS, SHRINKS, FAKES = (bytes([0xA0 + number]) * 20 for number in range(6))
TRANSFER = OUTBOX_CONTRACT.encode_call("transfer", 1, b"\x88" * 20)


def repeater(on_error, count="5f35"):
    """Return code whose call data is a count and a call of Outbox. It makes that call so many times."""
    start = f"602036038060205f37{count}"
    loop = len(start) // 2
    after = loop + 14 + len(on_error) // 2
    return bytes.fromhex(f"{start}5b5f5f835f5f615a015af160{after:02x}57{on_error}5b600190038060{loop:02x}5700")


CODES = {
    PASSES: repeater("3d5f5f3e3d5ffd"),
    WRAPS: repeater("5f5ffd"),
    CATCHES: repeater(""),
    GROWS: repeater("5f5ffd", count="60014311600601"),  # 6 messages in block 1, then 7
    SHRINKS: repeater("", count="43600c03"),  # 11 messages in block 1, then one fewer in each
    FAKES: bytes.fromhex(f"63{OUTBOX_FULL.hex()}5f526004601cfd"),
}


def repeated(count):
    return count.to_bytes(32) + TRANSFER


class Proposer:
    """Makes the blocks of shard 0, whose Outbox takes 10 messages by default. A second executor validates each block."""

    def __init__(self, senders=6, **parameters):
        given = {"rules_version": NEWEST, "rules_draft": DRAFT, "receipts_per_block_max": 10, **parameters}
        genesis = support.make_genesis(senders, **given)
        contracts = [GenesisAccount(address=at, nonce=1, code=code) for at, code in CODES.items()]
        self.genesis = genesis.model_copy(update={"accounts": (*genesis.accounts, *contracts)})
        self.executor, self._validator = make_executor(self.genesis), make_executor(self.genesis)
        self.head = self.executor.latest.result
        self.pool = Pool(PoolLimits())
        self.observed, self.inbound, self.outcomes, self._nonces = [], (), {}, {}
        self.is_long = False
        core = SimpleNamespace(now=SimpleNamespace(monotonic_ms=0), parameters=genesis.parameters, emit=self.observed.append)
        long_views = SimpleNamespace(is_long=lambda epoch, view: self.is_long, cpu_limit_ms=2000)
        self.builder = Builder(core, 0, self.pool, long_views, RuleLimits())

    def send(self, sender, to=OUTBOX, data=TRANSFER, **fields):
        """Pool a transaction, and return its hash."""
        nonce = self._nonces.get(address(sender), 0)
        fields = {"value": 0, "gas": 1_000_000, **fields}
        raw, signer = support.transfer(self.genesis, sender, self.pool.pending_nonce(address(sender), nonce), to, data=data, **fields)
        self.pool.add(read_transaction(raw), signer, nonce, RICH, 0)
        return keccak256(raw)

    def receive(self, count, to=PASSES):
        """Queue calls from shard 1 that each send a message. A block must deliver one of them."""
        first = len(self.inbound)
        self.inbound += tuple(
            CrossShardReceipt(1, 0, nonce, ReceiptKind.CALL_REFUND_THERE, address(3), to, 0, 10**6, 10**7 * GWEI, address(3), repeated(1))
            for nonce in range(first, first + count)
        )

    def mine(self):
        """Make a block. Return its numbers of deliveries, transactions and sent messages."""
        before = Summary.decode(self.head.summary)
        available = {1: self.inbound[before.incoming[1].count :]}
        totals = (EMPTY_CHANNEL, EMPTY_CHANNEL.add(self.inbound, self.genesis.parameters.receipt_form), EMPTY_CHANNEL)
        pending = self.builder.start(self.head, (), support.context(self.head.number + 1, available=available, inbound=totals))
        pending.seal_by(1000)
        execution = self.executor.builder.draft_of(self.head.hash, pending.context).block.execution
        while not (step := pending.next(0)).is_sealed:
            progress = self.executor.fill(self.head.hash, step.context, step.candidates, step.budget_ms)
            self.builder.drop_rejected(progress)
            pending.filled(progress)
        built = self.executor.build(self.head.hash, step.context, step.candidates, step.budget_ms)
        self.builder.close()
        self.builder.drop_rejected(built)
        self.builder.drop_outdated(built.result)
        self.head = built.result
        assert without_time(self._validator.execute(built.block, reference(inbound=totals), COINBASE, available)) == without_time(self.head)
        self._nonces |= {sender: nonce for sender, (nonce, _) in self.head.senders.items()}
        self.outcomes |= {outcome.hash: outcome.status for outcome in execution._outcomes}
        self.refusals = execution.outbox_refusals
        block = ShardBlock.decode(built.block)
        return len(block.inbound), len(block.transactions), Summary.decode(self.head.summary).outgoing[1].count - before.outgoing[1].count

    @property
    def limits_hit(self):
        return {each.labels["limit"] for each in self.observed if each.name == "limit_hits"}

    @property
    def failed(self):
        return [each for each, status in self.outcomes.items() if not status]
