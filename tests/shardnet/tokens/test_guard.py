"""The bases reject messages without true twins, and transfers whose burn is not exact. The guards reject the deployment too."""

import re
from collections.abc import Callable
from pathlib import Path

import pytest
from eth_abi import encode

from primitives.hashing import keccak256
from shard.contracts.artefacts import DEPLOYER
from shardnet.testing import Deployed, Reverted
from tests.shardnet.kit.test_message_pages import ROOT, blocks
from tests.shardnet.tokens.project import SOLIDITY
from tests.shardnet.tokens.world import FEE, World

pytestmark = [pytest.mark.long, pytest.mark.e2e]

REASON = "different contract at this address, so create it through the deterministic deployer"
NO_TWINS = "no true twins"
EXACT, WITH_FEE, WITH_SURCHARGE, REVERSED = range(4)


@pytest.mark.parametrize("name", ["Careless", "Extended"])
def test_plain_creation_is_refused_with_cause_and_remedy(world: World, name: str) -> None:
    with pytest.raises(Reverted, match=REASON):
        world.network.create(name, shard=0)


@pytest.mark.parametrize(("name", "signature"), [("Pinged", "ping()"), ("Open", "receiveTransfer(address,address,uint256)")])
def test_message_of_a_false_twin_fails(world: World, name: str, signature: str) -> None:
    creator = world.network.accounts[5]
    victim = world.network.create(name, shard=0, sender=creator)
    false_twin = world.network.create("FalseTwin", shard=1, sender=creator)
    assert false_twin.address == victim.address
    data = keccak256(signature.encode())[:4] + encode(["address", "address", "uint256"], [creator, creator, 5])
    call, *_ = world.network.wait_for_messages(false_twin.write.forge(data, value=FEE))
    assert not call.success
    assert NO_TWINS in call.reason


def test_contract_without_true_twins_sends_nothing_to_its_own_address(world: World) -> None:
    alice = world.network.accounts[0]
    app = world.network.create("Pinged", shard=0).write
    token = world.network.create("Open", shard=0).write
    token.mint(alice, 5)
    sends = [(app.send, (False,)), (app.send, (True,)), (token.sendTo, (alice, 5)), (token.reclaim, (alice,))]
    sends += [(token.sendWithNotice, (alice, 5, 0, alice)), (token.sendAndCall, (alice, 5, b"", 0, 0, alice))]
    for send, arguments in sends:
        with pytest.raises(Reverted, match=NO_TWINS):
            send(1, *arguments, value=FEE)


def test_clone_has_twins_only_with_the_override(world: World) -> None:
    factories = world.network.deploy_everywhere("Factory").on[:2]

    def clone(name: str, *arguments: int) -> Deployed:
        implementation = world.network.deploy_everywhere(name, arguments)
        for factory in factories:
            factory.write.clone(implementation)
        return world.network.contract_at(name, factories[0].read.last())

    with pytest.raises(Reverted, match=NO_TWINS):
        clone("Pinged").on[0].write.send(1, False, value=FEE)
    trusting = clone("Salted", 1)
    trusting.on[0].write.send(1, False, value=FEE)
    assert trusting.on[1].read.count() == 1


def test_factory_needs_the_override_and_its_salt_separates_different_contracts(world: World) -> None:
    factories = world.network.deploy_everywhere("Factory").on
    with pytest.raises(Reverted, match=REASON):
        factories[0].write.createPlainly()
    for factory, argument in zip(factories, (1, 1, 2), strict=True):
        factory.write.createWithSalt(argument)
    first, twin, other = (factory.read.last() for factory in factories)
    assert first == twin != other


def test_guides_override_is_the_compiled_one() -> None:
    page = (ROOT / "docs/reference/shard-app.md").read_text()
    (example,) = (block for block in blocks(page, "solidity") if "_isTwinCreator" in block)
    assert " ".join(example.split()) in " ".join((SOLIDITY / "Guarded.sol").read_text().split())


def test_guard_does_not_silence_the_refusal_of_a_stored_deployer(
    shardnet: Callable[..., str], project: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.chdir(project)
    assert "store the address of the deployer contract" in shardnet("deploy Careless", 1)


def test_creation_record_tells_a_deterministic_token_from_a_plain_one(world: World) -> None:
    plain = world.network.create("Open", shard=0)
    creators = [world.network.shards[0].rpc("ots_getContractCreator", each.address)["creator"] for each in (world.token, plain)]
    assert [each.lower() for each in creators] == [DEPLOYER, world.network.accounts[0].lower()]


@pytest.mark.parametrize("options", ["", "--nft", "--nft --royalty 5"])
def test_token_deploy_uses_the_deterministic_deployer(world: World, shardnet: Callable[..., str], options: str) -> None:
    address = re.findall(r"0x[0-9a-fA-F]{40}\b", shardnet(f"token deploy --from 0 {options}"))[-1]
    assert [shard.rpc("ots_getContractCreator", address)["creator"].lower() for shard in world.network.shards] == [DEPLOYER] * 3


@pytest.mark.parametrize("hides_supply", [False, True])
@pytest.mark.parametrize(("burn", "supply_after"), [(WITH_FEE, 905), (WITH_SURCHARGE, 895), (REVERSED, 1100)])
def test_every_kind_of_crossing_refuses_an_inexact_burn(world: World, burn: int, supply_after: int, hides_supply: bool) -> None:
    alice = world.network.accounts[0]
    write = world.network.deploy_everywhere("Skewed", args=[alice]).on[0].write
    write.skew(burn, hides_supply)
    for send, rest in ((write.sendTo, ()), (write.sendWithNotice, (0, alice)), (write.sendAndCall, (b"", 0, 0, alice))):
        with pytest.raises(Reverted, match=rf"InexactBurn\(\D*100, \D*1000, \D*{supply_after}\)"):
            send(1, alice, 100, *rest, value=FEE)


def test_exact_burn_crosses_although_total_supply_is_overridden(world: World) -> None:
    alice = world.network.accounts[0]
    token = world.network.deploy_everywhere("Skewed", args=[alice])
    token.on[0].write.skew(EXACT, True)
    token.on[0].write.sendTo(1, alice, 100, value=FEE)
    assert [twin.read.balanceOf(alice) for twin in token.on] == [900, 100, 0]


def test_send_names_an_inexact_burn_without_the_artifact(world: World, shardnet: Callable[..., str]) -> None:
    token = world.network.deploy_everywhere("Skewed", args=[world.network.accounts[0]])
    token.on[0].write.skew(WITH_FEE, False)
    assert "InexactBurn(" in shardnet(f"token send {token.address} --from 0 --to 1 --to-shard 1 --amount 1e-16", 1)
