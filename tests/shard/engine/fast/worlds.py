"""Compares the engines on a state with random contracts and every odd kind of account: in blocks, calls and traces."""

import collections
import dataclasses
import functools
import random
import re

import msgspec
from eth_abi import encode

from primitives.errors import InvalidQuery, InvalidTransaction
from primitives.evm.opcodes import Op
from primitives.forks import GENESIS_VERSION, TRANSACTION_GAS_CAP
from primitives.hashing import keccak256
from primitives.receipts import CrossShardReceipt, ReceiptKind
from shard.contracts import MOVER, REPLAY
from shard.engine.reference import ReferenceEngine, replay
from shard.engine.reference.effects import RIPEMD
from shard.engine.state.account import DELEGATION_PREFIX, EMPTY_ACCOUNT
from shard.engine.state.accounts import Accounts
from shard.moving.stubs import MOVED
from shard.system import REPLAY_GAS_SLOT
from shard.transactions.model import intrinsic_gas_of
from shard.transactions.rlp import creation_address
from shard.views import AccountOverride, CallRequest, TraceConfig, big
from tests.shard.engine.fast import twins
from tests.shard.engine.fast.account_programs import CONTRACTS, CROWD, INIT_CODES, ORDERS, UNDOER, WITNESS, AccountWriter
from tests.shard.engine.fast.both import no_meter
from tests.shard.engine.fast.engines import NativeEngine
from tests.shard.engine.fast.random_bytes import push, random_code
from tests.shard.engine.fast.random_programs import LATER_PRECOMPILES
from tests.shard.engine.fast.state_gas_programs import state_gas_contracts
from tests.shard.engine.support import COINBASE, GWEI, Shard, address

EMPTY, ABSENT, DONOR = b"\xe0" * 20, b"\xee" * 20, b"\xe1" * 20
"""An account that exists although it is empty, one that does not exist, and one whose storage arrives with moved contracts."""
DELEGATING = (b"\xd1" * 20, b"\xd2" * 20)
PRECOMPILES = (*(number.to_bytes(20) for number in (2, 3, 3, 4, 9)), *LATER_PRECOMPILES)
PLACES = (*CONTRACTS * 3, *DELEGATING, *PRECOMPILES, MOVER, MOVER, EMPTY, EMPTY, ABSENT, COINBASE, address(1))
TRACERS = ("callTracer", "callTracer", "parity", "parity", "flat", "internal", "error")
"""The tracers that run natively."""
NETWORKS = (*twins.NETWORKS, {**twins.NETWORKS[-1], "transaction_gas_cap": True, "gas_limit": 100_000_000})
"""Genesis parameters. Only the last network has a reservoir."""


@functools.cache
def _origin(fork: int) -> Shard:
    return Shard(dict.fromkeys(CROWD, b"\x5b"), **NETWORKS[fork])


def _replay(chain_id, gas, *_):
    """Stand in for the re-execution of a rollup block."""
    return keccak256(b"%d %d" % (chain_id, gas))


def _order(name: str, kinds: tuple[str, ...], *arguments: object) -> bytes:
    return keccak256(f"{name}({','.join(kinds)})".encode())[:4] + encode(kinds, arguments)


