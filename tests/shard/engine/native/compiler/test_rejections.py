"""Code that cannot be compiled with Python's meaning is rejected, with its file and line."""

import linecache
import textwrap

import pytest

from shard.engine.native.compiler import SubsetError, compile_object
from tests.shard.engine.native.compiler.support import load

DECLARATIONS = """
from shard.engine.native.subset.memory import View
class Pair(Record):
    left: int
    is_set: bool
class Other(Record):
    ratio: float
class Shifted(Record):
    def __init__(self, at):
        self.at = at + 1
class Kind(IntEnum):
    ONE = 1
class Flags(IntFlag):
    ONE = 1
PAIR = Pair(0)
TABLE = (1, 2)
MUTABLE = [1, 2]
SHORTS = View(int, 2)
LIMIT = 5
def takes_word(word: Word) -> None:
    pass
"""

# In a text of several lines, `# here` marks the line of the error.
STATEMENTS = [
    ("assert a", "not supported here"),
    ("x = y = a", "not supported here"),
    ("x = (y := a)", "not supported here"),
    ("x = TABLE[0:1]", "not supported here"),
    ("takes_word(**TABLE)", "not supported here"),
    ("if False:\n    yield  # here", "not supported here"),
    ("while a:  # here\n    pass\nelse:\n    pass", "not supported here"),
    ("for i in range(2):  # here\n    pass\nelse:\n    pass", "not supported here"),
    ("x = [i for i in range(2) if i]", "not supported here"),
    ("x = 1.5", "float is not a type"),
    ("x = Flags.ONE", "Flags is not a type"),
    ("x = takes_word(w)", "None cannot be used"),
    ("x = missing", "missing is not defined"),
    ("x = 1 // 0", "ZeroDivisionError"),
    ("x = Pair.missing", "AttributeError"),
    ("x = a & 2**63", "does not fit"),
    ("if a:\n    x = 1\na = x  # here", "x may have no value"),
    ("while a:\n    x = 1\na = x  # here", "x may have no value"),
    ("while True:\n    if a:\n        break\n    x = 1\na = x  # here", "x may have no value"),
    ("match a:\n    case 1:\n        x = 1\na = x  # here", "x may have no value"),
    ("for i in range(2):\n    if a:\n        continue\n    x = 1\na = x  # here", "x may have no value"),
    ("for i in range(2):\n    pass\na = i  # here", "i may have no value"),
    ("a = LIMIT  # here\nif False:\n    LIMIT = 1", "LIMIT may have no value"),
    ("if a:\n    x = [1]\nx[0] = 1  # here", "x may have no value"),
    ("x: int\nx += 1  # here", "x may have no value"),
    ("a = w", "expected int but found Word"),
    ("x: Word = 0", "expected Word but found int"),
    ("x = True\nx += 1  # here", "expected bool but found int"),
    ("w: int = 0", "already has the type Word"),
    ("WORDS[0] = 1", "expected Word but found int"),
    ("a = BYTES[w]", "expected int but found Word"),
    ("PAIR.is_set = 2", "expected bool but found int"),
    ("x = PAIR\nx = Other(0)  # here", "expected Pair but found Other"),
    ("takes_word(1)", "expected Word but found int"),
    ("return", "expected int but found NoneType"),
    ("x = w if a else 0", "Word and int differ"),
    ("x = a + w", "int cannot be combined with Word"),
    ("x = 1 < w", "int cannot be combined with Word"),
    ("x = w + Limb(1)", "Word cannot be combined with Limb"),
    ("x = w // 2", "Word does not have the operator"),
    ("x = Limb(a) % 2", "Limb does not have the operator"),
    ("x = a / 2", "int does not have the operator"),
    ("x = a // a", "positive constant"),
    ("x = a % 0", "positive constant"),
    ("x = a // -2", "positive constant"),
    ("x = a << a", "outside 0 to 63"),
    ("x = a >> 64", "outside 0 to 63"),
    ("x = a >> (a & 64)", "outside 0 to 63"),
    ("x = a >> (a & -1)", "outside 0 to 63"),
    ("x = a >> (a | 1)", "outside 0 to 63"),
    ("x = w << w", "cannot be a Word"),
    ("x = ~(a > 0)", "unary operator"),
    ("x = a.bit_length()", "convert the value to Limb"),
    ("x = a or 1", "only take bools"),
    ("x = a is a", "`is` is not supported"),
    ("x = a in MUTABLE", "tuple of constants"),
    ("x = 1 in (a, 2)", "not known at compile time"),
    ("x = not PAIR", "Pair is not a number"),
    ("x = Pair(a) == PAIR", "Pair is not a number"),
    ("x = min(Pair(a), PAIR)", "cannot compare records"),
    ("x = PAIR.right", "no field right"),
    ("x = Other(a).ratio", "unknown type"),
    ("x = Shifted(a)", "its own __init__"),
    ("PAIR.at = 1", "cannot be assigned"),
    ("TABLE[0] = 1", "cannot be assigned"),
    ("x = MUTABLE[0]", "cannot be indexed"),
    ("x = SHORTS[0]", "view is not part"),
    ("x = TABLE[a]", "not known at compile time"),
    ("x, y = TABLE", "cannot be unpacked"),
    ("a, a = 1, 2", "assigns a variable twice"),
    ("x = [1]\ny = x  # here", "as a whole"),
    ("x = [1]\na = x[a]  # here", "not known at compile time"),
    ("x = [1]\na = x[1]  # here", "IndexError"),
    ("x = [1]\nx = [1, 2]  # here", "keep that length"),
    ("x = [1]\nx = 1  # here", "x is a list"),
    ("x = []", "cannot be empty"),
    ("a = [1]", "a is not a list"),
    ("x = [0] * 10**30", "can be unrolled"),
    ("for i in range(10**6): pass", "can be unrolled"),
    ("for i in range(a): pass", "not known at compile time"),
    ("for a in range(2): pass", "already in use"),
    ("for i in range(2): i = 1", "counter of a for loop"),
    ("x = Kind(a)", "not known at compile time"),
    ("x = abs(a)", "call of abs"),
    ("x = Word(value=a)", "by position"),
    ("takes_word(w, w)", "do not fit takes_word"),
    ("match w:  # here\n    case 1: pass", "expected int but found Word"),
    ("match a:\n    case 1 if a: pass  # here", "guard"),
    ("match a:\n    case LIMIT: pass  # here", "assigns to LIMIT"),
    ("match a:\n    case True: pass  # here", "not supported here"),
    ("match a:\n    case 1 | _: pass  # here", "not supported here"),
    ("match a:\n    case PAIR.left: pass  # here", "not known at compile time"),
    ("match a:\n    case 1: pass\n    case Kind.ONE: pass  # here", "already matched"),
]

