"""An in-memory beacon chain that returns real structures."""

from node.backend.beacon_interface import BeaconBlockView, ChannelView, CommitteesView, CommitteeView, ValidatorView
from primitives.blocks import BeaconBlock, Crosslink, Evidence, ExtraData
from primitives.forks import GENESIS_VERSION
from primitives.headers import EMPTY_TRIE_ROOT, EMPTY_UNCLES_HASH, ShardHeader
from primitives.receipts import CrossShardReceipt
from primitives.rules import DRAFT, NEWEST
from primitives.votes import EMPTY_SIGNATURE, Certificate, Instance, Vote, VoteKind
from tests.consensus.beacon.network import Network

BASE_FEE = 1_000_000_000
GENESIS_TIME = 1_700_000_000


def header(number: int, gas_used: int = 0) -> ShardHeader:
    return ShardHeader(
        parent_hash=bytes([number]) * 32,
        uncles_hash=EMPTY_UNCLES_HASH,
        coinbase=b"\x03" * 20,
        state_root=EMPTY_TRIE_ROOT,
        transactions_root=EMPTY_TRIE_ROOT,
        receipts_root=EMPTY_TRIE_ROOT,
        logs_bloom=bytes(256),
        difficulty=0,
        number=number,
        gas_limit=30_000_000,
        gas_used=gas_used,
        timestamp=GENESIS_TIME + number,
        extra_data=ExtraData(1, 0, number, 0, 0).encode(),
        prev_randao=bytes(32),
        nonce=bytes(8),
        base_fee_per_gas=BASE_FEE,
        withdrawals_root=EMPTY_TRIE_ROOT,
        blob_gas_used=0,
        excess_blob_gas=0,
        parent_beacon_block_root=b"\x09" * 32,
        requests_hash=b"\x08" * 32,
    )


SLASHED = {3: 2, 12: 1}
"""By beacon height: the validator that the block holds evidence against."""


def beacon_block(height: int) -> BeaconBlock:
    instance = Instance(2, 0)
    base = Certificate(instance, 0, VoteKind.BASE, bytes(32), (), EMPTY_SIGNATURE)
    crosslinks, evidence = (), ()
    if height:
        link = header(2 * height)
        proof = Certificate(Instance(0, 0), 3, VoteKind.FINALIZE, link.hash(), (True, False, True), b"\x05" * 96)
        crosslinks = (Crosslink(height % 2, link.encode(), 7, 8, (), (), proof),)
    if height in SLASHED:
        votes = [Vote(instance, 4, VoteKind.NOTARIZE, bytes([n]) * 32, SLASHED[height], b"\x06" * 96) for n in (1, 2)]
        evidence = (Evidence(*votes),)
    return BeaconBlock(
        GENESIS_VERSION,
        height,
        height + 2,
        height // 10,
        bytes([height]) * 32,
        base,
        1,
        GENESIS_TIME + height,
        b"\x07" * 96,
        crosslinks,
        evidence,
        (),
        b"\x0e" * 32,
    )


class FakeBeacon:
    """Blocks 0 to 12; block h crosslinks shard h mod 2, and two hold evidence."""

    def __init__(self) -> None:
        self.blocks = [beacon_block(height) for height in range(13)]

    def begins(self) -> int:
        return 0

    def block(self, selector) -> BeaconBlockView | None:
        if isinstance(selector, bytes):
            selector = next((b.height for b in self.blocks if b.hash_tree_root() == selector), 99)
        elif isinstance(selector, str):
            selector = 0 if selector == "earliest" else 12
        if selector > 12:
            return None
        block = self.blocks[selector]
        return BeaconBlockView(block.hash_tree_root(), block, 500)

    def validators(self) -> tuple[ValidatorView, ...]:
        at = {validator: height for height, validator in SLASHED.items()}
        return tuple(
            ValidatorView(bytes([index + 1]) * 48, 32, b"\x03" * 20, index not in at, 5, 4, at.get(index, 0)) for index in range(3)
        )

    state = Network(rules_version=NEWEST, rules_draft=DRAFT).state
    """The state of a network with an economy, or None for one without."""

    def staked(self):
        return self.state

    def accounts(self, epoch):
        known = (self.state.economy.accounts, self.state.economy.last_accounts) if self.state else ()
        return next((accounts for accounts in known if accounts.epoch == epoch), None)

    def answer(self, operation):
        return next((answer for answer in self.state.economy.answers if answer.receipt == operation), None)

    def epochs_known(self) -> tuple[int, ...]:
        return (1, 2)

    def committees(self, epoch) -> CommitteesView | None:
        if epoch not in (None, 1, 2):
            return None
        return CommitteesView(epoch or 1, b"\x0f" * 32, tuple(CommitteeView(chain, ((0, 32),)) for chain in range(3)))


class FakeChannels:
    """Shard 1 has sent five messages to shard 0, of which four are crosslinked and two delivered."""

    def __init__(self) -> None:
        self.found: tuple[CrossShardReceipt, ...] | None = tuple(
            CrossShardReceipt(1, 0, n, 0, b"\xaa" * 20, b"\xbb" * 20, 100 + n, 0, 0, b"\xaa" * 20, b"") for n in range(5)
        )
        self.is_closed = False

    def view(self, source, destination) -> ChannelView:
        return ChannelView(5, 4, 2, self.is_closed)

    async def pending(self, source, destination, first, count) -> tuple[CrossShardReceipt, ...] | None:
        return None if self.found is None else self.found[first : first + count]
