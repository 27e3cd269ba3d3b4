"""Contracts ("roamers") that move between the shards of `receipt_world`, at any time and any number of times."""

from functools import partial
from unittest import mock

from primitives.genesis import GenesisAccount
from primitives.headers import ShardHeader
from shard import system
from shard.contracts import MOVER, MOVER_CONTRACT, OUTBOX, OUTBOX_CONTRACT
from shard.executor.store.schema import StateReader
from shard.moving.records import Stage, pending_moves, required_storage
from shard.moving.stubs import decode_stub
from shard.results import CopyState
from shard.sync.serving import read_parts
from shard.sync.storage import StorageCopy
from shard.transactions.rlp import creation_address
from tests.shard.executor.support import GWEI, address, transfer
from tests.simulation.receipt_world import SHARDS, ReceiptWorld

COIN = 10**18
GROUP_NONCE, OWN_NONCE, SLOTS = 2**40, 5, 40
TRAVELLERS, TWIN = [creation_address(address(0), GROUP_NONCE + i) for i in range(2)], creation_address(address(0), GROUP_NONCE + 2)
"""The twin lives on all shards, so that it can go nowhere."""
ROAMER_CODE = bytes.fromhex(
    "5f3560e01c6031576020361015601457475f55005b5f5f602036038060205f375f345f355af1602c575f5ffd5b475f55005b60015f5260205ff3"
)
"""Answers 1 to every function, so that it permits every move. Otherwise it calls the account that its input begins with, if there is one.
Then it notes its balance in slot 0."""
STEPS = {Stage.REQUESTED: "leave", Stage.ARRIVED: "open", Stage.RETURNED: "open"}
WINDOW = 64
"""Blocks in which a group can leave."""
ROUNDS = 16


def roamers():
    """Return the roamers' genesis accounts. Their storage spans more than one trie node."""
    storage = {slot: slot + 1 for slot in range(1, SLOTS)}
    for i, roamer in enumerate(TRAVELLERS):
        yield GenesisAccount(address=roamer, nonce=OWN_NONCE, balance=i + 1, code=ROAMER_CODE, storage=storage | {0: i + 1}, shards=(i,))
    yield GenesisAccount(address=TWIN, nonce=OWN_NONCE, balance=9, code=ROAMER_CODE, storage=storage | {0: 9})


def copy_storage(world, shard, executor=None, state_root=None):
    """Copy the storage of arrived contracts, as nodes do. Return the final state of each copy."""
    executor = executor or world.executors[shard]
    read = partial(executor.engine.storage, state_root or world.state_root(shard))
    return [_copy(executor, StateReader(world.executors[one.source].store.database).get, one) for one in required_storage(read)]


def _copy(executor, read, one):
    copy = StorageCopy(executor.store.database, one.storage_root, one.code_hash)
    step = copy.step((), (), 1)
    while step.state is CopyState.UNDER_WAY:
        (asked,) = step.wanted
        step = copy.step(asked, read_parts(read, asked, 100_000), 1)
    return step.state


