"""Decoding of text files as Windows editors, spreadsheets and shells save them."""

import pytest

from primitives.support.texts import decode_text

TEXT = '# Schlüssel\r\nname = "grün"\r\n'
ENCODINGS = ["utf-8", "utf-8-sig", "utf-16", "utf-16-le", "utf-16-be", "utf-32"]
SHORT = ["{}\n", 'data_dir = "{}"\n', "Name;Address;Coins\r\n{};0x" + "c4a1" * 10 + ";5\r\n"]
"""Files on which a statistical detector has little to go by."""


@pytest.mark.parametrize("encoding", ENCODINGS)
def test_text_in_any_detectable_encoding_is_decoded(encoding: str) -> None:
    assert decode_text(TEXT.encode(encoding)) == TEXT
    assert decode_text("".encode(encoding)) == ""


@pytest.mark.parametrize("allows_code_page", [False, True])
@pytest.mark.parametrize("encoding", ["utf-8", "utf-8-sig", "utf-16"])
def test_short_unicode_text_is_never_taken_for_another_encoding(encoding: str, allows_code_page: bool) -> None:
    for text in (form.format(word) for form in SHORT for word in ("0", "€", "ÉÀ", "Я", "\u200b", "田中")):
        assert decode_text(text.encode(encoding), allows_code_page=allows_code_page) == text


def test_short_text_in_the_western_code_page_is_decoded() -> None:
    for text in (form.format(word) for form in SHORT for word in ("€", "Zoë", "ÉÀ", "1\xa0000", "\u201cx\u201d")):
        assert decode_text(text.encode("cp1252"), allows_code_page=True) == text


@pytest.mark.parametrize(("word", "encoding"), [("grün", "cp1252"), ("данные", "cp1251"), ("田中", "cp932")])
def test_free_text_in_a_code_page_is_rejected_with_line_number_and_remedy(word: str, encoding: str) -> None:
    with pytest.raises(ValueError, match="line 2 has a character that is not valid UTF-8: save the file in the encoding UTF-8"):
        decode_text(f'# key\r\ndata_dir = "{word}"\r\n'.encode(encoding))
