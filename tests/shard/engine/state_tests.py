"""Runs the public state tests of ethereum/execution-spec-tests through the engine's own checks and transaction rules."""

from dataclasses import dataclass
from functools import cache
from typing import Any

from primitives.blocks import ShardReference
from primitives.errors import InvalidTransaction
from primitives.forks import GENESIS_VERSION, ChainConfig
from primitives.hashing import keccak256
from primitives.headers import EMPTY_TRIE_ROOT
from primitives.parameters import Parameters
from shard.engine.fast.accounts import FastAccounts
from shard.engine.fast.block import FastBlock
from shard.engine.interface import BlockContext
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
def _parameters(is_osaka: bool) -> Parameters:
    return Parameters(rules_version=3, osaka_time=0 if is_osaka else None, transaction_gas_cap=is_osaka)


def run_fast(test: dict[str, Any], post: dict[str, Any], meter: Any = None) -> Result:
    """Run a test on the fast engine. Fail if it leaves any code to py-evm."""
    return run(test, post, meter, Counts())


def run(test: dict[str, Any], post: dict[str, Any], meter: Any = None, counts: Counts | None = None) -> Result:
    """Run a test as a block of the reference engine, or of the fast engine if `counts` is given."""
    nodes: dict[bytes, bytes] = {}
    accounts = (Accounts if counts is None else FastAccounts)(nodes, pre_state(test["pre"], nodes))
    context = context_of(test["env"])
    chain_id = number(test["config"]["chainid"])
    parameters = _parameters("Osaka" in test["post"])
    config = ChainConfig(chain_id, osaka_time=parameters.osaka_time, has_gas_cap=True)
    if counts is None:
        block = _ReferenceBlock(ShardState(accounts, context, config, replay), parameters, 0)
    else:
        block = _FastBlock(NativeState(accounts, context, config, replay, counts), accounts, parameters, 0)
    rejected, logs = "", ()
    try:
        transaction = decode_transaction(data(post["txbytes"]))
        # Transactions without a chain id are allowed here, because these tests predate this network's rule against them.
        signed_for = chain_id if transaction.chain_id is not None else None
        check_stateless(transaction, chain_id=signed_for, chain_id_base=chain_id, shard_count=1, block_gas_limit=context.gas_limit)
        outcome = block.apply(transaction, recover_sender(transaction), meter)
    except InvalidTransaction as error:
        rejected = error.reason.code
    else:
        logs = outcome.logs
        assert accounts.balance_change() == -(outcome.gas_used * context.base_fee) - accounts.destroyed, "wei came or went"
    encoded = encode_list(
        b"".join(
            encode_list(encode_text(log.address) + encode_list(b"".join(map(encode_text, log.topics))) + encode_text(log.data))
            for log in logs
        )
    )
    return Result(rejected, accounts.commit(nodes), keccak256(encoded))


def kind_of(post: dict[str, Any]) -> int:
    first = data(post["txbytes"])[0]
    return 0 if first >= 0xC0 else first
