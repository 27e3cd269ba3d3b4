"""Random contracts that change accounts: transfers, creations, SELFDESTRUCT, contract moves and Replay, in frames that often fail.

The native interpreter shares this work with its host, and both must undo their part. A contract appends every result to its memory, and
returns that memory. It has no loops. The size of its call data is its depth, so every run ends, however much gas it has.
"""

import random

from primitives.evm.opcodes import Op
from primitives.hashing import keccak256
from shard.contracts import ACCOUNTS, MOVER, REPLAY
from tests.shard.engine.fast.operands import division_operands
from tests.shard.engine.fast.random_bytes import push

CONTRACTS = tuple(bytes([0xC1 + i]) * 20 for i in range(3))
INIT_CODES = tuple(bytes([0xA1 + i]) * 20 for i in range(3))
"""Accounts whose code is copied as init code. There are few, so that CREATE2 often names the same address again."""
ORDERS = tuple(bytes([0xB1 + i]) * 20 for i in range(6))
"""Accounts whose code is copied as the call data for the system contract Accounts."""
WITNESS = b"\xbf" * 20
"""An account whose code is copied as the call data for Replay."""
UNDOER = b"\xbe" * 20
"""A library that calls its caller's last creation, and then reverts."""
CROWD = tuple((0x1000 + i).to_bytes(20) for i in range(70))
"""More contracts than the call statistics have room for."""
DEPTH_MAX = 3
_KEEP = bytes((Op.MSIZE, Op.MSTORE))
_KEEP_OUTPUT = bytes((Op.RETURNDATASIZE, Op.PUSH0, Op.MSIZE, Op.RETURNDATACOPY))
_LAST_CREATED = 0x77
"""The transient slot with the address of a contract's last creation."""
_ANY_GAS = bytes([Op.GAS])


def _load_code(holder: bytes) -> bytes:
    """Return code that copies an account's code to the start of memory, and leaves its size on the stack."""
    return push(holder) + bytes((Op.EXTCODESIZE, Op.DUP1, Op.PUSH0, Op.PUSH0)) + push(holder) + bytes([Op.EXTCODECOPY])


