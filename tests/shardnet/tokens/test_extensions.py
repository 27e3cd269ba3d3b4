"""The token base with OpenZeppelin's extensions, whose state is per shard."""

import pytest
from eth_account import Account

from primitives.dev_accounts import TEST_ACCOUNTS
from shardnet.testing import Reverted, read_artifact
from tests.shardnet.kit.test_project import run
from tests.shardnet.tokens.project import create_project
from tests.shardnet.tokens.world import FEE, id_of

pytestmark = [pytest.mark.long, pytest.mark.e2e]

CAP = 1000 * 10**6


@pytest.fixture
def token(world):
    token = world.network.deploy_everywhere("Extended")
    token.on[0].write.mint(world.network.accounts[0], 100)
    return token


def test_votes_move_with_the_tokens_within_the_default_gas(world, token):
    alice, bob, carol = world.network.accounts[:3]
    token.on[0].write.delegate(alice)
    # A delegate without checkpoints, on a shard without any, is the dearest arrival.
    token.on[1].write.delegate(carol, sender=bob)
    token.on[0].write.sendTo(1, bob, 30, value=FEE)
    token.on[1].write.burn(10, sender=bob)
    assert [token.on[0].read.getVotes(alice), token.on[1].read.getVotes(carol), token.on[1].read.totalSupply()] == [70, 20, 20]


@pytest.mark.parametrize("obstacle", ["EnforcedPause", "ERC20ExceededCap"])
def test_tokens_that_cannot_be_minted_come_back_once_their_source_can_mint(world, token, obstacle):
    alice, bob = world.network.accounts[:2]

    def block(twin):
        return twin.write.pause(True) if obstacle == "EnforcedPause" else twin.write.mint(bob, CAP - twin.read.totalSupply())

    home = token.on[0]
    block(token.on[1])
    world.network.hold_messages()
    home.write.sendTo(1, alice, 60, value=FEE)
    id = id_of(home.write.sendWithNotice(1, alice, 40, 0, alice, value=FEE))
    block(home)
    home.write.reclaim(1, alice, value=FEE)
    messages = world.deliver("0>1", "0>1", "0>1", "1>0", "1>0", "1>0")
    assert [each.error and each.error.name for each in messages] == [obstacle, obstacle, None, None, obstacle, obstacle]
    world.network.release_messages()
    if obstacle == "EnforcedPause":
        home.write.pause(False)
    else:
        home.write.burn(100, sender=bob)
    home.write.settle(id)
    home.write.reclaim(1, alice, value=FEE)
    assert home.read.balanceOf(alice) == 100


def test_permit_holds_on_one_shard(world, token):
    alice, bob = world.network.accounts[:2]
    domain = {"name": "Extended", "version": "1", "chainId": world.network.shards[0].chain_id, "verifyingContract": token.address}
    message = {"owner": alice, "spender": bob, "value": 5, "nonce": 0, "deadline": 2**64}
    types = {"Permit": [{"name": name, "type": "address" if isinstance(value, str) else "uint256"} for name, value in message.items()]}
    signed = Account.sign_typed_data(TEST_ACCOUNTS[0].key, domain, types, message)
    arguments = (alice, bob, 5, 2**64, signed.v, signed.r.to_bytes(32), signed.s.to_bytes(32))
    with pytest.raises(Reverted, match="ERC2612InvalidSigner"):
        token.on[1].write.permit(*arguments)
    token.on[0].write.permit(*arguments)
    assert token.on[0].read.allowance(alice, bob) == 5


@pytest.fixture(scope="module")
def others(tmp_path_factory):
    folder = create_project(tmp_path_factory.mktemp("others"), "Others.sol")
    run(folder, "forge", "build", "src/Others.sol", FOUNDRY_OPTIMIZER="true")
    return folder


@pytest.mark.release
@pytest.mark.parametrize("name", ["Lending", "Signing", "Bridged"])
def test_token_with_further_extensions_crosses(world, others, name):
    alice = world.network.accounts[0]
    token = world.network.deploy_everywhere(read_artifact(name, others))
    token.on[0].write.mint(alice, 100)
    token.on[0].write.sendTo(1, alice, 30, value=FEE)
    assert [twin.read.balanceOf(alice) for twin in token.on] == [70, 30, 0]


@pytest.mark.release
def test_flash_loan_crosses_only_if_other_tokens_repay_it(world, others):
    token = world.network.deploy_everywhere(read_artifact("Lending", others))
    borrower = world.network.deploy(read_artifact("Borrower", others), shard=0)
    token.on[0].write.mint(borrower, 100)
    with pytest.raises(Reverted, match="ERC20InsufficientBalance"):
        borrower.write.borrow(token.address, 101, value=FEE)
    borrower.write.borrow(token.address, 100, value=FEE)
    assert [twin.read.totalSupply() for twin in token.on] == [0, 100, 0]
