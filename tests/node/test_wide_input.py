"""Every decoder, given the widest input that its size limit allows, stays under a cap on memory.

All cases run in one child process. Before each, its address space is capped at its current size plus the case's allowance.
"""

import functools
import gc
import gzip
import os
import resource
import subprocess
import sys
import tempfile
import traceback
import zlib
from pathlib import Path

import msgspec
import pytest
import rlp
import trio
import trio.testing

from node import config, wiring
from node.hosting.genesis import load_genesis
from node.peers.forwarding.encoding import decode_responses
from node.rpc import dispatch
from node.rpc.errors import BUSY, RpcError
from node.rpc.limits import BODY_BYTES_MAX, JSON_VALUES_MAX
from node.rpc.methods import peer_requests
from node.rpc.methods.dev import state_dump
from node.rpc.nesting import decode_result
from p2p.messages import GOSSIP_BYTES_MAX, decode_gossip
from p2p.topics import TopicKind
from primitives.blocks import TRANSACTION_BYTES_MAX
from primitives.errors import InvalidEncoding, InvalidTransaction, StartupRefused, UserError
from primitives.rules import NEWEST, VERSIONS
from shard.operations import decode_operation
from shard.reverts import revert_reason
from shard.transactions import decode_transaction
from shardnet.dev.files import state_file
from shardnet.dev.rpc import accounts, typed_data
from shardnet.dev.settings import Settings
from tests.node.rpc.fake import Client

MIB = 1024 * 1024
CALL = b'{"jsonrpc":"2.0","id":1,"method":"%b","params":[%b]}'
CASES = {}


def case(allowance_mib):
    def register(function):
        CASES[function.__name__] = function, allowance_mib
        return function

    return register


def listed(item, count):
    return b"[" + (item + b",") * (count - 1) + item + b"]"


def raised(kind, function, *arguments):
    with pytest.raises(kind) as caught:
        function(*arguments)
    return caught


def error_of(body):
    return trio.run(Client().post, body).json["error"]["message"]


@case(25)
def batch_of_non_calls():
    assert error_of(listed(b"0", 500_001)) == "batch too large: 500001 calls, at most 1000"


