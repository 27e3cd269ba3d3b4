"""Unwraps the file of a state dump, and finds the block at which it was taken. Loading its accounts does not move a chain there."""

from __future__ import annotations

import gzip
import io
import re
import zlib

import msgspec

from primitives.support.texts import decode_text

_NUMBER = re.compile(r"0[xX][0-9a-fA-F]{1,64}|[1-9][0-9]{0,19}")
_HEX = r"(?:0x)?(1f8b[0-9a-f]*+)"
_ENVELOPE_FIELD = r'\s*"(?:jsonrpc|id)"\s*:\s*(?:"[^"]*"|[\w.-]+)\s*'
_HEX_DUMP = re.compile(rf'\s*+"?{_HEX}"?\s*', re.IGNORECASE)
_RESPONSE = re.compile(
    rf'\s*+\{{(?:{_ENVELOPE_FIELD},){{0,2}}\s*"result"\s*:\s*"{_HEX}"\s*(?:,{_ENVELOPE_FIELD}){{0,2}}\}}\s*', re.IGNORECASE
)
_CHUNK_BYTES = 1024 * 1024


class OversizedDump(ValueError):
    """A dump has more bytes than its reader allows."""


def read_within(file: io.BufferedIOBase, bytes_max: int) -> bytes:
    """Return the rest of a stream, or raise `OversizedDump`. One large read would reserve memory for the whole limit."""
    content = io.BytesIO()
    while chunk := file.read(_CHUNK_BYTES):
        content.write(chunk)
        if content.tell() > bytes_max:
            raise OversizedDump
    return content.getvalue()


def unwrap_dump(content: bytes, bytes_max: int) -> str:
    """Return the JSON text in a dump's file. It may be gzipped, and then also in hex, as `anvil_dumpState` returns it.

    Raise `OversizedDump` if it expands to over `bytes_max`, and `ValueError` if its compression is damaged.
    """
    if not content.startswith(b"\x1f\x8b"):
        text = decode_text(content, allows_code_page=True)
        packed = _HEX_DUMP.fullmatch(text) or _RESPONSE.fullmatch(text)
        if packed is None:
            return text
        content = bytes.fromhex(packed[1])
    try:
        with gzip.GzipFile(fileobj=io.BytesIO(content)) as file:
            return decode_text(read_within(file, bytes_max), allows_code_page=True)
    except (OSError, EOFError, zlib.error) as error:
        raise ValueError("the compressed state is damaged") from error


class _Header(msgspec.Struct):
    number: int | str | None = None


class _Dump(msgspec.Struct):
    best_block_number: int | str | None = None
    block: _Header | None = None
    number: int | str | None = None
    """The field of geth's genesis file."""


def dumped_block(text: str | bytes) -> int:
    """Return the block number in anvil's state or geth's genesis file. Return 0 if the JSON has none that is well formed."""
    try:
        dump = msgspec.json.decode(text, type=_Dump)
    except (msgspec.DecodeError, ValueError):
        return 0
    numbers = map(str, (dump.best_block_number, dump.number, dump.block and dump.block.number))
    return max((int(number, 0) for number in numbers if _NUMBER.fullmatch(number)), default=0)


def describe_later_block(option: str, block: int) -> str:
    """Return the warning for a dump with contracts that `option` has named, and that is from a later block than genesis."""
    return (
        f"the accounts of {option} are from block {block}, but a new chain starts at block 0: contracts that stored block numbers, "
        "such as ERC20Votes, can revert until it gets there, so deploy them again, or use anvil_mine on a development chain"
    )
