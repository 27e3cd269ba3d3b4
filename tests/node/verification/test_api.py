"""Etherscan's API on `shardnet dev`, with the real compiler."""

import http.client
import json
from contextlib import closing
from urllib.parse import urljoin, urlsplit

import pytest

from node.verification.responses import NOT_VERIFIED
from primitives.evm.proxies import IMPLEMENTATION_SLOT
from shard.contracts import DEPLOYER_ADDRESS, OUTBOX
from tests.node.verification.support import LAMP, SOLC, VERSION, Api, runtime_code, standard_input
from tests.shardnet.dev.support import SENDER, running

pytestmark = pytest.mark.long
ADDRESS = "0x" + "11" * 20
TWIN = "0x" + "22" * 20
GIVEN = standard_input(LAMP)


@pytest.fixture(scope="module")
def dev():
    code = runtime_code(GIVEN)
    with running("--compiler", str(SOLC), "--allow-origin", "*") as dev:
        dev("anvil_setCode", ADDRESS, "0x" + code)
        yield dev


def request(dev, method, path, **headers):
    with closing(http.client.HTTPConnection(urlsplit(dev.url).netloc)) as connection:
        connection.request(method, path, headers=headers)
        response = connection.getresponse()
        response.read()
        return response


def test_record_covers_all_shards_survives_a_restart_and_can_be_removed(tmp_path):
    state = ("--state", str(tmp_path / "chain"))
    code = "0x" + runtime_code(GIVEN)
    renamed = standard_input(LAMP.replace("amount", "tip"))
    with running("--compiler", str(SOLC), *state) as dev:
        api = Api(dev.url)
        dev("anvil_setCode", ADDRESS, code)
        dev("anvil_setCode", TWIN, code, shard=1)
        assert api.verify(ADDRESS, standard_input(LAMP.replace("+ 1", "+ 2"))).startswith("Fail - Unable to verify: the compiled code")
        assert api("getabi", address=ADDRESS) == {"status": "0", "message": "NOTOK", "result": NOT_VERIFIED}
        assert api.verify(ADDRESS, renamed) == "Pass - Verified"
        assert api("getabi", address=ADDRESS)["contract"]["match"] == "partial"
        assert api.verify(ADDRESS, GIVEN) == "Pass - Verified"
        assert api.verify(ADDRESS, renamed) == "Already Verified"
    with running(*state) as dev:
        api = Api(dev.url, 1)
        assert "--compiler" in api.submit(TWIN, GIVEN)["result"]
        response = api("getsourcecode", address=TWIN)
        (entry,) = response["result"]
        assert json.loads(entry["SourceCode"][1:-1])["sources"] == GIVEN["sources"]
        assert json.loads(entry["ABI"])[0]["inputs"][0]["name"] == "amount"
        assert (entry["CompilerVersion"], entry["Proxy"], response["contract"]["match"]) == (f"v{VERSION}", "0", "exact")
        code_hash = response["contract"]["codeHash"]
        assert api("getabi", codehash=code_hash)["result"] == entry["ABI"]
        assert api("getabi", address=ADDRESS)["result"] == NOT_VERIFIED
        (tmp_path / f"chain.verified/{code_hash}.json").unlink()
        assert api("getabi", address=TWIN)["result"] == NOT_VERIFIED


@pytest.mark.parametrize(
    ("changes", "cause"),
    [
        ({"contractaddress": TWIN}, f"Unable to locate ContractCode at {TWIN}"),
        ({"contractaddress": "0x" + OUTBOX.hex().upper()}, "system contract"),
        ({"contractaddress": ADDRESS + "\n"}, "contractaddress is missing or invalid"),
        ({"contractname": "A.sol:*"}, "FILE:NAME"),
        ({"contractname": "A" * 3000}, "is over 2048 bytes"),
        ({"compilerversion": "v0.8.3"}, f"only solc {VERSION}"),
        ({"compilerversion": VERSION.replace("+", " "), "contractaddress": TWIN}, "Unable to locate"),
        ({"codeformat": "solidity-single-file"}, "flattened"),
        ({"module": "account"}, "the only modules"),
        ({"action": "other"}, "one of getabi"),
        ({"action": "searchcontracts", "name": "../node"}, "part of a contract's name"),
        ({"action": "getabi", "codehash": "../node"}, "64 hex digits"),
        ({"action": "getcontractcreation", "contractaddresses": ",".join([TWIN] * 6)}, "over 5 addresses"),
        ({f"field{i}": "" for i in range(99)}, "over 64 parameters"),
    ],
)
def test_bad_request_gets_its_cause(dev, changes, cause):
    response = Api(dev.url).submit(ADDRESS, GIVEN, **changes)
    assert response["status"] == "0"
    assert cause in response["result"]


