"""The guide's vault and wrapper on `ShardERC4626` and `ShardERC20Wrapper`, compiled as in a new project."""

import json
import subprocess
from collections.abc import Callable
from pathlib import Path

import pytest

from shardnet.testing import Contract, Deployed, Reverted, read_artifact
from tests.e2e.clients import PACKAGES
from tests.shardnet.kit.test_project import run
from tests.shardnet.tokens.project import GUIDE_FILES, create_project
from tests.shardnet.tokens.world import FEE, World, id_of
from tests.waiting import HANG_TIMEOUT_SECONDS

pytestmark = [pytest.mark.long, pytest.mark.e2e]


@pytest.fixture(scope="module")
def pattern(tmp_path_factory: pytest.TempPathFactory) -> Path:
    folder = create_project(tmp_path_factory.mktemp("backed"), "Recovering.sol")
    (folder / "src/Backed.sol").write_text(GUIDE_FILES["src/Backed.sol"])
    run(folder, "forge", "build", "src/Backed.sol", "src/Recovering.sol")
    return folder


def deploy(world: World, pattern: Path, name: str) -> tuple[Deployed, Contract]:
    """Return a backed token and its asset on shard 0. Alice and Bob have approved 1,000 units of the asset each."""
    asset = world.network.deploy("Open", shard=0, salt=77)
    token = world.network.deploy_everywhere(read_artifact(name, pattern), args=[asset.address])
    for user in world.network.accounts[:2]:
        asset.write.mint(user, 1000)
        asset.write.approve(token.address, 1000, sender=user)
    return token, asset


def test_shares_keep_their_assets_and_yield_on_a_trip_over_all_shards(world: World, pattern: Path, shardnet: Callable[..., str]) -> None:
    alice, bob = world.network.accounts[:2]
    vault, asset = deploy(world, pattern, "Vault")
    home = vault.on[0]
    home.write.deposit(1000, alice)
    home.write.sendTo(1, alice, 1000, value=FEE)
    home.write.deposit(1000, bob, sender=bob)
    assert home.read.balanceOf(bob) == 1000
    assert json.loads(shardnet(f"token balance {vault.address} 0 --json"))["total"] == "2000"
    asset.write.mint(vault.address, 2001)
    home.write.redeem(1000, bob, bob, sender=bob)
    vault.on[1].write.sendTo(2, alice, 1000, value=FEE)
    vault.on[2].write.sendTo(0, alice, 1000, value=FEE)
    home.write.redeem(1000, alice, alice)
    assert [asset.read.balanceOf(alice), asset.read.balanceOf(bob), home.read.away()] == [2000, 2000, 0]


def test_shares_of_failed_transfers_keep_their_price(world: World, pattern: Path) -> None:
    alice = world.network.accounts[0]
    home = deploy(world, pattern, "Vault")[0].on[0]
    home.write.deposit(1000, alice)
    world.network.hold_messages()
    home.write.sendTo(1, alice, 300, value=FEE)
    id = id_of(home.write.sendWithNotice(1, alice, 200, 0, alice, value=FEE))
    world.deliver("0>1 skip", "0>1 skip", "1>0", "1>0 skip")
    world.network.release_messages()
    assert [home.read.away(), home.read.convertToAssets(100)] == [500, 100]
    home.write.settle(id)
    home.write.reclaim(1, alice, value=FEE)
    assert [home.read.away(), home.read.maxWithdraw(alice)] == [0, 1000]


def test_vault_issues_and_redeems_only_at_home(world: World, pattern: Path) -> None:
    alice = world.network.accounts[0]
    vault = world.network.deploy_everywhere(read_artifact("Vault", pattern), args=[world.token.address])
    world.token.on[0].write.approve(vault.address, 1000)
    vault.on[0].write.deposit(1000, alice)
    vault.on[0].write.sendTo(1, alice, 1000, value=FEE)
    world.token.on[1].write.mint(vault.address, 1000)
    for function, owner in (("deposit", ()), ("mint", ()), ("withdraw", (alice,)), ("redeem", (alice,))):
        with pytest.raises(Reverted, match=f"ERC4626ExceededMax{function.title()}"):
            getattr(vault.on[1].write, function)(1, alice, *owner)


def test_vault_reports_limits_of_zero_and_no_price_on_a_shard_without_its_asset(world: World, pattern: Path) -> None:
    read = deploy(world, pattern, "Vault")[0].on[1].read
    limits = (read.maxDeposit, read.maxMint, read.maxWithdraw, read.maxRedeem)
    assert [limit(world.network.accounts[0]) for limit in limits] == [0, 0, 0, 0]
    for convert in (read.convertToAssets, read.convertToShares):
        with pytest.raises(Reverted, match="NotHomeShard"):
            convert(1)


def test_compiler_rejects_a_vault_or_wrapper_on_the_plain_base_and_prints_the_fix(pattern: Path) -> None:
    extensions = "@openzeppelin/contracts/token/ERC20/extensions"
    (pattern / "Naive.sol").write_text(f"""pragma solidity ^0.8.24;
        import {{ERC4626}} from "{extensions}/ERC4626.sol";
        import {{ERC20Wrapper}} from "{extensions}/ERC20Wrapper.sol";
        import {{ShardERC20}} from "shardnet-kit/contracts/tokens/ShardERC20.sol";
        abstract contract Vault is ShardERC20, ERC4626 {{}}
        abstract contract Wrapper is ERC20Wrapper, ShardERC20 {{}}""")
    command = [PACKAGES / ".bin/forge", "build", "--offline", "Naive.sol"]
    done = subprocess.run(command, cwd=pattern, capture_output=True, text=True, timeout=HANG_TIMEOUT_SECONDS, check=False)
    assert "Identifier already declared" in done.stderr
    assert "must inherit from ShardERC4626" in done.stderr
    assert "must inherit from ShardERC20Wrapper" in done.stderr


def test_wrapper_recovers_only_a_true_surplus_and_pays_only_at_home(world: World, pattern: Path) -> None:
    alice, bob, carol = world.network.accounts[:3]
    wrapped, asset = deploy(world, pattern, "Recovering")
    home, other = wrapped.on[:2]
    home.write.depositFor(alice, 1000)
    home.write.sendTo(1, alice, 600, value=FEE)
    asset.write.transfer(wrapped.address, 7, sender=bob)
    home.write.recover(carol)
    assert home.read.balanceOf(carol) == 7
    world.network.deploy("Open", shard=1, salt=77).write.mint(alice, 1)
    world.network.contract_at("Open", asset.address).on[1].write.approve(wrapped.address, 1)
    for function in (other.write.depositFor, other.write.withdrawTo, other.write.mint, other.write.burn):
        with pytest.raises(Reverted, match="NotHomeShard"):
            function(alice, 1)
    with pytest.raises(Reverted, match="NotHomeShard"):
        other.write.recover(alice)
    other.write.sendTo(0, alice, 600, value=FEE)
    home.write.withdrawTo(alice, 1000)
    assert [asset.read.balanceOf(alice), asset.read.balanceOf(wrapped.address)] == [1000, 7]
