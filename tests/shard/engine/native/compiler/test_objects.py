"""The object code for each platform is self-contained and reproducible."""

import subprocess
import sys

import pytest

from shard.engine.native.compiler import compile_object
from shard.engine.native.machine import resume
from tests.shard.engine.native.compiler.samples import sample_records
from tests.shard.engine.native.compiler.support import load
from tests.shard.engine.native.compiler.symbols import ALLOWED_IMPORTS, TRIPLES, exports_and_imports

TEMPTS_LIBRARY_CALLS = """
    @never_inline
    def wide(a: int) -> None:
        product = Wide(WORDS[0]) * Wide(WORDS[32])
        WORDS[64] = Word(product * product >> a) * (WORDS[96] << a) + product.bit_length()
        WORDS[128] = Word(Word(LIMBS[0]) * Word(LIMBS[8]) >> (a & 127)) + Word(LIMBS[16] // a) + a % 7

    def main(a: int, b: int) -> int:
        wide(a)
        copy(a, b, INTS[0])
        clear(a, b)
        at = 0
        while BYTES[at]:
            at += 1
        index = 0
        while index < b & 1023:
            LIMBS[8 * index] = Limb(0x0102030405060708)
            index += 1
        rest = Word(LIMBS[0]) << 64 | Word(LIMBS[8])
        while rest >= 7:
            rest -= 7
            at += 1
        return at + (WORDS[a] == WORDS[b])
"""


@pytest.mark.parametrize("triple", TRIPLES)
def test_object_exports_the_entry_and_imports_only_memory_functions(triple):
    exports, imports = exports_and_imports(compile_object(load(TEMPTS_LIBRARY_CALLS)["main"], triple))
    assert exports == {"main"}
    assert {"memmove"} <= imports <= ALLOWED_IMPORTS


@pytest.mark.parametrize("triple", [TRIPLES[-1], *(pytest.param(triple, marks=pytest.mark.release) for triple in TRIPLES[:-1])])
def test_interpreter_imports_only_memory_functions(triple):
    """LLVM would end the process that loads code with an unknown symbol."""
    exports, imports = exports_and_imports(compile_object(resume, triple))
    assert exports == {"resume"}
    assert imports <= ALLOWED_IMPORTS


def test_compiling_again_gives_the_same_bytes():
    assert compile_object(sample_records) == compile_object(sample_records)


def test_subset_does_not_import_llvm():
    subprocess.run([sys.executable, "-c", "import sys, shard.engine.native.subset; assert 'llvmlite' not in sys.modules"], check=True)
