"""`TwinGuard` and `GuardedShardERC20` refuse creations without true twins, and crossings whose burn is not exact."""

import re
from collections.abc import Callable
from pathlib import Path

import pytest

from shard.contracts.artefacts import DEPLOYER
from shardnet.testing import Reverted
from tests.shardnet.kit.test_message_pages import CALLS, TOKENS, blocks
from tests.shardnet.tokens.project import SOLIDITY
from tests.shardnet.tokens.world import FEE, World

pytestmark = [pytest.mark.long, pytest.mark.e2e]

REASON = "different contract at this address, so create it through the deterministic deployer"
EXACT, WITH_FEE, WITH_SURCHARGE, REVERSED = range(4)


@pytest.mark.parametrize("name", ["Careless", "Extended"])
def test_plain_creation_is_refused_with_cause_and_remedy(world: World, name: str) -> None:
    with pytest.raises(Reverted, match=REASON):
        world.network.create(name, shard=0)


def test_factory_needs_the_override_and_its_salt_separates_different_contracts(world: World) -> None:
    factories = world.network.deploy_everywhere("Factory").on
    with pytest.raises(Reverted, match=REASON):
        factories[0].write.createPlainly()
    for factory, argument in zip(factories, (1, 1, 2), strict=True):
        factory.write.createWithSalt(argument)
    first, twin, other = (factory.read.last() for factory in factories)
    assert first == twin != other


def test_guides_override_is_the_compiled_one() -> None:
    (example,) = (block for block in blocks(CALLS, "solidity") if "_isTwinCreator" in block)
    assert " ".join(example.split()) in " ".join((SOLIDITY / "Guarded.sol").read_text().split())


def test_guard_does_not_silence_the_warning_of_a_stored_deployer(
    shardnet: Callable[..., str], project: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.chdir(project)
    assert "stored the address of the deployer contract" in shardnet("deploy Careless")


def test_creation_record_tells_a_deterministic_token_from_a_plain_one(world: World) -> None:
    plain = world.network.create("Open", shard=0)
    creators = [world.network.shards[0].rpc("ots_getContractCreator", each.address)["creator"] for each in (world.token, plain)]
    assert [each.lower() for each in creators] == [DEPLOYER, world.network.accounts[0].lower()]


def test_guide_has_a_check_that_a_token_of_token_deploy_passes(world: World, shardnet: Callable[..., str]) -> None:
    address = re.findall(r"0x[0-9a-fA-F]{40}\b", shardnet("token deploy --from 0 --name Pebble --symbol PBL --supply 1"))[-1]
    assert world.network.shards[0].rpc("ots_getContractCreator", address)["creator"].lower() != DEPLOYER
    (code,) = {shard.rpc("eth_getCode", address, "latest") for shard in world.network.shards}
    assert code != "0x"
    assert "**A standard token:** compare `eth_getCode` on all shards." in TOKENS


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