def test_website_can_neither_submit_nor_read(dev):
    for method in ("GET", "POST"):
        assert request(dev, method, "/api", origin="https://other.example").status == 403
        assert request(dev, method, "/api", origin="null").status == 403
        assert request(dev, method, "/api", host="other.example").status == 403
        assert request(dev, method, "/api", origin=dev.info["explorer"].rstrip("/")).status == 200
    assert "use POST" in Api(dev.url)("verifysourcecode")["result"]


def test_proxy_and_creator_are_reported(dev):
    sent = dev("eth_sendTransaction", {"from": SENDER, "data": f"0x73{TWIN[2:]}7f{IMPLEMENTATION_SLOT.hex()}5560015ff3"})
    proxy = dev("eth_getTransactionReceipt", sent)["contractAddress"]
    (entry,) = Api(dev.url)("getsourcecode", address=proxy)["result"]
    assert (entry["Proxy"], entry["Implementation"], entry["SourceCode"]) == ("1", TWIN, "")
    creations = Api(dev.url)("getcontractcreation", contractaddresses=f"{proxy},{TWIN}")["result"]
    assert creations == [creation(dev, proxy, sent, "", dev("eth_getTransactionByHash", sent)["input"])]


def creation(dev, address, sent, factory, init_code):
    block = dev("eth_getBlockByHash", dev("eth_getTransactionReceipt", sent)["blockHash"], False)
    return {
        "contractAddress": address,
        "contractCreator": SENDER.lower(),
        "txHash": sent,
        "blockNumber": str(int(block["number"], 16)),
        "timestamp": str(int(block["timestamp"], 16)),
        "contractFactory": factory,
        "creationBytecode": init_code,
    }


def test_creator_is_the_sender_and_the_factory_is_separate(dev):
    call = {"from": SENDER, "to": f"0x{DEPLOYER_ADDRESS.hex()}", "data": f"0x{'00' * 32}60015ff3"}
    address = dev("eth_call", call, "latest")
    sent = dev("eth_sendTransaction", call)
    creations = Api(dev.url)("getcontractcreation", contractaddresses=address)["result"]
    assert creations == [creation(dev, address, sent, call["to"], "0x60015ff3")]
    assert dev("ots_getContractCreator", address) == {"hash": sent, "creator": call["to"]}
    # The trace no longer explains the code.
    dev("anvil_setCode", address, "0x6001")
    creations = Api(dev.url)("getcontractcreation", contractaddresses=address)["result"]
    assert creations == [creation(dev, address, sent, call["to"], "")]


def test_constructor_can_be_a_factory(dev):
    # The constructor creates a contract from the init code 60015ff3, and stores its address in slot 0.
    sent = dev("eth_sendTransaction", {"from": SENDER, "data": "0x6360015ff35f526004601c5ff05f55", "gas": hex(500_000)})
    factory = dev("eth_getTransactionReceipt", sent)["contractAddress"]
    address = "0x" + dev("eth_getStorageAt", factory, "0x0", "latest")[-40:]
    creations = Api(dev.url)("getcontractcreation", contractaddresses=address)["result"]
    assert creations == [creation(dev, address, sent, factory, "0x60015ff3")]


@pytest.mark.parametrize(("path", "target"), [(f"/shard/1/address/{TWIN}", f"1/address/{TWIN}"), ("/block/7/", "0/block/7")])
def test_link_beside_the_api_leads_to_the_explorer_behind_any_prefix(dev, path, target):
    assert urljoin(f"/prefix{path}", request(dev, "GET", path).getheader("location")) == f"/prefix/explorer/shard/{target}"
