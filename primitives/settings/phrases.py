"""Reads a BIP-39 phrase as people save or paste it. A phrase is a secret, so errors name only positions and counts."""

from __future__ import annotations

import re
import unicodedata

WORD_COUNTS = (12, 15, 18, 21, 24)
SECRET_WORDS_MIN = 6
"""A text with this many different words of a BIP-39 list, and fewer other words, is treated as part of a phrase."""
_COMMENT = re.compile(r"#(?![0-9])[^\r\n]*")
_LABEL = re.compile(r"""\A[^:=\r\n]{0,40}(?:mnemonic|phrase|seed|words)["']? *[:=]""")
_TITLE = re.compile(r"\A\s*(?:[^\W\d][^\r\n]*[\r\n]\s*)+(?=[#(\[]?0?1\D)")
"""Lines above word number 1. Without numbers, a title could be part of the phrase."""
_FILE_NAME = re.compile(r"[\w~@:.-]*[/\\][^\s:=]*|@?[\w-]*(?:\.\w+){1,2}")
_TOKEN = re.compile(r"""[0-9]{1,3}|[^0-9\s,;.:#*|()\[\]"'`\-\u2013\u2018-\u201f\u2022\u3001\u3002]+""")


def parse_phrase(text: str, file_syntax: str = "@FILE") -> str:
    """Return the phrase in the one spelling from which keys are derived. Raise ValueError with the cause and the remedy.

    Capitals, punctuation, invisible characters, comments and a label are ignored. Numbered words are sorted, as wallets show columns.
    `file_syntax` is the advice for a user who gave a file's name.
    """
    if resembles_file_name(text):
        raise ValueError(f"it looks like a file name, so write {file_syntax} to read that file")
    content = _COMMENT.sub("", _normalized(text)).strip()
    if re.search("[0-9a-f]{40}", content):
        raise ValueError("it has a key or an address, so give the wallet's recovery words instead")
    words = _in_order(_TOKEN.findall(_TITLE.sub("", _LABEL.sub("", content))))
    if len(words) not in WORD_COUNTS:
        raise ValueError(f"it needs 12, 15, 18, 21 or 24 words and has {len(words)}, so give only the phrase, in quotes")
    phrase = " ".join(words)
    if not is_phrase(phrase):
        raise ValueError(_diagnose(words))
    return phrase


def is_phrase(text: str) -> bool:
    """Return whether `text` has only the words of a valid phrase, and white space."""
    # These imports take half a second.
    from eth_account.hdaccount import seed_from_mnemonic
    from eth_utils import ValidationError

    try:
        seed_from_mnemonic(" ".join(text.split()), "")
    except (ValidationError, ValueError):  # its message quotes the phrase
        return False
    return True


def resembles_phrase(text: str) -> bool:
    """Return whether a misplaced argument may be most of a phrase, so that an error must not quote it."""
    words = {token for token in _TOKEN.findall(_normalized(text)) if not token.isdecimal()}
    if "/" in text or len(words) < SECRET_WORDS_MIN:
        return False
    listed = _listed(words)
    return len(listed) >= SECRET_WORDS_MIN and len(listed) > len(words - listed)


def resembles_file_name(text: str) -> bool:
    """Return whether `text` looks like a path that was given in place of the file's content."""
    return _FILE_NAME.fullmatch(text.strip()) is not None and not resembles_phrase(text)


def _normalized(text: str) -> str:
    return "".join(each for each in unicodedata.normalize("NFKD", text).lower() if unicodedata.category(each) != "Cf")


def _listed(words: set[str]) -> set[str]:
    """Return those of `words` that are in the word list that has most of them."""
    from eth_account.hdaccount.mnemonic import Mnemonic, get_wordlist

    return max((words.intersection(get_wordlist(name)) for name in Mnemonic.list_languages()), key=len)


def _in_order(tokens: list[str]) -> list[str]:
    """Return the words among `tokens`, sorted by the number before each if they have any."""
    if not any(token.isdecimal() for token in tokens):
        return tokens
    numbered = {int(number): word for number, word in zip(tokens[::2], tokens[1::2], strict=False) if number.isdecimal()}
    if len(tokens) % 2 or sorted(numbered) != list(range(1, len(tokens) // 2 + 1)):
        raise ValueError("its numbering is incomplete, so number every word once from 1, or none")
    return [word for _, word in sorted(numbered.items())]


def _diagnose(words: list[str]) -> str:
    listed = _listed(set(words))
    for position, word in enumerate(words, 1):
        if word not in listed:
            return f"word {position} is not in the word list, so check its spelling"
    return "its checksum does not match, so check its words and their order"
