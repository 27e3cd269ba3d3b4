"""Functions in the subset that show each statement, and the order of evaluation. They take two small ints."""

from __future__ import annotations

from enum import IntEnum

from shard.engine.native import subset
from shard.engine.native.subset import (
    BIG_WORDS,
    BYTES,
    INTS,
    LIMBS,
    WORDS,
    Address,
    BigWord,
    Limb,
    Record,
    Wide,
    Word,
    clear,
    copy,
    inline,
    never_inline,
)


class Colour(IntEnum):
    RED = -1
    GREEN = 2
    BLUE = 5


class SampleNode(Record):
    number: int
    is_marked: bool
    word: Word
    big: BigWord
    owner: Address
    next: SampleNode


ROOT = SampleNode(4096)
TOP_BIT = Word(2**255)
TABLE = ((3, 1), (4, 1), (5, 9))
IS_ENABLED = True
TRACE = 64
x = 1000


def traced(number: int) -> int:
    """Record the call in the arena, so that a call too many, too few or out of order shows."""
    INTS[TRACE] = (INTS[TRACE] * 31 + number + 11) % 1_000_003
    return number


@never_inline
def weighted(first: int, second: int = 7, *, third: int = 9) -> int:
    return first * 100 + second * 10 + third


@inline
def following(node: SampleNode) -> SampleNode:
    return SampleNode(traced(node.at) + SampleNode.SIZE)


@never_inline
def product(first: Word, second: Word, is_negated: bool) -> Wide:
    return -(Wide(first) * Wide(second)) if is_negated else Wide(first) * Wide(second)


def mark(node: SampleNode, number: int) -> None:
    if number < 0:
        return
    node.is_marked = number > 2


def colour_of(number: int) -> Colour:
    return Colour.RED if number < 0 else Colour(2)


def sample_branches(a: int, b: int) -> int:
    result: int
    if a < b:
        result = 1
    elif a == b:
        return 2
    elif not a:
        result = a > b
    else:
        result = 4
    if Word(b) << 200:
        pass
    else:
        result += 10
    return result


def sample_while(a: int, b: int) -> int:
    total = 0
    while traced(a) < 8:
        a += 1
        if a == b:
            continue
        inner = 0
        while True:
            inner += 1
            if inner > a:
                last = inner
                break
        total += last
        if total > 20 + b:
            break
    return total


def sample_for(a: int, b: int) -> int:
    for i in range(5, -2, -1):
        if i == a:
            continue
        for pair in TABLE:
            if pair[0] == b:
                break
            traced(pair[1] << i + 1)
        if i == b:
            break
        if i > 2:
            traced(TABLE[i - 3][0])
    for i in range(0):
        traced(i)
    for i in range(3):
        if i == 1:
            return a
    return b


def sample_match(a: int, b: int) -> int:
    while b < 4:
        b += 1
        match traced(a + b):
            case Colour.RED | Colour.GREEN:
                continue
            case 0 | (3 | 4):
                traced(50)
            case -2:
                break
        traced(60)
    match colour_of(a):
        case Colour.RED:
            return b
        case _:
            return -b


def sample_short_circuits(a: int, b: int) -> int:
    if traced(a) and Word(traced(b)):
        traced(20)
    if not (traced(a - 1) or (traced(b) > 0 and traced(21))):
        traced(22)
    both = traced(a) > 0 and traced(b) > 0
    either = traced(a) > 1 or traced(b) > 1 or not IS_ENABLED
    chosen = traced(23) if traced(a) else (b > 0 if traced(b - 1) else traced(24))
    is_ordered = traced(-1) <= traced(a) < traced(b) != traced(3)
    return both + 2 * either + 4 * is_ordered + 8 * (traced(a) in (1, Colour.BLUE)) + 16 * (traced(b) not in TABLE[0]) + 32 * chosen


def sample_order_of_evaluation(a: int, b: int) -> int:
    INTS[traced(200)] = traced(a) - traced(b)
    INTS[traced(TRACE)] += traced(3)
    following(ROOT).number -= traced(a)
    clear(size=traced(4), target=traced(300))
    copy(source=traced(TRACE), size=traced(8), target=traced(400))
    return INTS[TRACE] + weighted(third=traced(a), first=traced(b)) + weighted(a, b) + INTS[TRACE]


def sample_swaps(a: int, b: int) -> int:
    WORDS[512], WORDS[544] = Word(a), ~Word(b)
    WORDS[traced(512)], WORDS[traced(544 + a)] = WORDS[traced(544)], WORDS[traced(512)]
    a, BYTES[600 + a], b = b, 77, a
    return a * 100 + b


def sample_lists(a: int, b: int) -> int:
    i = a
    lanes = [Limb(traced(b))] * 5
    numbers = [traced(i * x) + a for i in range(3)]
    while i < 3:
        lanes = [lanes[(x + 1) % 5] * 3 + x for x in range(5)]
        lanes[-1] ^= i
        numbers = [numbers[2], numbers[0], i > b]
        lanes[0], lanes[1] = lanes[1], lanes[0]
        i += 1
    for lane in range(5):
        LIMBS[800 + 8 * lane] = lanes[lane]
    return numbers[0] + 2 * numbers[1] + 3 * numbers[2] + i + x


def sample_records(a: int, b: int) -> int:
    node = SampleNode(5000 + a)
    ROOT.next = node
    ROOT.next.next = following(node) if b else ROOT
    node.number = a > b
    node.word = TOP_BIT + a
    node.big = node.word + b
    node.owner = Word(product(node.big, BIG_WORDS[node.at], a < b) >> 250)
    mark(node.next, b)
    INTS[node.at + 8] = a * 256
    return node.is_marked + 2 * node.next.is_marked + ROOT.next.next.at + ROOT.at


def sample_constants(a: int, b: int) -> int:
    subset.WORDS[900] = (Word(a) & 2**160 - 1) + (TOP_BIT >> 3) + Word(-7 // 2)
    if not IS_ENABLED:
        return TABLE[99][0]
    return (2**100 >> 98) + len(TABLE) + max(1, 5, 3) + (0 or TABLE[-1][1]) + TOP_BIT.bit_length() + subset.ARENA_BYTES % 1000 + b


SAMPLES = [function for name, function in dict(globals()).items() if name.startswith("sample_")]
