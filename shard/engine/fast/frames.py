"""Cheap replacements for parts of py-evm's call frames. They skip the validation of values that were already checked."""

from __future__ import annotations

import itertools
from collections.abc import Callable
from typing import Any

from eth.vm.forks.cancun.transaction_context import CancunTransactionContext
from eth.vm.gas_meter import GasMeter, allow_negative_refund_strategy
from eth.vm.memory import Memory
from eth.vm.message import Message
from eth.vm.stack import Stack


class _LazyAttribute:
    """Descriptor that computes an instance attribute on first access, unless it was assigned before."""

    def __init__(self, make: Callable[[Any], Any]) -> None:
        self._make = make

    def __set_name__(self, owner: type, name: str) -> None:
        self._name = name

    def __get__(self, instance: Any, owner: type) -> Any:
        made = self._make(instance)
        instance.__dict__[self._name] = made
        return made


def lazy_attribute(make: Callable[[Any], Any]) -> Any:
    """Declare an attribute that `make` computes once per instance, on first access."""
    return _LazyAttribute(make)


class OutermostCall(Message):
    """The top-level message of a transaction that calls a contract directly, without an EIP-7702 delegation."""

    __slots__ = ()
    depth = 0
    refund = 0
    create_address: Any = None
    _code_address: Any = None
    _storage_address: Any = None
    should_transfer_value = True
    is_create = False
    is_static = False
    is_delegation = False

    def __init__(self, gas: int, to: Any, sender: Any, value: int, data: bytes, code: bytes) -> None:
        self.gas = gas
        self.to = to
        self.sender = sender
        self.value = value
        self.data = data
        self.code = code


class InnerCall(Message):
    """A message for a simple call between contracts: no value is transferred, and there is no EIP-7702 delegation."""

    __slots__ = ("code_address", "storage_address")
    refund = 0
    create_address: Any = None
    should_transfer_value = False
    is_create = False
    is_delegation = False

    def __init__(
        self, gas: int, to: Any, sender: Any, value: int, data: bytes, code: bytes, code_address: Any, depth: int, is_static: bool
    ) -> None:
        self.gas = gas
        self.to = to
        self.sender = sender
        self.value = value
        self.data = data
        self.code = code
        self.code_address = code_address
        self.storage_address = to
        self.depth = depth
        self.is_static = is_static


class SharedStack(Stack):
    """Adapter that gives py-evm's stack interface to the plain list in which the fast engine keeps a frame's stack."""

    def __init__(self, values: list[Any]) -> None:
        self.values = values
        self._append = values.append
        self._pop = values.pop
        self.__len__ = values.__len__


class SharedMemory(Memory):
    """Exposes the fast engine's EVM memory to py-evm. The byte array is shared, so it must be modified in place."""

    def __init__(self, memory: bytearray) -> None:
        self._bytes = memory

    def extend(self, start_position: int, size: int) -> None:
        end = (start_position + size + 31) // 32 * 32
        if size and end > len(self._bytes):
            self._bytes += bytes(end - len(self._bytes))


class PlainContext(CancunTransactionContext):
    """Transaction context for a transaction without blobs or authorizations."""

    _blob_versioned_hashes = ()
    _authorization_list = ()

    def __init__(self, gas_price: int, origin: Any) -> None:
        self._gas_price = gas_price
        self._origin = origin
        self._log_counter = itertools.count()


class FrameGas(GasMeter):
    """Gas meter of one call frame, without py-evm's argument validation."""

    __slots__ = ("gas_refunded", "gas_remaining", "start_gas")
    refund_strategy = staticmethod(allow_negative_refund_strategy)

    def __init__(self, gas: int) -> None:
        self.start_gas = gas
        self.gas_remaining = gas
        self.gas_refunded = 0
