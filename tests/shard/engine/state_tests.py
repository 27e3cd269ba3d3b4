"""Runs the public state tests of ethereum/execution-spec-tests through the engine's own checks and transaction rules."""

from dataclasses import dataclass
from functools import cache
from typing import Any

from primitives.blocks import ShardReference
from primitives.errors import InvalidTransaction
from primitives.forks import FORKS_BY_NAME, GENESIS_VERSION, ChainConfig, genesis_times
from primitives.hashing import keccak256
from primitives.headers import EMPTY_TRIE_ROOT
from primitives.parameters import Parameters
from shard.engine.fast.accounts import FastAccounts
from shard.engine.fast.block import FastBlock
from shard.engine.interface import BlockContext, TransactionOutcome
from shard.engine.native.host import Counts
from shard.engine.reference.block import ReferenceBlock
from shard.engine.reference.state import ShardState
from shard.engine.state.accounts import Accounts
from shard.rollup.replay import replay
from shard.transactions import check_stateless, decode_transaction, recover_sender
from shard.transactions.rlp import encode_list, encode_text
from tests.shard.engine.fast.engines import NativeState


@dataclass
class Result:
    rejected: str
    state_root: bytes
    logs_hash: bytes


def number(text: str) -> int:
    return int(text, 16)


def data(text: str) -> bytes:
    return bytes.fromhex(text[2:])


def pre_state(pre: dict[str, Any], nodes: dict[bytes, bytes]) -> bytes:
    accounts = Accounts(nodes, EMPTY_TRIE_ROOT)
    for key, account in pre.items():
        address = data(key)
        accounts.set_balance(address, number(account["balance"]))
        accounts.set_nonce(address, number(account["nonce"]))
        if account["code"] != "0x":
            accounts.set_code(address, data(account["code"]))
        for slot, word in account["storage"].items():
            accounts.set_storage(address, number(slot), number(word))
    return accounts.commit(nodes)


def context_of(env: dict[str, str]) -> BlockContext:
    height = number(env["currentNumber"])
    reference = ShardReference(b"\0" * 32, 0, 0, data(env["currentRandom"]), (), ())
    return BlockContext(
        number=height,
        timestamp=number(env["currentTimestamp"]),
        coinbase=data(env["currentCoinbase"]),
        gas_limit=number(env["currentGasLimit"]),
        base_fee=number(env["currentBaseFee"]),
        parent_hash=b"\0" * 32,
        reference=reference,
        # As the filler of these tests has it: the hash of a block is that of its number in decimal.
        block_hash=lambda n: keccak256(str(n).encode()),
        version=GENESIS_VERSION,
    )


class _ReferenceBlock(ReferenceBlock):
    def _start(self) -> None:
        """Make no system calls. A state test has only its transaction."""


class _FastBlock(_ReferenceBlock, FastBlock):
    pass


@cache
def _parameters(fork: str) -> Parameters:
    times = genesis_times(FORKS_BY_NAME[fork.lower()])
    return Parameters(rules_version=3, transaction_gas_cap=fork != "Prague", **times)


class _State(ShardState):
    slot_number = 0


class _NativeState(NativeState):
    slot_number = 0


class StateTestBlock:
    """A block on the accounts of a state test. It runs on the reference engine, or on the fast engine if `counts` is given."""

    def __init__(self, pre: dict[str, Any], env: dict[str, str], chain_id: int, fork: str, counts: Counts | None) -> None:
        self._nodes: dict[bytes, bytes] = {}
        self._accounts = accounts = (Accounts if counts is None else FastAccounts)(self._nodes, pre_state(pre, self._nodes))
        self._context = context = context_of(env)
        self._chain_id = chain_id
        self._base_fees = 0
        parameters = _parameters(fork)
        config = ChainConfig(chain_id, parameters.chain_config(0).schedule, has_gas_cap=True)
        state = _State(accounts, context, config, replay) if counts is None else _NativeState(accounts, context, config, replay, counts)
        state.slot_number = number(env.get("slotNumber", env["currentNumber"]))
        self._block = _ReferenceBlock(state, parameters, 0) if counts is None else _FastBlock(state, accounts, parameters, 0)

    def apply(self, raw: bytes, meter: Any = None, sender: bytes | None = None) -> TransactionOutcome:
        """Check and run a transaction. `sender` replaces its signer."""
        transaction, chain_id, context = decode_transaction(raw), self._chain_id, self._context
        # Transactions without a chain id are allowed here, because these tests predate this network's rule against them.
        signed_for = chain_id if transaction.chain_id is not None else None
        check_stateless(transaction, chain_id=signed_for, chain_id_base=chain_id, shard_count=1, block_gas_limit=context.gas_limit)
        outcome = self._block.apply(transaction, sender or recover_sender(transaction), meter)
        self._base_fees += outcome.gas_used * context.base_fee
        assert self._accounts.balance_change() == -self._base_fees - self._accounts.destroyed, "wei came or went"
        return outcome

    def counted_gas(self) -> tuple[int, int]:
        """Return the block's execution gas and state gas."""
        return self._block._execution_gas, self._block._state_gas

    def commit(self) -> bytes:
        """Return the state root."""
        return self._accounts.commit(self._nodes)


def run_fast(test: dict[str, Any], post: dict[str, Any], meter: Any = None) -> Result:
    """Run a test on the fast engine. Fail if it leaves any code to py-evm."""
    return run(test, post, meter, Counts())


def run(test: dict[str, Any], post: dict[str, Any], meter: Any = None, counts: Counts | None = None) -> Result:
    """Run a test as a block of the reference engine, or of the fast engine if `counts` is given."""
    fork = next(fork for fork, posts in test["post"].items() if any(each is post for each in posts))
    block = StateTestBlock(test["pre"], test["env"], number(test["config"]["chainid"]), fork, counts)
    rejected, logs = "", ()
    try:
        logs = block.apply(data(post["txbytes"]), meter).logs
    except InvalidTransaction as error:
        rejected = error.reason.code
    encoded = encode_list(
        b"".join(
            encode_list(encode_text(log.address) + encode_list(b"".join(map(encode_text, log.topics))) + encode_text(log.data))
            for log in logs
        )
    )
    return Result(rejected, block.commit(), keccak256(encoded))


def kind_of(post: dict[str, Any]) -> int:
    first = data(post["txbytes"])[0]
    return 0 if first >= 0xC0 else first
