"""State dumps in anvil's format, with the addresses and slots that tries store only as hashes."""

import gzip
import json

import pytest

from primitives.errors import InvalidQuery, QueryReason
from shard.contracts import DEVELOPER
from shard.executor.queries import dump
from shard.executor.queries.dump import Dumper
from shard.executor.queries.reads import ShardReader
from shard.operations import Operation, OperationKind
from shard.transactions import encode_impersonated
from tests.shard.executor.support import GWEI, LOGGER, LOGGER_CODE, RICH, address, build, make_executor, make_genesis


def no_meter():
    """Never interrupt."""


def dumped(executor):
    return json.loads(gzip.decompress(Dumper(executor, ShardReader(executor)).dump("latest", no_meter)))


def test_state_dump_lists_accounts_by_address():
    genesis = make_genesis(developer_controls=True)
    executor = make_executor(genesis)
    word = Operation(OperationKind.STORAGE, LOGGER, 9, slot=7).encode()
    raw = encode_impersonated(
        chain_id=genesis.parameters.chain_id(0),
        sender=DEVELOPER,
        nonce=0,
        fee=3 * GWEI,
        tip=GWEI,
        gas=100_000,
        to=DEVELOPER,
        value=0,
        data=word,
    )
    executor.finalize(build(executor, [(raw, DEVELOPER)]).result.hash)
    state = dumped(executor)
    assert (state["best_block_number"], state["block"]) == (1, None)  # anvil refuses a dump without the field `block`
    assert state["accounts"]["0x" + address(0).hex()] == {"nonce": 0, "balance": hex(RICH), "code": "0x", "storage": {}}
    contract = state["accounts"]["0x" + LOGGER.hex()]
    assert contract["code"] == "0x" + LOGGER_CODE.hex()
    assert contract["storage"] == {f"0x{7:064x}": f"0x{9:064x}"}
    assert "0x" + DEVELOPER.hex() not in state["accounts"]


def test_state_dump_is_refused_without_stored_address_preimages():
    with pytest.raises(InvalidQuery) as refused:
        dumped(make_executor(make_genesis()))
    assert refused.value.reason is QueryReason.NO_PREIMAGE
    assert refused.value.message.startswith("only a development chain stores the addresses")


def test_state_dump_over_the_size_limit_is_refused(monkeypatch):
    executor = make_executor(make_genesis(developer_controls=True))
    monkeypatch.setattr(dump, "DUMP_BYTES_MAX", 500)
    with pytest.raises(InvalidQuery, match="over 500 bytes"):
        dumped(executor)
