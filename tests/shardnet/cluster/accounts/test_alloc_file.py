"""The file of --alloc: its forms, and the cause that each bad one gets."""

import gzip
import json

import pytest

from primitives.errors import InvalidConfig
from primitives.genesis import ACCOUNTS_MAX, GENESIS_FILE_BYTES_MAX, GenesisAccount
from primitives.parameters import Parameters
from primitives.rules import NEWEST
from shard.contracts import BLOCK_HASHES, BLOCK_HASHES_CODE, DEPLOYER_ADDRESS, DEPLOYER_CODE, DEVELOPER, SYSTEM_ADDRESS
from shard.system import genesis_contracts
from shardnet.cluster.accounts import alloc_file
from tests.shard.executor.support import make_genesis

ADDRESS = "0x" + "c4" * 20
CODE = "0x5f35545f52595ff3"
"""Returns the word in the slot that the call data names."""
LAST = 2**256 - 1
FIELDS = {"balance": str(10**21 + 1), "nonce": 17, "code": CODE, "storage": {"0x10": "0x2a", hex(LAST): hex(LAST - 1), "0x1": "0x0"}}
ACCOUNT = GenesisAccount(address=ADDRESS, balance=10**21 + 1, nonce=17, code=CODE, storage={16: 42, LAST: LAST - 1})
BARE = json.dumps({ADDRESS: FIELDS})
STATE = json.dumps({"block": None, "accounts": {ADDRESS: FIELDS}, "blocks": []})
PACKED = gzip.compress(STATE.encode(), mtime=0)
FORMS = {
    "bare": BARE,
    "genesis": json.dumps({"config": {}, "nonce": "0x0", "alloc": {ADDRESS[2:].upper(): FIELDS | {"privateKey": "11", "comment": ""}}}),
    "other numbers": json.dumps({ADDRESS: FIELDS | {"balance": 10**21 + 1, "nonce": "0x11"}}).replace("0x10", f"{16:064x}"),
    "state": STATE,
    "gzip": PACKED,
    "hex": f"0x{PACKED.hex()}\n",
    "cast in PowerShell": f'"0x{PACKED.hex()}"\r\n'.encode("utf-16"),
    "response": json.dumps({"jsonrpc": "2.0", "id": 1, "result": f"0x{PACKED.hex()}"}),
    "byte-order mark": BARE.encode("utf-8-sig"),
}


@pytest.fixture
def read(tmp_path):
    def read(content):
        path = tmp_path / "alloc.json"
        path.write_bytes(content.replace("@", ADDRESS).encode() if isinstance(content, str) else content)
        return alloc_file.read_alloc_file(path).accounts

    return read


@pytest.mark.parametrize("form", FORMS)
def test_every_form_yields_the_same_account(read, form):
    assert read(FORMS[form]) == (ACCOUNT,)


