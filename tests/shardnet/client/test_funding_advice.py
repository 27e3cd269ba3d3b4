"""On a network with its own accounts, no advice is to fund an account whose key is public."""

import pytest

from primitives.dev_accounts import DERIVATION_PATH, FAUCET_ACCOUNT, TEST_ACCOUNTS, TEST_MNEMONIC, derive_accounts
from shardnet.client.advice import OWN_KEY_ADVICE, funding_advice
from tests.shardnet.cli.fake_rpc import FakeClient

PUBLIC_FAUCET = FAUCET_ACCOUNT.address.lower()
OWN_FAUCET = "0x" + "fa" * 20
SECRET = "0x" + "17" * 20


def advice(address, faucet, funded):
    answers = {
        "shard_getNetwork": lambda: {"shardCount": "0x2", "faucet": faucet},
        "eth_getBalance": lambda who, _: hex(10**24 * (who.lower() == funded)),
    }
    return funding_advice(FakeClient(answers), address, 1)


@pytest.mark.parametrize("faucet", [OWN_FAUCET, None, PUBLIC_FAUCET], ids=["own faucet", "faucet off", "observer without the key"])
def test_private_network_asks_for_another_key(faucet):
    for account in (TEST_ACCOUNTS[0], FAUCET_ACCOUNT, derive_accounts(TEST_MNEMONIC, DERIVATION_PATH, 20)[-1]):
        assert advice(account.address, faucet, OWN_FAUCET).startswith(OWN_KEY_ADVICE)


@pytest.mark.parametrize(("address", "faucet"), [(SECRET, OWN_FAUCET), (SECRET, PUBLIC_FAUCET), (TEST_ACCOUNTS[0].address, PUBLIC_FAUCET)])
def test_other_accounts_are_sent_to_the_faucet(address, faucet):
    assert f"faucet {address} --shard 1" in advice(address, faucet, faucet)


def test_public_network_without_a_faucet_names_its_operator():
    assert "operator" in advice(TEST_ACCOUNTS[0].address, None, PUBLIC_FAUCET)