class World:
    """One random state on both engines. With `has_random_bytes`, its contracts may loop until their gas ends, so they get little."""

    def __init__(self, chance: random.Random, has_random_bytes: bool) -> None:
        self.chance, self.has_random_bytes = chance, has_random_bytes
        self.origin = _origin(chance.randrange(len(NETWORKS)))
        self.has_state_gas = self.origin.parameters.chain_config(0).fork_at(0, GENESIS_VERSION).prices.has_state_gas
        self.nodes = dict(self.origin.nodes)
        self.engines = [engine(self.origin.parameters, 0, self.nodes, _replay) for engine in (ReferenceEngine, NativeEngine)]
        if chance.random() < 0.5:
            self.engines[1].inherit_caches()
        self.writer = AccountWriter(chance, PLACES)
        self.context = dataclasses.replace(self.origin.context(), number=chance.choice((1, 33, 290)))
        self.targets = (*CONTRACTS * 2, *DELEGATING, None) + (() if has_random_bytes else (MOVER, MOVER, REPLAY))
        self.created: list[bytes] = []
        """Addresses at which contracts may be created."""
        self.root = self._populate(Accounts(self.nodes, self.origin.root))
        self.seen: collections.Counter[str] = collections.Counter()

    def _populate(self, accounts: Accounts) -> bytes:
        chance = self.chance
        codes = {place: self._code(place) for place in (*CONTRACTS, MOVER, *[REPLAY] * (chance.random() < 0.3))}
        if self.has_state_gas and not self.has_random_bytes and chance.random() < 0.4:
            codes |= state_gas_contracts(chance, CONTRACTS, (*PRECOMPILES, EMPTY, ABSENT, COINBASE))
        elif not self.has_random_bytes and chance.random() < 0.2:
            codes[MOVER] = self.writer.hook_call()
        codes |= {place: self._init_code(index) for index, place in enumerate(INIT_CODES)}
        codes |= {place: DELEGATION_PREFIX + chance.choice((*CONTRACTS, *DELEGATING, PRECOMPILES[3], ABSENT)) for place in DELEGATING}
        for place, code in codes.items():
            accounts.set_code(place, code)
            accounts.set_nonce(place, 2**64 - 1 if chance.random() < 0.02 else 1)
            accounts.set_balance(place, chance.choice((0, 1, 100, 100)))
            accounts.set_storage(place, chance.randrange(3), chance.randrange(3))
        accounts.set_storage(REPLAY, REPLAY_GAS_SLOT, 1000)
        for place in (EMPTY, RIPEMD, COINBASE):
            if place == EMPTY or chance.random() < 0.3:
                accounts.set_account(place, EMPTY_ACCOUNT)
        for creator in CONTRACTS:
            salted = [keccak256(b"\xff" + creator + bytes(32) + keccak256(codes[holder]))[12:] for holder in INIT_CODES]
            self.created += [creation_address(creator, 1), *salted]
        for place in chance.sample(self.created, chance.choice((0, 4, 12))):
            accounts.set_balance(place, 5)
        accounts.set_storage(chance.choice(self.created), 1, 2)
        accounts.set_nonce(DONOR, 1)
        accounts.set_storage(DONOR, 1, 2)
        for place in ORDERS:
            accounts.set_code(place, self._random_order(keccak256(codes[chance.choice(CONTRACTS)]), accounts.storage_root(DONOR)))
        accounts.set_code(UNDOER, self.writer.undoer())
        accounts.set_code(WITNESS, encode(replay.INPUT, (chance.choice((0, 7, 7)), bytes(32), b"", b"")))
        return accounts.commit(self.nodes)

    def _code(self, place: bytes) -> bytes:
        return random_code(self.chance, PLACES) if self.has_random_bytes else self.writer.contract(place)

    def _init_code(self, index: int = len(INIT_CODES)) -> bytes:
        return random_code(self.chance, PLACES) if self.has_random_bytes else self.writer.init_code(index)

    def _random_order(self, code_hash: bytes, storage_root: bytes) -> bytes:
        place = self.chance.choice((*[CONTRACTS[0]] * 4, CONTRACTS[1], EMPTY))
        close = _order("close", ("address", "uint32"), place, 1)
        opening = _order("open", ("address", "uint64", "bytes32", "bytes32"), place, 1, code_hash, storage_root)
        stub = _order("sign", ("address", "bytes4", "uint32"), place, MOVED, 1)
        return self.chance.choice((close, close, close, opening, opening, opening, stub, _order("pay", ("address",), place), close[:20]))

    def _same(self, action, *subjects):
        """Call `action` with each engine, or with each of two `subjects`. Assert that the results or rejections are equal."""
        results = []
        for subject in subjects or self.engines:
            try:
                results.append(action(subject))
            except (InvalidQuery, InvalidTransaction) as error:
                results.append(str(error))
        assert results[0] == results[1], results
        return results[0]

    def _request(self) -> CallRequest:
        chance, to = self.chance, self.chance.choice(self.targets)
        data = self._init_code() if to is None else chance.randbytes(chance.choice((0, 40) if self.has_random_bytes else (0, 1, 1, 2)))
        places = chance.choice(([], [], [], [], chance.sample(PLACES, 4), self.created))
        listed = [(place, (chance.randrange(3).to_bytes(32),)) for place in places]
        least = max(intrinsic_gas_of(data, to is None, tuple(listed), 0))
        gas = chance.choice((60_000, 150_000) if self.has_random_bytes else (chance.randrange(150_000), 500_000, 6_000_000, 6_000_000))
        if self.has_state_gas:
            gas += chance.choice((0, 200_000))
        if self.origin.parameters.transaction_gas_cap and not self.has_random_bytes and chance.random() < 0.5:
            gas = TRANSACTION_GAS_CAP - least + chance.choice((chance.randrange(400_000), 40_000_000))
        return CallRequest(address(0), to, least + gas, big(0), big(chance.choice((0, 9))), data, access_list=tuple(listed))

    def _config(self) -> TraceConfig:
        flip = self.chance.random
        return TraceConfig(self.chance.choice(TRACERS), only_top_call=flip() < 0.1, with_log=flip() < 0.8, diff_mode=flip() < 0.8)

    def _note_trace(self, trace: object) -> None:
        self.seen.update(set(re.findall(r'"error":"([a-z][^"]+)"', str(trace))))

    def _new_code_for(self, place: bytes) -> list[AccountOverride]:
        """Return overrides with which a call of `place` runs new random code, often in a static frame or with little gas."""
        chance, code = self.chance, random_code(self.chance, PLACES)
        if chance.random() < 0.7:
            return [AccountOverride(place, code=code)]
        gas = chance.choice((chance.randrange(100), chance.randrange(6000), 50_000))
        call = push(0) * 5 + push(DONOR) + push(gas) + bytes([chance.choice((Op.CALL, Op.STATICCALL))])
        return [AccountOverride(place, code=call + bytes.fromhex("3d5f5f3e3d5ff3")), AccountOverride(DONOR, code=code)]

    def compare_call(self) -> None:
        """Run a call, with state overrides. Then trace it, and run it with too little gas."""
        chance, request = self.chance, self._request()
        overrides = []
        if self.has_random_bytes:
            overrides += self._new_code_for(request.to or ABSENT)
        elif chance.random() < 0.1:
            request = msgspec.structs.replace(request, gas=2**63 - 1 - chance.randrange(2))
        if chance.random() < 0.3:
            words = tuple((big(slot), big(chance.randrange(3))) for slot in range(3))
            places = chance.choice((self.created, chance.sample(CONTRACTS, 1)))
            overrides += [AccountOverride(place, big(2), words=words, is_whole_storage=chance.random() < 0.5) for place in places]
        if chance.random() < 0.05:
            overrides.append(AccountOverride(chance.choice(PRECOMPILES), code=self._code(ABSENT)))
        request = msgspec.structs.replace(request, overrides=tuple(overrides))
        outcome = self._same(lambda engine: engine.call(self.root, self.context, request, no_meter))
        self.seen["calls"] += 1
        if isinstance(outcome, str):
            return
        self.seen["successful calls"] += outcome.success
        if chance.random() < 0.5:
            gas = chance.choice((outcome.gas_needed - chance.randrange(3), chance.randint(12_000, outcome.gas_needed)))
            request = msgspec.structs.replace(request, gas=gas)
            self._same(lambda engine: engine.call(self.root, self.context, request))
        config, messages = self._config(), self.engines[1].counts.messages
        self._note_trace(self._same(lambda engine: engine.trace_call(self.root, self.context, request, config, no_meter)))
        self.seen["native traces"] += self.engines[1].counts.messages > messages

    def compare_block(self) -> None:
        """Execute a block with a cross-shard call and some transactions, and sometimes trace it. Its state becomes the current one."""
        chance, sender = self.chance, address(3)
        to, gas = chance.choice(CONTRACTS), chance.choice((60_000, 100_000 if self.has_random_bytes else 900_000))
        items: list = [CrossShardReceipt(1, 0, self.seen["blocks"], ReceiptKind.CALL, sender, to, 5, gas, 2 * gas * GWEI, sender, b"\1")]
        blocks = [engine.begin(self.root, self.context) for engine in self.engines]
        self._same(lambda block: block.deliver(items[0]), *blocks)
        for _ in range(chance.randint(1, 4)):
            request, nonce = self._request(), blocks[0]._accounts.get_nonce(address(0))
            transaction = self.origin.transaction(
                0, request.to, chance.choice((0, 9)), request.data, request.gas, nonce, request.access_list
            )
            outcome = self._same(lambda block, sent=transaction: block.apply(sent, address(0), no_meter), *blocks)
            if not isinstance(outcome, str):
                items.append((transaction, address(0)))
                self.seen["transactions"] += 1
                self.seen["successful transactions"] += outcome.status
        result = self._same(lambda block: block.finish(), *blocks)
        if chance.random() < 0.3:
            config, indices = self._config(), range(chance.randrange(2), len(items))
            self._note_trace(self._same(lambda engine: engine.trace_block(self.root, self.context, items, indices, config, no_meter)))
        self.nodes.update(result.writes)
        self.root = result.state_root
        self.context = dataclasses.replace(self.context, number=self.context.number + 1, timestamp=self.context.timestamp + 1)
        self.seen["blocks"] += 1

    def compare(self, calls: int, blocks: int) -> collections.Counter[str]:
        """Compare some calls and blocks. Return how often each thing has happened."""
        for _ in range(calls):
            self.compare_call()
        for _ in range(blocks):
            self.compare_block()
        counts = self.engines[1].counts
        assert not counts.reruns
        return self.seen + collections.Counter(native=counts.messages)


def compare_accounts(seed: int, calls: int = 5) -> collections.Counter[str]:
    """Compare the engines on contracts that change accounts."""
    return World(random.Random(seed), has_random_bytes=False).compare(calls, blocks=2)


def compare_bytes(seed: int, calls: int = 30) -> collections.Counter[str]:
    """Compare the engines on random bytes as code and as init code."""
    return World(random.Random(seed), has_random_bytes=True).compare(calls, blocks=1)
