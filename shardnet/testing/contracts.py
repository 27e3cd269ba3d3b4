"""Deployed contracts, whose functions are Python methods: `contract.read.total()` and `contract.write.add(3)`."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from functools import partial
from typing import TYPE_CHECKING, Any, Generic, TypeVar

from primitives.errors import UserError
from primitives.support.texts import printable
from shard.contracts.artefacts import abi_type, signature_hash
from shardnet.client import abis
from shardnet.client.abis.values import decode_values, decoding_obstacle
from shardnet.client.logs import PAGE_BLOCKS_MAX, read_logs, start_block
from shardnet.testing.shards import Shard, Transaction, client_of
from shardnet.testing.values import Event, encode_values, python_values

Entry = dict[str, Any]
Result = TypeVar("Result")


class _Function(partial[Result]):
    """A callable for one contract function. Its repr is just the name, so that pytest's assertion output does not show the whole ABI."""

    def __repr__(self) -> str:
        return printable(self.args[0][0]["name"])


class Functions(Generic[Result]):
    """The functions of a contract as attributes. Indexing also takes a signature, such as `["add(uint256)"]`, to select an overload.

    A signature may end with result types, as in `["sold()(uint256)"]`, to select among artifacts with one name and code.
    """

    def __init__(self, compiled: abis.Contract, run: Callable[..., Result]) -> None:
        self._compiled = compiled
        self._run = run

    def __getitem__(self, name: str) -> Callable[..., Result]:
        __tracebackhide__ = True
        functions = [entry for entry in self._compiled.abi if entry["type"] == "function"]
        overloads = [entry for entry in functions if entry["name"] == str(name).partition("(")[0]]
        entries = [entry for entry in overloads if name in (entry["name"], _signature(entry), _signature_with_results(entry))]
        if not entries:
            known = ", ".join(sorted({entry["name"] for entry in functions}))
            raise AttributeError(printable(f"{self._compiled.name} has no function {name}: compile it again, or use one of {known}"))
        return _Function(self._run, entries)

    def __getattr__(self, name: str) -> Callable[..., Result]:
        __tracebackhide__ = True
        if name.startswith("__"):
            raise AttributeError(name)
        return self[name]


class Contract:
    """A contract on one shard. If that shard lacks the contract, `read` and `write` raise UserError, and nothing is sent."""

    def __init__(self, compiled: abis.Contract, address: str, shard: Shard) -> None:
        self.name = compiled.name
        self.address = address
        self.abi = list(compiled.abi)
        self.shard = shard
        self.read: Functions[Any] = Functions(compiled, self._read)
        """Calls without a transaction. They take the keywords `sender` and `value`, and return one value, a tuple of several, or None."""
        self.write: Functions[Transaction] = Functions(compiled, self._write)
        """Transactions. They take the keywords `sender`, `value` and `gas`, and return when they are mined."""

    def __repr__(self) -> str:
        return f"<{self.name} at {self.address} on shard {self.shard.number}>"

    def events(self, name: str) -> list[Event]:
        """Return all events of this name that the contract has emitted on its shard, oldest first."""
        __tracebackhide__ = True
        names = sorted({entry["name"] for entry in self.abi if entry.get("type") == "event"})
        if name not in names:
            remedy = f"choose one of {', '.join(names)}" if names else "its ABI has none"
            raise UserError(printable(f"{self.name} has no event {name!r}: {remedy}"))
        rpc = client_of(self.shard)
        head = self.shard.rpc("eth_blockNumber")
        first = 0 if int(head, 16) < PAGE_BLOCKS_MAX else start_block(rpc, self.address)
        logs = list(read_logs(rpc, self.address, (), first, int(head, 16)))
        return [event for event in self.shard.events({"blockNumber": head, "logs": logs}) if event.name == name]

    def _read(self, entries: list[Entry], *args: object, sender: str | None = None, value: int = 0) -> Any:
        __tracebackhide__ = True
        entry, data = _encode(entries, args)
        output = self.shard.call(self.address, data, value=value, sender=sender)
        decoded = decode_values("", entry["outputs"], output)
        if decoded is None:
            if obstacle := decoding_obstacle(entry["outputs"], output):
                raise UserError(printable(f"{entry['name']} of {self!r} returned {obstacle}: get its bytes with the shard's `call`"))
            problem = "returned data that does not fit its ABI" if output else "returned nothing"
            raise UserError(printable(f"{entry['name']} of {self!r} {problem}: check that this contract is deployed there"))
        values = python_values(decoded)
        return values[0] if len(values) == 1 else values or None

    def _write(self, entries: list[Entry], *args: object, sender: str | None = None, value: int = 0, gas: int | None = None) -> Transaction:
        __tracebackhide__ = True
        overloads = list({_signature(entry): entry for entry in entries}.values())  # A transaction does not depend on result types.
        return self.shard.send(self, _encode(overloads, args)[1], value=value, sender=sender, gas=gas)


class _Instances(list[Contract]):
    """A contract's instances by shard. A shard that does not exist is explained."""

    def __getitem__(self, shard: Any) -> Any:
        __tracebackhide__ = True
        try:
            return super().__getitem__(shard)
        except IndexError:
            raise IndexError(f"there is no shard {shard}: choose one from 0 to {len(self) - 1}") from None


class Deployed:
    """A contract with the same address on all shards. `on[shard]` is its instance on one shard."""

    def __init__(self, compiled: abis.Contract, address: str, shards: Sequence[Shard]) -> None:
        self.name = compiled.name
        self.address = address
        self.abi = list(compiled.abi)
        self.on: list[Contract] = _Instances(Contract(compiled, address, shard) for shard in shards)

    def __repr__(self) -> str:
        return f"<{self.name} at {self.address}>"

    if not TYPE_CHECKING:  # Type checkers would otherwise accept every attribute.

        def __getattr__(self, name: str) -> object:
            __tracebackhide__ = True
            if name in ("read", "write"):
                raise AttributeError(printable(f"{self.name} has an instance on each shard: choose one, as in `.on[0].{name}`"))
            return object.__getattribute__(self, name)


def _signature(entry: Entry) -> str:
    return f"{entry['name']}({','.join(map(abi_type, entry['inputs']))})"


def _signature_with_results(entry: Entry) -> str:
    return f"{_signature(entry)}({','.join(map(abi_type, entry.get('outputs', ())))})"


def _encode(overloads: list[Entry], args: Sequence[object]) -> tuple[Entry, bytes]:
    """Return the one overload that `args` fit, with its call data. Raise TypeError if there is none or more than one."""
    __tracebackhide__ = True
    candidates = [entry for entry in overloads if len(entry["inputs"]) == len(args)]
    fitting = []
    for entry in candidates:
        try:
            fitting.append((entry, signature_hash(entry)[:4] + encode_values(entry["name"], entry["inputs"], args)))
        except TypeError:
            if len(candidates) == 1:
                raise
    if len(fitting) > 1:
        signatures = [_signature(entry) for entry, _ in fitting]
        describe = _signature if len(set(signatures)) == len(signatures) else _signature_with_results
        first, second = (describe(entry) for entry, _ in fitting[:2])
        raise TypeError(printable(f'the arguments fit both {first} and {second}: select one, as in ["{first}"](...)'))
    if not fitting:
        raise TypeError(printable(f"the arguments do not fit {' or '.join(map(_signature, overloads))}"))
    return fitting[0]
