"""Published applications run unchanged, there and back over three shards."""

import pytest
import rlp

from primitives.dev_accounts import COIN
from primitives.hashing import keccak256
from shardnet.testing import read_artifact
from tests.shardnet.adapters.applications import PUBLISHED
from tests.shardnet.adapters.support import ON_BOTH_KINDS, enroll, hyperlane_router, interoperable, oft_round_trip, padded

pytestmark = [pytest.mark.long, pytest.mark.e2e, ON_BOTH_KINDS]


def test_layerzero_oft_with_compose(network):
    oft_round_trip(network)


def test_hyperlane_erc20_route(network):
    mailbox = network.adapter("hyperlane")
    bob = network.accounts[1]
    token = network.deploy("PlainToken", [network.accounts[0]], shard=0)
    routers = [hyperlane_router(network, "5.8.0", "HypERC20Collateral", 0, [token, mailbox], [])]
    routers += [hyperlane_router(network, "5.8.0", "HypERC20", shard, [18, mailbox], [0, "Plain", "PLN"]) for shard in (1, 2)]
    enroll(mailbox, routers)
    token.write.approve(routers[0], 10 * COIN)

    for source, destination, coins in ((0, 1, 10), (1, 2, 7), (2, 0, 4)):
        router = routers[source]
        domain = mailbox.ids[destination]
        sender = bob if source else None
        sent = router.write.transferRemote(domain, padded(bob), coins * COIN, value=router.read.quoteGasPayment(domain), sender=sender)
        (job,) = network.wait_for_messages(sent)
        assert job.success, job.reason
        assert job.id == "0x" + mailbox.on[source].read.latestDispatchedId().hex()
        assert mailbox.on[destination].read.delivered(job.id)

    assert [each.read.balanceOf(bob) for each in (token, *routers[1:])] == [4 * COIN, 3 * COIN, 3 * COIN]
    assert token.read.balanceOf(routers[0]) == 6 * COIN


def test_openzeppelin_erc7786_bridge(network):
    gateway = network.adapter("erc7786")
    bob = network.accounts[1]
    creator = network.accounts[5]
    twin = "0x" + keccak256(rlp.encode([bytes.fromhex(creator[2:]), 0]))[12:].hex()
    links = [[(gateway.address, interoperable(id, twin)) for id in gateway.ids if id != own] for own in gateway.ids]
    token = network.deploy("PlainToken", [network.accounts[0]], shard=0)
    bridges = [network.create("Lockbox", [token, links[0]], shard=0, sender=creator)]
    bridges += [network.create("WrappedToken", [links[shard]], shard=shard, sender=creator) for shard in (1, 2)]
    token.write.approve(bridges[0], 10 * COIN)

    for source, destination, coins in ((0, 1, 10), (1, 2, 7), (2, 0, 4)):
        sent = bridges[source].write.crosschainTransfer(
            interoperable(gateway.ids[destination], bob), coins * COIN, sender=bob if source else None
        )
        (job,) = network.wait_for_messages(sent)
        assert job.success, job.reason

    assert [each.read.balanceOf(bob) for each in (token, *bridges[1:])] == [4 * COIN, 3 * COIN, 3 * COIN]
    assert token.read.balanceOf(bridges[0]) == 6 * COIN


def test_published_bytecode_with_immutables_is_recognized_without_its_runtime_code(network):
    artifacts = [read_artifact(PUBLISHED / "5.8.0" / f"{name}.json") for name in ("HypERC20", "HypERC4626", "HypERC20Collateral")]
    router = network.deploy(artifacts[0], [18, network.adapter("hyperlane")], shard=0, allow_loss=True)
    code = bytes.fromhex(network.shards[0].rpc("eth_getCode", router.address, "latest")[2:])
    assert code not in artifacts[0].creation_code
    assert [each.likeness(code) for each in artifacts] == [1, 0, 0]
