"""The tokens that `placement apply` moves with a contract. An attacker can make its own contract a neighbour of the moving one."""

import pytest

from primitives.dev_accounts import FAUCET_ACCOUNT
from primitives.errors import UserError
from primitives.genesis import GenesisAccount
from shard.contracts.artefacts import artefact
from shardnet.apps.placement.apply import ContractMove
from shardnet.client.rpc import CallRefused
from tests.shard.executor.support import address
from tests.shard.moving.support import AGENT, AGENT_CODE, KEEPER, OTHER, Shards, call_data


class Built(Exception):
    """Raised when the command requests the transactions of a move with these assets."""


class Node:
    """A node backed by real shards, in which the shop has one neighbour."""

    def __init__(self, shards, shop, neighbour):
        self._shards = shards
        ends = [{"shard": "0x0", "address": "0x" + one.hex(), "everywhere": False} for one in (shop, neighbour)]
        self._pair = {"contracts": ends, "calls": "0x1", "gas": "0x5208", "changes": "0x0", "milliseconds": "0x0"}
        self.place = self

    def command(self, words):
        return words

    def call(self, name, *arguments):
        if name == "shard_buildMove":
            raise Built(*arguments[1])
        return {"shard_getNetwork": {"shardCount": "0x0"}, "shard_getAffinity": [self._pair]}[name]

    def batch(self, calls, path):
        return ["0x" + self._answer(int(path[-1]), name, *arguments).hex() for name, arguments in calls]

    def _answer(self, shard, name, asked=None, block="latest"):
        if name == "eth_chainId":
            return self._shards.parameters.chain_id(shard).to_bytes(8, "big")
        if name == "eth_getCode":
            return self._shards.code(shard, bytes.fromhex(asked[2:]))
        outcome = self._shards.call(shard, bytes.fromhex(asked["to"][2:]) if "to" in asked else None, bytes.fromhex(asked["data"][2:]))
        if not outcome.success:
            raise CallRefused(name, 3, "execution reverted")
        return outcome.output


@pytest.fixture(scope="module")
def shards():
    return Shards("fast", (GenesisAccount(address=AGENT, nonce=1, code=AGENT_CODE),))


def assets_of(shards, shop, neighbour, named=(), **options):
    application = ContractMove(Node(shards, shop, neighbour), FAUCET_ACCOUNT.key, 1)
    with pytest.raises(Built) as built:
        next(application.steps(["0x" + shop.hex()], 1, ["0x" + one.hex() for one in named], **options))
    return [bytes.fromhex(one[2:]) for one in built.value.args]


@pytest.mark.parametrize("version", ["token", "token_v1"])
def test_standard_token_held_by_the_contract_is_detected_as_an_asset(shards, version):
    (shop, _), token = shards.open_shop(), shards.issue(version)
    assert assets_of(shards, shop, token) == []
    assert shards.act(0, KEEPER, token, call_data("transfer(address,uint256)", shop, 1)).status == 1
    assert assets_of(shards, shop, token) == [token]
    assert assets_of(shards, shop, token, finds_tokens=False) == []


def test_nonstandard_token_moves_only_with_an_explicit_asset_option(shards):
    """Such a contract could set the fee that the user pays it, and could keep the group closed."""
    shop, _ = shards.open_shop()
    with pytest.raises(UserError, match=f"--asset 0x{AGENT.hex()}"):
        assets_of(shards, shop, AGENT)
    assert assets_of(shards, shop, AGENT, [AGENT]) == [AGENT]
    assert assets_of(shards, shop, AGENT, finds_tokens=False) == []


def test_token_missing_on_the_target_shard_stops_the_move(shards):
    shop, _ = shards.open_shop()
    token = shards.deploy(0, OTHER, artefact("token").creation(("Bait", "BAIT", 5, address(OTHER), 0, shards.parameters.chain_id_base)))
    assert shards.act(0, OTHER, token, call_data("transfer(address,uint256)", shop, 1)).status == 1
    with pytest.raises(UserError, match="--only-assets"):
        assets_of(shards, shop, token)


def test_nfts_are_not_listed_as_assets(shards):
    """`follow` cannot send them, so the group would wait for them in vain."""
    (shop, _), nft = shards.open_shop(), shards.issue_nft()
    assert shards.act(0, KEEPER, nft, call_data("mint(address,string)", shop, "ipfs://thing")).status == 1
    assert assets_of(shards, shop, nft) == []
