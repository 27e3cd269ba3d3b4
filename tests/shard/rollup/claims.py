"""Forged rollup states, such as a caller of Replay can claim."""

from primitives.genesis import GenesisAccount
from primitives.receipts import CrossShardReceipt, empty_summary
from shard.engine.reference.rollup import RollupEngine
from shard.executor.blocks.rules import genesis_header
from shard.rollup.replay import WitnessRecorder, encode_witness, execute_block, replay
from shard.rollup.rules import CONTRACT, ROLLUP, Output, PostedBlock, parameters_of
from tests.shard.engine.support import COINBASE, Shard, address
from tests.shardnet.apps.rollup.lab import CHAIN_ID, GAS

COIN = 10**18
CALLED = b"\xaa" * 20


def calling(*targets):
    """Return code that calls the given contracts."""
    return b"".join(b"\x5f\x5f\x5f\x5f\x5f\x73" + each + b"\x5a\xf1\x50" for each in targets)


class Claim:
    """A forged state with contracts, and with storage tries that no execution produced."""

    def __init__(self, codes, roots=None, nodes=None):
        self.nodes = {}
        engine = RollupEngine(parameters_of(CHAIN_ID, GAS), ROLLUP, self.nodes, replay)
        accounts = [GenesisAccount(address=where, nonce=1, code=code) for where, code in codes.items()]
        state = engine.genesis([*accounts, GenesisAccount(address=address(0), balance=COIN)])
        self.nodes.update(state.writes)
        accounts = engine._state(state.state_root, Shard(shard_count=2).context()).accounts
        for where, root in (roots or {}).items():
            accounts.set_account(where, accounts.get(where).with_storage(root))
        root = accounts.commit(self.nodes)
        self.nodes.update(nodes or {})
        self.parent = genesis_header(engine.parameters, 0, root, empty_summary(2))

    @property
    def before(self):
        return Output.of(self.parent, empty_summary(2)).id

    def judge(self, transactions=(), calls=1):
        """Execute a rollup block in which the shard calls `CALLED`, and return the result."""
        receipts = tuple(
            CrossShardReceipt(CONTRACT, ROLLUP, nonce, 2, address(0), CALLED, COIN, 200_000, COIN, address(0), b"")
            for nonce in range(calls)
        )
        self.data = PostedBlock(1, COINBASE, receipts, transactions).encode()
        self.reader = WitnessRecorder(self.nodes, len(self.data))
        return execute_block(CHAIN_ID, GAS, self.before, self.data, self.parent, self.reader)

    def replay(self):
        """Return Replay's output for the same block, using the nodes that were read as the witness."""
        witness = encode_witness(self.parent.encode(), self.reader.found)
        assert len(witness) < 120_000, "no transaction could carry it"
        return replay(CHAIN_ID, GAS, self.before, self.data, witness)
