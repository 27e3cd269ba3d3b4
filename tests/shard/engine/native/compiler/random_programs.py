"""Generates programs in the subset. They end, keep each `int` in range, and use only the start of the arena."""

import random

UNSIGNED = ("Limb", "Word", "Wide")
KINDS = ("int", "bool", *UNSIGNED)
VIEWS = {"int": ("BYTES", "INTS"), "Limb": ("LIMBS",), "Word": ("WORDS", "BIG_WORDS")}
COMPARISONS = ("==", "!=", "<", "<=", ">", ">=")


def random_program(seed):
    """Return the source of a module with the function `main(a, b)`."""
    return _Generator(seed).module()


class _Generator:
    def __init__(self, seed):
        self._random = random.Random(seed)
        self._pick = self._random.choice
        self._helpers = {}
        self._loop_count = 0

    def module(self):
        lines = []
        for name, kind in (("first", self._pick(KINDS)), ("second", self._pick(KINDS)), ("main", "int")):
            lines += [self._pick(("", "@inline", "@never_inline")), f"def {name}(a: int, b: int) -> {kind}:"]
            body = [f"{each.lower()}_{source} = {each}({source})" for each in KINDS for source in "ab"]
            for _ in range(6 if name == "main" else 1):
                body += self._statement(kind, 2 if name == "main" else 1, is_in_loop=False)
            body += [f"WORDS[{512 + 32 * index}] ^= Word({self._variable(each)})" for index, each in enumerate(KINDS)]
            lines += _indent([*body, f"return {self._expression(kind, 2)}"])
            self._helpers[kind] = name
        return "\n".join(lines) + "\n"

    def _block(self, result, depth, is_in_loop):
        lines = [line for _ in range(2) for line in self._statement(result, depth - 1, is_in_loop)]
        if self._random.random() < 0.2:
            lines.append(self._pick(("break", "continue")) if is_in_loop else f"return {self._expression(result, 1)}")
        return _indent(lines)

    def _statement(self, result, depth, is_in_loop):
        kind, other = self._random.sample(KINDS, 2)
        form = self._random.randrange(8 if depth else 4)
        if form == 0:
            return [f"{self._target(kind)}, {self._target(other)} = {self._expression(kind, 1)}, {self._expression(other, 1)}"]
        if form == 1:
            return [f"{self._target(kind)} ^= {self._expression(kind, 2)}"]
        if form < 4:
            return [f"{self._target(kind)} = {self._expression(kind, 3)}"]
        blocks = [self._block(result, depth, is_in_loop or form > 5) for _ in range(2)]
        if form == 4:
            return [f"if {self._expression(kind, 1)} or {self._expression('bool', 2)}:", *blocks[0], "else:", *blocks[1]]
        if form == 5:
            cases = ["case 0 | 3:", *blocks[0], self._pick(("case 1:", "case _:")), *blocks[1]]
            return [f"match {self._expression('int', 2)} % 5:", *_indent(cases)]
        self._loop_count += 1
        counter = f"counter_{self._loop_count}"
        if form == 6:
            return [f"for {counter} in range(2):", f"    int_a ^= {counter}", *blocks[0]]
        return [f"{counter} = {self._expression('int', 1)} & 3", f"while {counter}:", f"    {counter} -= 1", *blocks[0]]

    def _variable(self, kind):
        return f"{kind.lower()}_{self._pick('ab')}"

    def _target(self, kind):
        if kind in VIEWS and self._random.random() < 0.4:
            return f"{self._pick(VIEWS[kind])}[{self._expression('int', 1)} & 63]"
        return self._variable(kind)

    def _expression(self, kind, depth):
        def operand(of=kind):
            return self._expression(of, depth - 1)

        if depth == 0:
            number = self._pick((0, 1, -1, 64, self._random.getrandbits(63)))
            return self._pick((self._variable(kind), self._variable(kind), f"{kind}({number})"))
        other = self._pick(KINDS)
        forms = [
            lambda: self._target(kind),
            lambda: f"{kind}({operand(other)})",
            lambda: f"({operand()} if {operand(other)} else {operand()})",
            lambda: f"({operand()} {self._pick('&|^')} {operand()})",
        ]
        if kind in self._helpers:
            forms.append(lambda: f"{self._helpers[kind]}(b={operand('int')}, a={operand('int')})")
        if kind == "bool":
            forms += [
                lambda: f"({operand(other)} {self._pick(COMPARISONS)} {operand(other)} {self._pick(COMPARISONS)} {operand('int')})",
                lambda: f"({operand()} {self._pick(('and', 'or'))} not {operand(other)})",
            ]
        elif kind == "int":
            forms += [
                lambda: f"(({operand()} >> 2) {self._pick('+-')} ({operand()} >> 2))",
                lambda: f"(({operand()} >> 33) * ({operand()} >> 33))",
                lambda: f"({operand()} {self._pick(('//', '%'))} {self._pick((1, 3, 32, 10**12))})",
                lambda: f"{self._pick(('min', 'max'))}({operand()}, ~{operand()})",
                lambda: f"{operand(self._pick(UNSIGNED))}.bit_length()",
            ]
        else:
            forms += [
                lambda: f"({operand()} {self._pick('+-*')} {operand(self._pick((kind, 'int', 'bool')))})",
                lambda: f"({operand()} {self._pick(('<<', '>>'))} {operand('int')})",
                lambda: f"({self._pick('-~')}{operand()})",
            ]
        return self._pick(forms)()


def _indent(lines):
    return [f"    {line}" for line in lines]
