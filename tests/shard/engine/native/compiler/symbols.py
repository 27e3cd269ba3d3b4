"""Reads the global symbols of 64-bit little-endian object files, in the formats ELF and Mach-O."""

import struct

TRIPLES = ("x86_64-unknown-linux-gnu", "aarch64-unknown-linux-gnu", "arm64-apple-darwin")
ALLOWED_IMPORTS = {"memmove", "memcpy", "memset", "bzero"}


def exports_and_imports(code):
    """Return the names that an object defines for others, and those that it needs from others."""
    symbols = list(_elf_symbols(code) if code.startswith(b"\x7fELF") else _mach_o_symbols(code))
    return {name for name, is_defined in symbols if is_defined}, {name for name, is_defined in symbols if not is_defined}


def _string(code, start):
    return code[start : code.index(0, start)].decode()


def _elf_symbols(code):
    table, count = struct.unpack_from("<40xQ12xH", code)
    sections = [struct.unpack_from("<4xI16xQQI", code, table + 64 * index) for index in range(count)]
    _, start, size, strings = next(section for section in sections if section[0] == 2)  # SHT_SYMTAB
    for name, info, section in struct.iter_unpack("<IBxH16x", code[start : start + size]):
        if info >> 4:  # not STB_LOCAL
            yield _string(code, sections[strings][1] + name), section != 0


def _mach_o_symbols(code):
    at = 32
    while (command := struct.unpack_from("<II", code, at))[0] != 2:  # LC_SYMTAB
        at += command[1]
    start, count, strings = struct.unpack_from("<III", code, at + 8)
    for name, kind, section in struct.iter_unpack("<IBB10x", code[start : start + 16 * count]):
        if kind & 1:  # N_EXT
            yield _string(code, strings + name).removeprefix("_"), section != 0