@pytest.mark.parametrize(
    ("content", "cause"),
    [
        ("", "is empty"),
        (BARE[:-1], "not valid JSON"),
        ("[" * 100, "nests deeper"),
        ('{"accounts": []}', "no object of accounts"),
        ('{"alloc": {}, "accounts": {}}', "two places"),
        ('{"alloc": {}, "@": {}}', "two places"),
        ('{"result": "0x1f8b", "@": {}}', "more than a JSON-RPC response"),
        (PACKED[:-3].hex(), "cut off"),
        (PACKED.hex()[:-1], "cut off"),
        ((PACKED * 2).hex(), "not valid JSON"),
        ('{"0x1234": {}}', "not named by an address"),
        (BARE.replace("c4", "C4", 1), "EIP-55"),
        (json.dumps({ADDRESS: {}, ADDRESS[2:].upper(): {}}), "listed twice"),
        ('{"@": "0x00"}', "not an object"),
        ('{"@": {"nonce": 1, "Nonce": 2}}', "repeats a field"),
        ('{"@": {"bytecode": "0x00"}}', "unknown field 'bytecode'"),
        *((f'{{"@": {{"balance": {each}}}}}', "ambiguous balance") for each in ("1e21", "1.000", '"010"', '"ff"', "-1", "true", "null")),
        (json.dumps({ADDRESS: {"balance": LAST + 1}}), "lower its balance"),
        (json.dumps({ADDRESS: {"nonce": 2**63}}), "has a nonce of"),
        *((json.dumps({ADDRESS: {"code": each}}), "malformed code") for each in ("0x0", 6000, "0x__$a$___", [])),
        ('{"@": {"code": "0xef010000"}}', "no delegation"),
        (json.dumps({ADDRESS: {"code": "0x" + "00" * 65_537}}), "65,537 bytes of code"),
        ('{"@": {"storage": []}}', "malformed storage"),
        ('{"@": {"storage": {"0x1": "0x1"}}}', "only storage"),
        ('{"@": {"storage": {"0x1": "0x0", "0x01": "0x2"}}}', "repeats a slot"),
        *((json.dumps({ADDRESS: {"storage": each}}), "ambiguous") for each in ({"10": "0x1"}, {"0x1": 10**63}, {hex(LAST + 1): "0x1"})),
    ],
    ids=lambda value: value[:40],
)
def test_bad_file_is_refused_with_its_cause(read, content, cause):
    with pytest.raises(InvalidConfig, match=f"^option --alloc: .*{cause}"):
        read(content)


@pytest.mark.parametrize("fields", [{"code": CODE}, {"balance": 2}, {"storage": {"0x1": "0x1"}}])
def test_no_system_account_or_precompile_can_be_changed(read, fields):
    system = [account.address for account in genesis_contracts(Parameters(rules_version=NEWEST), 0)]
    for address in (*system, DEPLOYER_ADDRESS, DEVELOPER, SYSTEM_ADDRESS, (1).to_bytes(20), (0x100).to_bytes(20)):
        with pytest.raises(InvalidConfig, match="would change"):
            read(json.dumps({address.hex(): fields}))


def test_accounts_that_tools_add_by_themselves_are_skipped(read):
    listed = {
        DEPLOYER_ADDRESS.hex(): {"code": "0x" + DEPLOYER_CODE.hex(), "nonce": 4},
        BLOCK_HASHES.hex(): {"code": "0x" + BLOCK_HASHES_CODE.hex(), "storage": {"0x0": "0x1"}},
        f"{1:040x}": {"balance": "1"},
        ADDRESS: {"balance": "0x0", "code": None, "storage": None},
    }
    assert read(json.dumps(listed)) == ()


@pytest.mark.parametrize(
    ("limit", "size"), [("FILE_BYTES_MAX", len(STATE)), ("ENTRIES_MAX", 3), ("TOTAL_CODE_BYTES_MAX", 8), ("JSON_VALUES_MAX", 27)]
)
@pytest.mark.parametrize("form", ["state", "gzip"])
def test_limits_are_exact(read, monkeypatch, limit, size, form):
    monkeypatch.setattr(alloc_file, limit, size)
    assert read(FORMS[form]) == (ACCOUNT,)
    monkeypatch.setattr(alloc_file, limit, size - 1)
    with pytest.raises(InvalidConfig, match=r" over |too many"):
        read(FORMS[form])


def test_largest_file_yields_a_genesis_that_nodes_can_load():
    genesis = make_genesis()

    def size(*accounts):
        return len(genesis.model_copy(update={"accounts": accounts}).to_json())

    widest = GenesisAccount(address=ADDRESS, balance=2**95, nonce=2**63 - 1)
    accounts = ACCOUNTS_MAX * (size(widest) - size())
    slots = alloc_file.ENTRIES_MAX * (size(widest.model_copy(update={"storage": {LAST: LAST}})) - size(widest))
    assert size() + accounts + slots + 2 * alloc_file.TOTAL_CODE_BYTES_MAX < GENESIS_FILE_BYTES_MAX