@case(40)
def refusal_of_a_rate_limited_batch():
    refuse = dispatch.Dispatcher.refusal
    assert b"slow down" in trio.run(refuse, None, listed(b"0", BODY_BYTES_MAX // 2 - 1), RpcError(BUSY, "slow down"))


@case(40)
def arguments_over_the_limit():
    for item in (b"{}", b"[[[[[[[[0]]]]]]]]", b'"ab"'):
        wide = listed(item, (BODY_BYTES_MAX - 100) // (len(item) + 1))
        assert error_of(CALL % (b"eth_getBalance", wide)).startswith("request too large")


@case(110)
def arguments_at_the_limit():
    for item, values in ((b'{"a":{"a":{"a":0}}}', 13), (b'"ab"', 1)):
        assert error_of(CALL % (b"eth_getBalance", listed(item, JSON_VALUES_MAX // values - 20))).startswith("invalid argument 0")


@case(80)
def the_widest_useful_request_is_decoded():
    entry = b'{"address":"0x%b","storageKeys":[]}' % (b"11" * 20)
    call = CALL % (b"eth_nothing", listed(entry, 10_000))
    response = trio.run(Client().post, listed(call, BODY_BYTES_MAX // len(call)), clock=trio.testing.MockClock())
    assert {each["error"]["code"] for each in response.json} == {-32601}


@case(50)
def long_numbers():
    digits = b"1" * (BODY_BYTES_MAX - 200)
    assert error_of(CALL % (b"eth_getBlockByNumber", digits + b",false"))
    assert "over 64 bits" in error_of(CALL % (b"eth_getBlockByNumber", b'"0x%b",false' % digits))


@case(15)
def transactions_of_one_byte_items():
    """Errors keep their frames alive until the whole batch has been validated."""
    wide, fields, errors = b"\1" * (TRANSACTION_BYTES_MAX - 100), [1, 0, 1, 1, 21_000, b"\1" * 20, 0, b""], []
    as_list = rlp.codec.length_prefix(len(wide), 0xC0) + wide
    head = b"".join(map(rlp.encode, fields))
    for raw in (
        b"\2" + wide,
        as_list,
        b"\2" + as_list,
        *(
            kind + rlp.codec.length_prefix(len(payload), 0xC0) + payload
            for kind, payload in ((b"\2", head + as_list + b"\0\1\1"), (b"\4", head + b"\xc0" + as_list + b"\0\1\1"))
        ),
    ):
        errors += [raised(InvalidTransaction, decode_transaction, raw) for _ in range(3)]


@case(140)
def state_dumps():
    thousand = b"".join(b'"_%03x":"1",' % low for low in range(1000))
    slots = b"".join(thousand.replace(b"_", b"%x" % high) for high in range(1500))
    wide = b'{"accounts":{"0x%b":{"nonce":0,"balance":0,"storage":{%b"":""}}}}' % (b"11" * 20, slots)
    raised(RpcError, state_dump.parse_dump, gzip.compress(wide, 0), VERSIONS[NEWEST]).match("in parts")


@case(100)
def gzip_bombs():
    compressor = zlib.compressobj(1, wbits=31)
    start = compressor.compress(b" " * MIB) + compressor.flush(zlib.Z_FULL_FLUSH)
    more = compressor.compress(b" " * MIB) + compressor.flush(zlib.Z_FULL_FLUSH)
    raised(RpcError, state_dump.parse_dump, start + more * 500, VERSIONS[NEWEST]).match("the state is over")


@case(60)
def results_of_peers():
    wide = listed(b"{}", 2_000_000)
    raised(msgspec.DecodeError, decode_result, msgspec.Raw(wide))
    raised(InvalidEncoding, trio.run, decode_responses, wide, 1)


@case(20)
def declared_lengths():
    """MessagePack, SSZ and ABI input that announces more than it holds."""
    for packed in (b"\x91\xdd\xff\xff\xff\xff", b"\x91\xc6\xff\xff\xff\xff", b"\xdc\xff\xff" + b"\x90" * 65_535):
        raised(RpcError, peer_requests._decode_request, "Logs", packed)
    first_offset = (GOSSIP_BYTES_MAX - 8).to_bytes(4, "little")
    for kind in TopicKind:
        for data in (b"\xff" * GOSSIP_BYTES_MAX, b"\4\0\0\0" + first_offset * (GOSSIP_BYTES_MAX // 4 - 2)):
            raised(InvalidEncoding, decode_gossip, kind, data)
    for length in (2**31, 2**62, 2**255):
        text = (32).to_bytes(32) + length.to_bytes(32) + bytes(32)
        assert revert_reason(bytes.fromhex("08c379a0") + text) is None
        assert decode_operation(bytes(4) + text) is None


@case(200)
def wide_typed_data():
    """Each object makes the library encode all types again. Most of the allowance is for importing it."""
    types = {"A": [{"name": "b", "type": "B[]"}], "B": [{"name": f"f{i}", "type": "string"} for i in range(3000)]}
    text = msgspec.json.encode({"types": types, "primaryType": "A", "domain": {}, "message": {"b": [{}] * 40_000}})
    assert len(text) <= accounts.TYPED_DATA_BYTES_MAX
    raised(RpcError, typed_data.digest, text).match("too many objects")


@case(130)
def files():
    with tempfile.TemporaryDirectory() as folder:
        path = Path(folder) / "file"
        with path.open("wb") as file:
            file.truncate(1024 * MIB)
        for load in (config._read, load_genesis, functools.partial(wiring.load_validator_keys, genesis=None)):
            raised(UserError, load, path).match("over")
        path.write_bytes(b"[" * 1_000_000)
        raised(UserError, wiring.load_validator_keys, path, None).match("levels")
        compressor, state_file.STATE_BYTES_MAX, state_file.EXPANSION_MAX = zlib.compressobj(1), 8 * MIB, 4
        start, more = (compressor.compress(bytes(MIB)) + compressor.flush(zlib.Z_FULL_FLUSH) for _ in range(2))
        path.write_bytes(state_file.SIGNATURE + start + more * 500)
        raised(StartupRefused, state_file.StateFile(path).load, Settings).match("bytes when decompressed")


def run_cases():
    hard = resource.getrlimit(resource.RLIMIT_AS)[1]
    gc.disable()  # The worst case, and the same in every run: no collection happens during a case.
    for name, (function, allowance_mib) in CASES.items():
        gc.collect()
        size = int(Path("/proc/self/statm").read_text().split()[0]) * resource.getpagesize()
        resource.setrlimit(resource.RLIMIT_AS, (size + allowance_mib * MIB, hard))
        try:
            function()
            print("passed", name, flush=True)
        except BaseException:
            resource.setrlimit(resource.RLIMIT_AS, (hard, hard))
            traceback.print_exc()


@pytest.mark.long
def test_decoders_stay_under_their_memory_caps():
    command = [sys.executable, "-c", f"from {__name__} import run_cases; run_cases()"]
    # glibc would reserve 64 MiB of address space for each new thread, and whether one starts depends on timing.
    environment = os.environ | {"MALLOC_ARENA_MAX": "1"}
    done = subprocess.run(command, cwd=Path(__file__).parents[2], env=environment, capture_output=True, text=True, timeout=600, check=False)
    assert done.stdout.splitlines() == [f"passed {name}" for name in CASES], done.stderr


def test_oversized_batch_is_rejected_before_its_items_are_decoded(monkeypatch):
    monkeypatch.setattr(dispatch, "_decode_batch", None)
    assert error_of(listed(b'["a,b",{"c":[1,2]}]', 1001)) == "batch too large: 1001 calls, at most 1000"
