"""Draws ABI types with texts for them: the notations that users write, and damaged ones."""

from random import Random

from shardnet.client.format import with_checksum

SCALARS = ("uint256", "uint256", "int256", "uint8", "int64", "bool", "address", "bytes", "bytes4", "function", *["string"] * 6)
WORDS = ("red", "a b", "é😀", "it's", "f(x)", "a,b", "[1]", "", " a ", 'say "no"', "C:\\dir", "a\\nb", "a\nb", '{"a":1}', "42")
NOISE = (*",,,[]()\"\"''\\  \t\n\xa0\x85\x1c\ufeff_+-.019eExbo", "0x", "ether", "gwei", '\\"', "\\u00e9", "\\ud800", "e-1", "e+1")


def draw_case(random: Random) -> tuple[str, str]:
    """Return a type and a text. Half of the texts are damaged."""
    kind = _kind(random, random.choice((0, 0, 1, 1, 2, 3)))
    text = _text(random, kind)
    for _ in range(random.choice((0, 0, 0, 1, 1, 2))):
        at = random.choice((0, len(text), len(text) - 1, random.randint(0, len(text)), random.randint(0, len(text))))
        text = text[:at] + random.choice(("", *NOISE)) + text[at + random.choice((0, 0, 1)) :]
    return _name(kind), text


def _kind(random: Random, depth: int):
    """Return a scalar's name, a tuple of fields, or a list of an array's element and length."""
    if depth == 0:
        return random.choice(SCALARS)
    if random.random() < 0.4:
        return tuple(_kind(random, random.randrange(depth)) for _ in range(random.randint(1, 3)))
    return [_kind(random, depth - 1), random.choice(("", "", 1, 2))]


def _name(kind) -> str:
    if isinstance(kind, tuple):
        return f"({','.join(map(_name, kind))})"
    return kind if isinstance(kind, str) else f"{_name(kind[0])}[{kind[1]}]"


def _text(random: Random, kind) -> str:
    if isinstance(kind, str):
        return _scalar(random, kind)
    comma = random.choice((",", ",", ",", ", ", ", ", " , ", ",\n"))
    if isinstance(kind, tuple):
        return f"({comma.join(_text(random, field) for field in kind)})"
    members = [_text(random, kind[0]) for _ in range(kind[1] or random.randint(0, 3))]
    return f"[{comma.join(members)}{random.choice(('', '', '', comma))}]"


def _scalar(random: Random, kind: str) -> str:
    prefix = random.choice(("0x", "0x", "0x", ""))
    match kind:
        case "string":
            quote = random.choice(("", '"', "'"))
            return quote + random.choice(WORDS) + quote
        case "bool":
            return random.choice(("true", "false"))
        case "address":
            return prefix + random.choice((str, str.lower, str.upper))(with_checksum("0x" + random.randbytes(20).hex())[2:])
        case "bytes" | "bytes4" | "function":
            return prefix + random.randbytes({"bytes4": 4, "function": 24}.get(kind, random.choice((0, 1, 33)))).hex()
    return _number(random, int(kind.partition("int")[2]), is_signed=kind.startswith("int"))


def _number(random: Random, bits: int, *, is_signed: bool) -> str:
    end = 2 ** (bits - is_signed)
    number = random.choice((0, 1, random.randrange(100), random.randrange(100), random.randrange(end), end - 1, end))
    digits = random.choice(("{}", "{}", "{}", "{}", "0{}", "{:#x}", "{:#X}", "{:#o}", "{:#b}", "{:_}")).format(number)
    parts = [random.choice(("", "", "-", "+")) if is_signed else "", digits]
    if bits > 8 and random.random() < 0.6:
        parts.append(random.choice(("", "", ".5", ".025", ".10")))
        parts.append(random.choice(("", "", "e3", "E6", "e+21", "e-2", "e18", "e76")))
        parts.append(random.choice(("", "", "ether", " ether", "gwei", " wei", "nano", "nanoether")))
    return "".join(parts)
