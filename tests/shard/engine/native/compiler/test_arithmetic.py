"""Compiled operators and conversions give Python's results."""

import itertools
import random

import pytest

from tests.shard.engine.native.compiler.support import EDGE_INTS, INT_MAX, INT_MIN, Twins, load

RESULTS = 128
COMPARISONS = ("==", "!=", "<", "<=", ">", ">=")
CONVERSIONS = ("int", "bool", "Limb", "Word", "Wide")


def tabulate(expressions, setup=""):
    """Return a function of two ints that stores the value of each expression in 64 bytes of the arena."""
    lines = [f"store({RESULTS + 64 * index}, Wide({expression}))" for index, expression in enumerate(expressions)]
    source = f"""
        @never_inline
        def store(at: int, value: Wide) -> None:
            WORDS[at], WORDS[at + 32] = Word(value), Word(value >> 256)
        def read(at: int) -> Wide:
            return Wide(WORDS[at]) | Wide(WORDS[at + 32]) << 256
        def main(a: int, b: int) -> int:
            {setup}
            {"; ".join(lines)}
            return 0
    """
    return load(source)["main"]


def unsigned_expressions(kind):
    rights = ("y", "a", "(a < b)", "-3", "(2**300 + 2**70 + 5)", f"{kind}(9)")
    return [
        *(f"x {operator} {right}" for operator in ("+", "-", "&", "|", "^", *COMPARISONS) for right in rights),
        *(f"x {operator} {count}" for operator in ("<<", ">>") for count in ("a", "(a < b)", "0", "65", "-1", "2**70 + 3")),
        *(f"{conversion}(x)" for conversion in CONVERSIONS),
        *(f"x // {right}" for right in (*rights, "0") if kind == "Limb"),
        *("x * y", "x * a", "-x", "~x", "not x", "x.bit_length()", "min(x, y)", "max(x, y)", "x in (0, -1)", f"{kind}(5) - x"),
    ]


@pytest.mark.parametrize(("kind", "bits"), [("Limb", 64), ("Word", 256), ("Wide", 512)])
def test_unsigned_operators_match_python(kind, bits):
    expressions = unsigned_expressions(kind)
    generator = random.Random(bits)
    numbers = [0, 1, 2**63, 2**64 - 1, 2 ** (bits // 2), 2 ** (bits - 1), 2**bits - 1]
    numbers += [generator.getrandbits(generator.choice((bits, bits, bits - 30))) for _ in range(5)]
    ints = itertools.cycle((*EDGE_INTS, *(generator.randrange(1024) for _ in range(21))))
    with Twins(tabulate(expressions, f"x, y = {kind}(read(0)), {kind}(read(64))")) as twins:
        for x, y in itertools.product(numbers, repeat=2):
            twins.write(0, x.to_bytes(64, "little") + y.to_bytes(64, "little"))
            twins.check(next(ints), 5, describe=lambda address: expressions[(address - RESULTS) // 64])


def test_int_and_bool_operators_match_python():
    expressions = [
        *(f"a {operator} {right}" for operator in ("&", "|", "^", *COMPARISONS) for right in ("b", "q", "-7")),
        *(f"p {operator} {right}" for operator in ("&", "|", "^", "+", "-", "*", *COMPARISONS) for right in ("q", "True", "3")),
        *(f"a {operator} {divisor}" for operator in ("//", "%") for divisor in (True, 1, 2, 7, 32, 1000, 2**62, INT_MAX)),
        *(f"a >> {count}" for count in ("0", "63", "(b & 63)", "(7 & b)")),
        *(f"{conversion}({value})" for conversion in CONVERSIONS for value in "ap"),
        *("~a", "not a", "min(a, b)", "max(a, b)", "min(p, q)", "max(p, 0)", "p << 3", "p // 2", "a in (1, -7)", "a not in (0,)"),
    ]
    with Twins(tabulate(expressions, "p, q = a > 1, b > 1")) as twins:
        for a, b in itertools.product(EDGE_INTS, repeat=2):
            twins.check(a, b, describe=lambda address: expressions[(address - RESULTS) // 64])


@pytest.mark.parametrize("expression", ["a + b", "a - b", "a * b", "-a", "a << (b & 63)", "a << 63"])
def test_int_wraps_around(expression):
    main = load(f"def main(a: int, b: int) -> int: return {expression}")["main"]
    with Twins(main) as twins:
        for a, b in itertools.product(EDGE_INTS, repeat=2):
            assert twins.native(a, b) == (main(a, b) - INT_MIN) % 2**64 + INT_MIN


def test_optimizer_does_not_assume_that_ints_never_overflow():
    with Twins(load("def main(a: int) -> int: return a + 1 > a")["main"]) as twins:
        assert twins.native(INT_MAX) == 0
