import click
import pytest
from click.testing import CliRunner
from hypothesis import given
from hypothesis import strategies as st

from primitives.api.forms import from_json
from primitives.api.staking import Stakes
from primitives.dev_accounts import TEST_ACCOUNTS
from shardnet.cli.accounts.token import token
from shardnet.cli.options import ADDRESS, COINS, SENDER
from shardnet.client.format import show_coins
from shardnet.client.staking.limits import minimum_stake
from tests.shardnet.staking_results import stakes_result


@pytest.mark.parametrize(
    ("text", "wei"),
    [
        ("1.5", 15 * 10**17),
        ("0", 0),
        ("100ether", 10**20),
        ("0.01 ether", 10**16),
        ("0.000000000000000001", 1),
        ("1e3", 10**21),
        ("10000", 10**22),
        ("999.999999999999999999", 10**21 - 1),
    ],
)
def test_coin_amount_is_converted_to_wei(text: str, wei: int) -> None:
    assert COINS.convert(text, None, None) == wei


@given(st.integers(0, 10**39 - 1))
def test_displayed_coin_amount_parses_back_to_the_same_wei(wei: int) -> None:
    assert COINS.convert(show_coins(wei).replace(",", ""), None, None) == wei


def test_dev_account_number_is_accepted_as_address_or_sender() -> None:
    assert ADDRESS.convert("3", None, None) == TEST_ACCOUNTS[3].address.lower()
    assert SENDER.convert("3", None, None) == TEST_ACCOUNTS[3].key
    assert SENDER.convert(TEST_ACCOUNTS[4].key[2:], None, None) == TEST_ACCOUNTS[4].key


@pytest.mark.parametrize("text", ["1e999999999", "1e-999999999", "nan", "inf", "-1", "1e-19", "1.0000000000000000001", "", "1,5"])
def test_invalid_coin_amount_is_rejected(text: str) -> None:
    with pytest.raises(click.BadParameter):
        COINS.convert(text, None, None)


@pytest.mark.parametrize("text", ["ether", "1nanoether", "1gwei", "1etherether"])
def test_no_other_unit_is_taken_for_ether(text: str) -> None:
    with pytest.raises(click.BadParameter, match=r"is not a number of coins: write it as 1\.5"):
        COINS.convert(text, None, None)


@pytest.mark.parametrize("words", ["deploy --supply", "send --amount"])
def test_token_amounts_are_explained_in_tokens(words: str) -> None:
    assert "1e24 is out of range: count in tokens" in CliRunner().invoke(token, [*words.split(), "1e24"]).output
    assert "the smallest unit of a token" in CliRunner().invoke(token, [*words.split(), "1e-19"]).output


def test_token_help_gives_the_limits_in_bytes() -> None:
    output = CliRunner().invoke(token, ["deploy", "--help"]).output
    assert "at most 32 bytes" in output
    assert "at most 8 bytes" in output


@pytest.mark.parametrize("text", ["1,516.19", "1,5"])
def test_amount_with_a_comma_is_rejected_with_that_reason(text: str) -> None:
    with pytest.raises(click.BadParameter, match="write it without commas"):
        COINS.convert(text, None, None)


def test_minimum_deposit_is_shown_in_a_form_that_is_accepted() -> None:
    wei = 151_619 * 10**16
    stakes = from_json(stakes_result(bond=hex(wei)), Stakes)
    assert COINS.convert(minimum_stake(stakes), None, None) == wei
