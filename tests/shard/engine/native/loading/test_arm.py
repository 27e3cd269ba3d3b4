"""The interpreter compiles for ARM. `make test-arm` also runs the code for Linux, under QEMU."""

import struct

import pytest

from shard.engine.native.compiler import compile_object
from shard.engine.native.machine import resume

ELF_OBJECT_FOR_AARCH64 = struct.pack("<4s3B9x2H", b"\x7fELF", 2, 1, 1, 1, 183)
MACH_O_OBJECT_FOR_ARM64 = struct.pack("<4I", 0xFEEDFACF, 0x0100000C, 0, 1)


@pytest.mark.long
@pytest.mark.parametrize(
    ("triple", "header"),
    [("aarch64-unknown-linux-gnu", ELF_OBJECT_FOR_AARCH64), ("arm64-apple-darwin", MACH_O_OBJECT_FOR_ARM64)],
    ids=["linux", "macos"],
)
def test_interpreter_compiles_for_arm(triple, header):
    code = compile_object(resume, triple)
    assert code.startswith(header)
    assert b"resume\0" in code
    # LLVM calls such functions for wide division or multiplication. No process is sure to have them.
    assert not any(name in code for name in (b"__multi3", b"__udiv", b"__umod", b"__ashl", b"__lshr", b"chkstk"))