MODULES = [
    ("def main(a) -> int: return 0", "annotation is missing"),
    ("def main(a: int): return 0", "annotation is missing"),
    ("def main(a: Missing) -> int: return 0", "no value at run time"),
    ("def main(*a: int) -> int: return 0", "name each parameter"),
    ("def main(a: Word) -> int: return 0", "only take and return int"),
    ("main = lambda: 0", "not a plain function"),
    ("async def main() -> int: return 0", "not a plain function"),
    ("def outer():\n    def inner() -> int: return 0  # here\n    return inner\nmain = outer()", "not a plain function"),
    ("def same(f): return f\n@same  # here\ndef main() -> int: return 0", "decorators are not supported"),
    ("def main(a: int) -> int:  # here\n    if a: return 0", "may end without a result"),
    ("def main() -> int: return main()", r"recursion \(main -> main\)"),
    ("def main() -> int: return f()\ndef f() -> int: return g()  # here\ndef g() -> int: return f()", r"recursion \(f -> g -> f\)"),
]


def mark(text):
    return text if "\n" in text else f"{text}  # here"


def check_rejected(source, message):
    with pytest.raises(SubsetError, match=message) as caught:
        compile_object(load(source)["main"])
    file, line, _ = str(caught.value).split(":", 2)
    assert linecache.getline(file, int(line)).endswith("# here\n")


@pytest.mark.parametrize(("statements", "message"), STATEMENTS)
def test_statement_is_rejected(statements, message):
    body = textwrap.indent(f"w = Word(a)\n{mark(statements)}\nreturn 0\n", "    ")
    check_rejected(f"{DECLARATIONS}def main(a: int) -> int:\n{body}", message)


@pytest.mark.parametrize(("source", "message"), MODULES)
def test_function_is_rejected(source, message):
    check_rejected(mark(source) + "\n", message)


@pytest.mark.parametrize(("text", "message"), [("", "was not found"), ("\ndef other(): pass\n", "has changed")])
def test_function_without_its_source_is_rejected(text, message):
    main = load("def main() -> int: return 0")["main"]
    file = main.__code__.co_filename
    linecache.cache[file] = (len(text), None, text.splitlines(keepends=True), file)
    with pytest.raises(SubsetError, match=message):
        compile_object(main)
