"""Phrases as people save or paste them, wherever they are read."""

import traceback

import pytest
from eth_account import Account
from eth_account.hdaccount import ETHEREUM_DEFAULT_PATH, key_from_seed, seed_from_mnemonic
from eth_account.hdaccount.mnemonic import Mnemonic

from primitives.errors import InvalidConfig, StartupRefused
from primitives.settings.public_phrases import REFUSED_PHRASES, TOOL_PHRASES
from shardnet.cli.named_accounts import read_mnemonic
from shardnet.cluster.accounts.choosing import accounts_of, choose_accounts
from shardnet.dev.genesis import derive_accounts
from shardnet.dev.settings import Settings
from tests.shardnet.cli.test_commands import run

PHRASE = "tackle layer nut talk energy sample net focus image pony hurt about"
WORDS = PHRASE.split()
FORMS = {
    "capitals": lambda words: " ".join(words).title() + ".",
    "list": str,
    "variable": lambda words: f'# ours\nexport SHARDNET_MNEMONIC="{" ".join(words)}"\n',
    "numbered": lambda words: "Recovery phrase:\r\n" + "\r\n".join(f"{at}) {word}" for at, word in enumerate(words, 1)),
    "title": lambda words: "Secret Recovery Phrase\n" + "\n".join(f"{at}\n{word}" for at, word in enumerate(words, 1)),
    "dots": ".".join,
    "columns": lambda words: "\n".join(f"{at + 1}.{words[at]}\t{at + 7}.{words[at + 6]}" for at in range(6)),
    "invisible": "\u200b\xa0".join,
}


def first_address(phrase):
    return Account.from_key(key_from_seed(seed_from_mnemonic(phrase, ""), ETHEREUM_DEFAULT_PATH)).address


@pytest.mark.parametrize("form", FORMS.values(), ids=FORMS)
def test_spelling_changes_neither_accounts_nor_refusals(form):
    assert accounts_of(form(WORDS)).mnemonic == PHRASE
    assert derive_accounts(Settings(mnemonic=form(WORDS), accounts=1))[0].address == first_address(PHRASE)
    for public in REFUSED_PHRASES:
        with pytest.raises(InvalidConfig, match="everybody knows"):
            choose_accounts(None, form(public.split()), None)


@pytest.mark.parametrize("language", Mnemonic.list_languages_enum())
def test_every_language_keeps_its_accounts(language):
    phrase = Mnemonic(language).to_mnemonic(bytes(range(100, 132)))
    assert accounts_of(phrase).numbered[0].address == first_address(" ".join(phrase.split()))


@pytest.mark.parametrize(
    "content",
    [
        PHRASE.encode("utf-16"),
        PHRASE.encode("utf-8-sig"),
        f"\u201c{PHRASE}\u201d # f\xfcr alle".encode("cp1252"),
        f"{'#' * 1000}\n{PHRASE}".encode(),
    ],
    ids=["utf-16", "mark", "code page", "long comment"],
)
def test_files(tmp_path, content):
    (tmp_path / "phrase").write_bytes(content)
    assert accounts_of(read_mnemonic(f"@{tmp_path}/phrase")).mnemonic == PHRASE


@pytest.mark.parametrize(
    ("text", "cause"),
    [
        (PHRASE + " pony", "has 13"),
        (PHRASE.replace("pony", "ponyy"), "word 10 is not"),
        (PHRASE.replace("tackle", "pony"), "checksum"),
        (FORMS["numbered"](WORDS).replace("3)", "2)"), "numbering"),
        (FORMS["numbered"](WORDS).replace("\n1) ", "\n"), "numbering"),
        *((name, "write @FILE") for name in ("pony.txt", "m1.txt", "../keys/pony")),
        ("0x" + "9d" * 32, "a key"),
    ],
)
def test_error_names_the_cause_and_no_word(text, cause):
    with pytest.raises(InvalidConfig, match=cause) as caught:
        accounts_of(text)
    assert "pony" not in "".join(traceback.format_exception(caught.value))


@pytest.mark.parametrize(
    "words", [("-m", *WORDS), (PHRASE,), (f"--mnemonic {PHRASE}",), ("--funded-accounts", PHRASE), ("--nodes=" + "\n".join(WORDS),)]
)
def test_misplaced_phrase_is_not_repeated(tmp_path, capsys, words):
    assert run("genesis", "--json", "--out", tmp_path, *words) == 2
    assert "pony" not in "".join(capsys.readouterr())


@pytest.mark.parametrize("form", [*FORMS.values(), "-".join], ids=[*FORMS, "hyphens"])
@pytest.mark.parametrize("option", ["--funded-accounts", "--nodes", "--"])
def test_misplaced_phrase_is_not_repeated_in_any_spelling(tmp_path, capsys, option, form):
    assert run("genesis", "--json", "--out", tmp_path, option, form(WORDS)) == 2
    assert "pony" not in "".join(capsys.readouterr()).lower()


def test_part_of_a_phrase_is_not_repeated(tmp_path, capsys):
    assert run("genesis", "--out", tmp_path, "--mnemonic", *WORDS[:10]) == 2
    assert "pony" not in capsys.readouterr().err


@pytest.mark.parametrize(
    "text", ["the sale has ended, and no more tickets are sold for the concert", f"f({','.join(['address'] * 12)})", "0x" + "face1" * 8]
)
def test_other_long_arguments_stay_in_errors(tmp_path, capsys, text):
    assert run("genesis", "--out", tmp_path, "--nodes", text) == 2
    assert text in capsys.readouterr().err


@pytest.mark.parametrize("phrase", [PHRASE, *TOOL_PHRASES, "zoo " * 11 + "wrong"])
def test_further_public_phrases_warn(tmp_path, capsys, phrase):
    assert run("genesis", "--out", tmp_path, "--nodes", 1, "--mnemonic", phrase.upper()) == 0
    assert ("warning: everybody knows" in capsys.readouterr().err) == (phrase != PHRASE)


def test_funded_account_of_ganache_warns(tmp_path, capsys):
    (tmp_path / "team").write_text("0x90F8bf6A479f320ead074411a4B0e7944Ea8c9C1")
    assert run("genesis", "--out", tmp_path / "net", "--nodes", 1, "--funded-accounts", tmp_path / "team") == 0
    assert "everybody knows the key" in capsys.readouterr().err


def test_dev_reads_no_file_and_advises_the_shell():
    with pytest.raises(StartupRefused, match="cat FILE"):
        derive_accounts(Settings(mnemonic="@m1.txt"))