class AccountWriter:
    """Writes contracts that name a few of the given places. Each writer prefers other actions, so that the same ones meet often."""

    def __init__(self, chance: random.Random, places: tuple[bytes, ...]) -> None:
        self.chance, self.places = chance, (*CONTRACTS, *chance.sample(places, chance.choice((1, 3, 10))))
        self.calls, self.creations, self.reverts = (chance.choice((1, 4, 10)) for _ in range(3))

    def contract(self, here: bytes) -> bytes:
        """Return the code for an address. At the greatest depth it creates nothing, and calls only its last creation."""
        deepest = self._statements(3, ()) + self._ending(here)
        deeper = bytes((Op.CALLDATASIZE, Op.PUSH1, 1, Op.ADD))
        actions = [lambda: self._call(deeper)] * (2 + self.calls) + [lambda: self._create(INIT_CODES)] * self.creations + [self._rare]
        actions += [self._order] * (8 if here == MOVER else 0)
        head = bytes((Op.PUSH1, DEPTH_MAX, Op.CALLDATASIZE, Op.LT)) + push((8 + len(deepest)).to_bytes(2)) + bytes([Op.JUMPI])
        return head + deepest + bytes([Op.JUMPDEST]) + self._statements(7, actions) + self._ending(here)

    def init_code(self, index: int) -> bytes:
        """Return the code for `INIT_CODES[index]`. It may create contracts from the earlier ones."""
        chance = self.chance
        actions = [lambda: self._call(push(DEPTH_MAX))] + [lambda: self._create(INIT_CODES[:index])] * bool(index)
        code = self._statements(3, actions)
        if chance.random() < 0.4:
            # It reverts only if it has no value, so a later attempt at the same address may succeed.
            code += bytes((Op.CALLVALUE, Op.PUSH1 + 1, *(len(code) + 8).to_bytes(2), Op.JUMPI, Op.MSIZE, Op.PUSH0, Op.REVERT, Op.JUMPDEST))
        sized = push(chance.choice((0, 1, 1, 300, 300, 24_576, 24_577, 65_536, 65_537))) + bytes((Op.MSIZE, Op.RETURN))
        deployed = _load_code(chance.choice(CONTRACTS)) + bytes((Op.PUSH0, Op.RETURN))
        self_destructing = push(bytes((chance.choice((Op.CALLER, Op.ADDRESS)), Op.SELFDESTRUCT))) + bytes.fromhex("5f526002601ef3")
        return code + chance.choice(
            (sized, sized, deployed, self_destructing, self_destructing, bytes.fromhex("60ef5f5360015ff3"), self._ending())
        )

    def undoer(self) -> bytes:
        """Return the code for `UNDOER`."""
        return self._call_creation() + bytes((Op.MSIZE, Op.PUSH0, Op.REVERT))

    def hook_call(self) -> bytes:
        """Return code for Mover that calls a contract like its `onShardMoved`, or almost like it, and returns the results."""
        chance = self.chance
        selector = keccak256(b"onShardMoved(uint32)")[:4] if chance.random() < 0.8 else bytes(4)
        stored = push(selector.ljust(32, b"\0")) + push(0) + bytes([Op.MSTORE])
        opcode = chance.choice((Op.CALL,) * 4 + (Op.CALLCODE,))
        operands = push(0) * 2 + push(36) + push(chance.choice((0, 0, 0, 1, 2**255))) + push(0) + push(chance.choice(CONTRACTS))
        call = operands + push(chance.choice((100_000,) * 4 + (99_999,))) + bytes([opcode])
        return stored + call + _KEEP + _KEEP_OUTPUT + self._ending(MOVER)

    def _statements(self, most: int, actions) -> bytes:
        choices = (self._store, self._store, self._load, self._look, self._log, self._call_creation, *actions)
        return b"".join(self.chance.choice(choices)() for _ in range(self.chance.randint(1, most)))

    def _ending(self, here: bytes = b"") -> bytes:
        returning, reverting = (self._survey() + bytes((Op.GAS, *_KEEP, Op.MSIZE, Op.PUSH0, opcode)) for opcode in (Op.RETURN, Op.REVERT))
        if here == REPLAY and self.chance.random() < 0.7:
            return bytes([Op.REPLAY])
        others = (self._place() + bytes([Op.SELFDESTRUCT]), bytes((Op.PUSH0, Op.PUSH0, Op.REVERT)), b"\0", bytes([Op.INVALID]))
        return self.chance.choice((returning,) * 10 + (reverting,) * self.reverts + others + others[:1] * (1 if here else 8))

    def _place(self) -> bytes:
        kind = self.chance.random()
        if kind < 0.25:
            return self.chance.choice((bytes([Op.ADDRESS]), bytes([Op.CALLER]), *[push(_LAST_CREATED) + bytes([Op.TLOAD])] * 3))
        return push(self.chance.choice(self.places))

    def _value(self) -> bytes:
        return push(self.chance.choice((0, 0, 0, 0, 1, 1, 1, 1, 7, 2**200)))

    def _store(self) -> bytes:
        return (
            push(self.chance.randrange(3)) + push(self.chance.randrange(3)) + bytes([self.chance.choice((Op.SSTORE,) * 3 + (Op.TSTORE,))])
        )

    def _load(self) -> bytes:
        return push(self.chance.randrange(3)) + bytes([self.chance.choice((Op.SLOAD, Op.SLOAD, Op.TLOAD))]) + _KEEP

    def _look(self) -> bytes:
        opcode = self.chance.choice((Op.BALANCE, Op.EXTCODEHASH, Op.EXTCODESIZE, Op.SELFBALANCE, Op.CALLVALUE, Op.CALLER))
        return (self._place() if opcode in (Op.BALANCE, Op.EXTCODEHASH, Op.EXTCODESIZE) else b"") + bytes([opcode]) + _KEEP

    def _survey(self) -> bytes:
        """Read what a frame has probably changed. After a failure, those values must be read again."""
        created = push(_LAST_CREATED) + bytes((Op.TLOAD, Op.EXTCODESIZE))
        reads = (bytes([Op.SELFBALANCE]), bytes((Op.CALLER, Op.BALANCE)), created)
        return b"".join(read + _KEEP for read in reads if self.chance.random() < 0.6)

    def _call_creation(self) -> bytes:
        operands = push(0) * 2 + push(DEPTH_MAX) + push(0) + self._value() + push(_LAST_CREATED) + bytes([Op.TLOAD])
        return operands + push(100_000) + bytes([Op.CALL]) + _KEEP + _KEEP_OUTPUT

    def _log(self) -> bytes:
        return bytes((Op.GAS, Op.PUSH1, self.chance.choice((0, 33)), Op.PUSH0, Op.LOG0 + 1))

    def _call(self, data_size: bytes) -> bytes:
        chance = self.chance
        opcode = chance.choice((Op.CALL,) * 4 + (Op.CALLCODE, Op.DELEGATECALL, Op.STATICCALL))
        gas = chance.choice((_ANY_GAS, *map(push, (900_000, 300_000, 100_000, *map(chance.randrange, (250_000, 40_000, 8000)), 0))))
        operands = push(chance.choice((0, 40))) + push(0) + data_size + push(0) + (self._value() if opcode <= Op.CALLCODE else b"")
        return operands + self._place() + gas + bytes([opcode]) + _KEEP + _KEEP_OUTPUT + self._survey()

    def _create(self, holders: tuple[bytes, ...]) -> bytes:
        chance, holder = self.chance, self.chance.choice(holders)
        opcode, salt, code = chance.choice((Op.CREATE, Op.CREATE2, Op.CREATE2)), push(chance.choice((0, 0, 0, 1))), b""
        for _ in range(chance.choice((1, 1, 2))):
            code += (salt if opcode == Op.CREATE2 else b"") + _load_code(holder)
            if chance.random() < 0.03:
                code += bytes([Op.POP]) + push(chance.choice((49_152, 49_153, 131_072, 131_073)))
            code += push(0) + self._value() + bytes((opcode, Op.DUP1, *_KEEP, *push(_LAST_CREATED), Op.TSTORE)) + _KEEP_OUTPUT
            if chance.random() < 0.3:
                code += push(0) * 4 + push(UNDOER) + _ANY_GAS + bytes([Op.DELEGATECALL]) + _KEEP
        return code

    def _send_code_of(self, holder: bytes, to: bytes, value: int = 0) -> bytes:
        return push(0) * 2 + _load_code(holder) + push(0) + push(value) + push(to) + _ANY_GAS + bytes([Op.CALL]) + _KEEP + _KEEP_OUTPUT

    def _order(self) -> bytes:
        """Call a contract, which may write to its storage. Then close, replace, open or pay one."""
        call = (
            push(0) * 2 + push(DEPTH_MAX) + push(0) * 2 + push(self.chance.choice(CONTRACTS[:2])) + push(100_000) + bytes([Op.CALL]) + _KEEP
        )
        return call + self._send_code_of(self.chance.choice(ORDERS), ACCOUNTS, self.chance.choice((0, 0, 1)))

    def _rare(self) -> bytes:
        chance, kind = self.chance, self.chance.random()
        if kind < 0.1:
            return b"".join(push(0) * 4 + push(place) + _ANY_GAS + bytes((Op.STATICCALL, Op.POP)) for place in CROWD)
        if kind < 0.4:
            return self._send_code_of(WITNESS, REPLAY)
        if kind < 0.5:
            return self._order()
        opcode = chance.choice((Op.DIV, Op.SDIV, Op.MOD, Op.SMOD, Op.ADDMOD, Op.MULMOD, Op.MULMOD))
        cases = [division_operands(chance, 3 if opcode >= Op.ADDMOD else 2) for _ in range(4)]
        return b"".join(b"".join(map(push, reversed(operands))) + bytes([opcode]) + _KEEP for operands in cases)
