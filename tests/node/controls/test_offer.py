"""A network with its own accounts serves the development controls only on request."""

import pytest

from node.controls.offer import offers_controls
from primitives.dev_accounts import COIN, FAUCET_ACCOUNT, TEST_ACCOUNTS
from primitives.genesis import GenesisAccount
from shardnet.cluster.accounts.choosing import accounts_of
from shardnet.cluster.generation.files import write_network
from shardnet.cluster.layout import Options

PHRASE = "debate float dust phrase sea antenna similar turkey admit pioneer call flock"
IMPORTED = tuple(GenesisAccount(address=bytes.fromhex(each.address[2:]), balance=COIN) for each in (*TEST_ACCOUNTS, FAUCET_ACCOUNT))


@pytest.mark.parametrize("alloc", [(), IMPORTED], ids=["plain", "with the public accounts in --alloc"])
@pytest.mark.parametrize("is_public", [True, False])
def test_default_follows_the_accounts_and_the_setting_overrides_it(tmp_path, is_public, alloc):
    genesis = write_network(tmp_path, Options(nodes=1), accounts=None if is_public else accounts_of(PHRASE), alloc=alloc)
    assert [offers_controls(genesis, setting) for setting in (None, True, False)] == [is_public, True, False]
    assert not offers_controls(genesis.model_copy(update={"accounts": ()}), None)
