"""The file of funded accounts, as people and programs save it. `@` stands for an address."""

import functools
import traceback

import pytest

from primitives.dev_accounts import COIN
from primitives.errors import InvalidConfig
from shardnet.cluster.accounts import funding

FRIEND = "0x" + "c4" * 20
OTHER = "0x" + "c5" * 20
DEFAULT = 10_000 * COIN
PUBLIC_ADDRESSES = functools.cache(funding.public_addresses)


@pytest.fixture
def read(tmp_path, monkeypatch):
    monkeypatch.setattr(funding, "public_addresses", PUBLIC_ADDRESSES)

    def read(text, encoding="utf-8"):
        path = tmp_path / "team"
        path.write_bytes(text.replace("@", FRIEND).encode(encoding))
        return funding.read_funding(path)

    return read


@pytest.mark.parametrize(
    ("text", "wei"),
    [
        ("@ 1.000", COIN),
        ("@\t1.500 # 2,5; more", 15 * COIN // 10),
        ("@, ,,007", 7 * COIN),
        ("@\xa00", 0),
        ("@#5", DEFAULT),
        ("#,address,wei\n@,5", 5 * COIN),
        ('# address;"wei\n@,5', 5 * COIN),
        ("# form feed\f@ 99999999999999999999.000000000000000001", (10**20 - 1) * COIN + 1),
    ],
)
def test_released_forms_keep_their_meaning(read, text, wei):
    assert read(text) == {FRIEND: wei}


@pytest.mark.parametrize(
    ("text", "wei"),
    [
        ("@,", DEFAULT),
        ("address,coins\n@,", DEFAULT),
        ("id,name,address\n1,Fay,@", DEFAULT),
        ('sep=;\n"@";"2,5"\n;;', 25 * COIN // 10),
        ('@,"1,000.5"', 10_005 * COIN // 10),
        ("@;1.000,5", 10_005 * COIN // 10),
        ("@ 1\u202f000 ETH", 1000 * COIN),
        ("address,coins\naddress,coins\n@,5", 5 * COIN),
        ("@;1 000", 1000 * COIN),
        ("#,address,wei\n1,@,5", 5),
        ('"#";"Name";"Address"\n"1";"Fay";"@"', DEFAULT),
        ("Accounts of our team\n@ 5", 5 * COIN),
        ("Address list\n@", DEFAULT),
        ("@ 20gwei", 20 * 10**9),
        ("@ 1e18 wei", COIN),
        ("Wallet address  Balance (wei)\n@ 5", 5),
        ("address\tbalanceWei\n@\t0x10", 16),
        ('Our team,,\n\nAmount,Email address,Wallet\n5,"Fay,\nat home",@\n,,', 5 * COIN),
        ("address,name,coins\n# nobody\n@,Fay #2,5 # five", 5 * COIN),
        ('{"@": {"balance": 1000000000000000001}}', COIN + 1),
        (f'{{"config": {{}}, "alloc": {{"{1:040}": {{"balance": "0x1"}}, "{FRIEND[2:]}": {{"balance": "0x10", "nonce": "0x0"}}}}}}', 16),
    ],
)
def test_saved_forms_are_read(read, text, wei):
    assert read(text) == {FRIEND: wei}


@pytest.mark.parametrize("encoding", ["utf-8-sig", "utf-16", "utf-16-be", "cp1252"])
def test_encodings(read, encoding):
    assert read("Name;Address;Coins\r\nZoë;@;5\r\n", encoding) == {FRIEND: 5 * COIN}


@pytest.mark.parametrize(("line", "encoding"), [("é;@;1\xa0000", "cp1252"), ("Иван;@;1\xa0000", "cp1251"), ("ソ、田;@;1000", "cp932")])
def test_letters_of_a_code_page_do_not_change_an_amount(read, line, encoding):
    assert read(f"Name;Address;Coins\r\n{line}\r\n", encoding) == {FRIEND: 1000 * COIN}


@pytest.mark.parametrize("text", ["address;balance (€)\n@;5", "@;5 €", "@ £5"])
def test_currency_in_a_code_page_is_not_taken_for_coins(read, text):
    with pytest.raises(InvalidConfig):
        read(text, "cp1252")


@pytest.mark.parametrize(
    ("text", "cause"),
    [
        ('@,"1,500"', "thousands or decimals"),
        ("@;1.500", "thousands or decimals"),
        ("Address\tCoins\tShare\n@\t1.500\t0,5 %", "thousands or decimals"),
        (f"@\t1.500\n{OTHER}\t2,5", "line 1 .* thousands or decimals"),
        ("@\t5\t100", "a space may end"),
        ("@,5 100", "a space may end"),
        ("@: 5 100", "a space may end"),
        ("@;5\t100", "a space may end"),
        ("address nonce\n@ 7", "outside a column of amounts"),
        ("wallet address finney\n@ 7", "outside a column of amounts"),
        ("address,Betrag\n@,ETH 5", "outside a column of amounts"),
        ("address,Betrag\n@,$ 5", "outside a column of amounts"),
        ("address,balance # in gwei\n@,5", "names a unit"),
        ("@,2,5", "a comma may end"),
        ("address,coins,note\n@,1,000", "a comma may end"),
        ("address,coins\n@,1,000", "more cells"),
        ("address,Betrag\n@,5", "outside a column of amounts"),
        ("address,name,coins\n@,5", "outside a column of amounts"),
        ("address,coins,balance\n@,1,2", "header in line 1 .* ambiguous"),
        ("address,amount (USD)\n@,5", "unknown unit"),
        ("address,amount,unit\n@,5,wei", "column of units"),
        ("All in gwei\naddress,amount\n@,5", "names a unit"),
        ("@ 5k", "unknown unit"),
        ("@ 0x10", "hexadecimal"),
        ("@ 1.5 wei", "fraction of a wei"),
        ("@,#N/A", "spreadsheet's error"),
        (f"account {OTHER[:-1]}\n@", "line 1 .* malformed"),
        (f'address,name\n@,"Fay\n{OTHER},Gil', "line 2 .* not valid CSV"),
        (f'address\tname\n@\t"Fay\n{OTHER}\tGil"', "line 2 .* encloses later rows"),
        ('{"@": 5}', "entry 1 .* malformed"),
        ('{"@": {"balance": "1"}, "@": {"balance": "2"}}', "already in entry 1"),
        ('{"@": {"balance": "1", "code": "0x00ff"}}', "only balances"),
        ("[" * 17, "nests deeper"),
        ("PK\3\4", "save it as CSV"),
    ],
)
def test_ambiguous_or_broken_forms_are_refused_with_their_cause(read, text, cause):
    with pytest.raises(InvalidConfig, match=cause):
        read(text)


@pytest.mark.parametrize("secret", ["pony " * 12, "pony," * 12, "0x" + "9d" * 32, "9d" * 32])
@pytest.mark.parametrize("form", ["%", "@ %", "address,coins %\n@,1", '{"%": {}}', "{%"])
def test_no_error_quotes_a_misplaced_secret(read, form, secret):
    with pytest.raises(InvalidConfig) as caught:
        read(form.replace("%", secret))
    shown = "".join(traceback.format_exception(caught.value))
    assert secret[:4] not in shown
