"""A network with its own accounts serves the development controls only on request."""

import pytest

from node.controls.offer import offers_controls, warn_if_unavailable
from primitives.dev_accounts import COIN, FAUCET_ACCOUNT, TEST_ACCOUNTS, TEST_MNEMONIC
from primitives.genesis import GenesisAccount
from shardnet.cli.warnings import warn_of_missing_controls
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


@pytest.mark.parametrize(
    ("nodes", "phrase", "setting", "is_allowed"),
    [
        (1, PHRASE, None, False),
        (1, PHRASE, False, False),
        (1, PHRASE, True, True),
        (1, None, False, True),
        (1, TEST_MNEMONIC, None, True),
        (2, None, True, False),
    ],
)
def test_genesis_of_own_accounts_allows_controls_only_on_request(tmp_path, nodes, phrase, setting, is_allowed):
    genesis = write_network(tmp_path, Options(nodes=nodes, dev_controls=setting), accounts=phrase and accounts_of(phrase))
    assert genesis.parameters.developer_controls is is_allowed


@pytest.mark.parametrize("is_allowed", [True, False])
def test_request_for_controls_that_the_genesis_lacks_gets_advice(tmp_path, caplog, capsys, is_allowed):
    genesis = write_network(tmp_path, Options(nodes=1), accounts=accounts_of(PHRASE), allows_controls=is_allowed)
    for setting in (None, False, True):
        warn_if_unavailable(genesis, setting)
        warn_of_missing_controls(Options(dev_controls=setting), genesis.parameters.developer_controls)
    for output in (caplog.text, capsys.readouterr().err):
        assert output.count("--nodes 1 --dev-controls") == (0 if is_allowed else 1)