class RoamingWorld(ReceiptWorld):
    """A `ReceiptWorld` that also checks the roamers after every change."""

    def __init__(self, network="default"):
        with mock.patch.object(system, "blocks_of_moves", return_value=(0, 0)):
            super().__init__(tuple(roamers()), network=network)

    def crash(self, shard, kept=0):
        """See `ReceiptWorld`."""
        with mock.patch.object(system, "blocks_of_moves", return_value=(0, 0)):
            super().crash(shard, kept)

    # -- actions

    def use(self, shard, roamer, wei, there=None):
        """Return a transaction that pays wei to a roamer and makes it call another shard."""
        data = b""
        if there is not None:
            call = OUTBOX_CONTRACT.encode_call("sendWithCallback", there, b"\x77" * 20, 21_000, 60_000, address(1), b"")
            data, wei = OUTBOX.rjust(32, b"\0") + call, 2 * 81_000 * GWEI
        return self._sent(shard, 1, roamer, data, wei)

    def set_off(self, shard, group, target, invited):
        """Request a move, and invite the first `invited` contracts of the group."""
        data = MOVER_CONTRACT.encode_call("request", group, [], target)
        self.extend_shard(shard, [self._sent(shard, 0, MOVER, data, COIN)])
        invitations = [
            self._sent(target, 0, MOVER, MOVER_CONTRACT.encode_call("invite", roamer, shard, _derivation(roamer)), 0, i)
            for i, roamer in enumerate(group[:invited])
        ]
        self.extend_shard(target, invitations)

    def go_on(self, shard, has_storage=True, before=()):
        """Perform the next step of every move in progress on a shard, in one block."""
        if has_storage:
            copy_storage(self, shard)
        height = self.executors[shard].latest.result.number
        moves = [move for move in pending_moves(partial(self._word, shard)) if move.stage in STEPS]
        is_late = [move.stage == Stage.REQUESTED and height >= move.due + WINDOW for move in moves]
        names = ["cancel" if late else STEPS[move.stage] for move, late in zip(moves, is_late, strict=True)]
        calls = [MOVER_CONTRACT.encode_call(name, move.id) for move, name in zip(moves, names, strict=True)]
        self.extend_shard(shard, [*before, *(self._sent(shard, 2, MOVER, data, 0, i) for i, data in enumerate(calls))])

    def _sent(self, shard, user, to, data, wei, nonce=0):
        return transfer(self.genesis, user, self.executors[shard].account(address(user))[0] + nonce, to, wei, 4_000_000, data, shard=shard)

    def settle(self):
        """Complete all moves first, and assert that each roamer is active on exactly one shard."""
        for _ in range(ROUNDS):
            for shard in range(SHARDS):
                self.go_on(shard)
                self.crosslink_shard(shard)
            if not any(pending_moves(partial(self._word, shard)) for shard in range(SHARDS)):
                break
        assert not any(pending_moves(partial(self._word, shard)) for shard in range(SHARDS)), "every move ends"
        super().settle()
        for roamer in TRAVELLERS:
            assert sum(self.is_open(shard, roamer) for shard in range(SHARDS)) == 1, "a contract that moves is somewhere in the end"

    # -- invariants

    def state_root(self, shard):
        return ShardHeader.decode(self.executors[shard].latest.result.header).state_root

    def is_open(self, shard, roamer):
        return self.executors[shard].engine.code(self.state_root(shard), roamer) == ROAMER_CODE

    def check(self, shard):
        """See `ReceiptWorld`."""
        super().check(shard)
        engine, root = self.executors[shard].engine, self.state_root(shard)
        assert engine.code(root, TWIN).endswith(ROAMER_CODE), "nothing takes the place of a contract"
        for roamer in [*TRAVELLERS, TWIN]:
            if not self.is_open(shard, roamer):
                code = engine.code(root, roamer)
                assert not code or decode_stub(code) is not None
                continue
            account = engine.account(root, roamer)
            words = [engine.storage(root, roamer, slot) for slot in range(SLOTS)]
            assert words == [account.balance, *range(2, SLOTS + 1)], "coins and storage move together"
            assert account.nonce == OWN_NONCE
            if roamer != TWIN:
                assert sum(self.is_open(other, roamer) for other in range(SHARDS)) == 1, "a contract is open on one shard"
        self.seen["moves opened"] += sum(
            log.topics[:1] == (MOVER_CONTRACT.topics["Opened"],) for transaction in self._newest(shard) for log in transaction.logs
        )

    def _newest(self, shard):
        return list(self.executors[shard].store.transactions(self.executors[shard].latest.result.hash))

    def _check_ended(self, shard, identity, outcome):
        """See `ReceiptWorld`. No roamer leaves while it has pending callbacks."""
        failed = self.seen["callbacks failed"]
        super()._check_ended(shard, identity, outcome)
        sent = [receipt for (source, _), channel in self.sent.items() if source == shard for receipt in channel]
        sender = next(receipt.sender for receipt in sent if receipt.identity(self.form) == identity)
        assert sender not in TRAVELLERS or self.seen["callbacks failed"] == failed, "a contract that moves gets its answers"


def _derivation(roamer):
    return b"\0" + (GROUP_NONCE + [*TRAVELLERS, TWIN].index(roamer)).to_bytes(8, "big")
