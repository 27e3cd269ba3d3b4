"""Contracts with equal runtime code show their own sources, on `shardnet dev` with the real compiler."""

import json
import subprocess
from contextlib import closing

import pytest

from node.verification.responses import NOT_VERIFIED
from shard.contracts import DEPLOYER_ADDRESS
from shard.contracts.artefacts import created_address
from shardnet.client.abis import Abis
from shardnet.client.abis.proxies import ContractFinder
from shardnet.client.abis.verified import VerifiedAbis
from shardnet.client.rpc import Client, ShardClient
from tests.node.verification.support import SOLC, Api, runtime_code, standard_input
from tests.shardnet.dev.support import SENDER, running

pytestmark = pytest.mark.long
SOURCE = """
abstract contract Coin { uint256 public supply; }
contract Gold is Coin { constructor(uint256 amount) { supply = amount; } }
contract Silver is Coin { constructor(uint256 amount) { supply = amount * 2; } }
"""
GIVEN = standard_input(SOURCE, metadata={"bytecodeHash": "none"}, outputSelection={"*": {"*": ["evm.bytecode.object"]}})
PLACED = "0x" + "11" * 20


def test_each_address_shows_its_own_source():
    runtime = "0x" + runtime_code(GIVEN, "Gold")
    built = json.loads(subprocess.check_output([SOLC, "--standard-json"], input=json.dumps(GIVEN), text=True))["contracts"]["A.sol"]

    def deploy(name, amount=1, shard=0, has_factory=False):
        code = f"{built[name]['evm']['bytecode']['object']}{amount:064x}"
        call = {"to": f"0x{DEPLOYER_ADDRESS.hex()}", "data": f"0x{0:064x}{code}"} if has_factory else {"data": f"0x{code}"}
        receipt = dev("eth_getTransactionReceipt", dev("eth_sendTransaction", {"from": SENDER} | call, shard=shard), shard=shard)
        return receipt["contractAddress"] or created_address(bytes(32), bytes.fromhex(code)).lower()

    def shown(address, shard=0):
        (entry,) = Api(dev.url, shard)("getsourcecode", address=address)["result"]
        return entry["ContractName"], entry["SimilarMatch"]

    with running("--compiler", str(SOLC)) as dev:
        api = Api(dev.url)
        start = dev("evm_snapshot")
        gold = deploy("Gold")
        silver = deploy("Silver", has_factory=True)
        assert api.verify(gold, GIVEN, contractname="A.sol:Gold") == "Pass - Verified"
        assert shown(gold) == ("Gold", "")
        assert shown(deploy("Gold", 2)) == shown(deploy("Gold", 3, has_factory=True)) == ("Gold", gold)
        assert api("getabi", address=silver)["result"] == NOT_VERIFIED
        assert deploy("Silver", shard=1) == gold
        assert shown(gold, 1) == ("", "")
        dev("anvil_setCode", PLACED, runtime)
        assert shown(PLACED) == ("Gold", gold)

        # A stranger submits the wrong source before the author does.
        for name in ("Gold", "Silver"):
            assert api.verify(silver, GIVEN, contractname=f"A.sol:{name}") == "Pass - Verified"
            assert shown(silver) == (name, "")
        assert deploy("Silver", shard=1, has_factory=True) == silver
        assert [shown(gold), shown(silver, 1), shown(gold, 1)] == [("Gold", ""), ("Silver", ""), ("Silver", silver)]
        assert [(each["shard"], each["address"]) for each in api("searchcontracts", name="silv")["result"]] == [(0, silver)]

        with closing(Client(dev.url)) as client:
            abis = Abis(verified=VerifiedAbis(client, pytest.fail))
            places = [(0, gold), (0, silver), (1, gold)]
            labels = [ContractFinder(ShardClient(client, shard), abis, "latest").record(address).label for shard, address in places]
        assert labels == ["unproven:Gold", "unproven:Silver", "similar:unproven:Silver"]

        dev("evm_revert", start)
        assert deploy("Silver") == gold
        assert shown(gold) == ("Silver", silver)
