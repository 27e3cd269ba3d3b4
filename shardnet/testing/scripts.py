"""Runs a team's forge script in a test, and finds its contracts by name."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence

from primitives.errors import UserError
from primitives.support.texts import printable
from shard.contracts.artefacts import signature_hash
from shardnet.client import abis
from shardnet.client.abis.namesakes import combined
from shardnet.client.abis.signatures import NAME, parse_signature
from shardnet.client.scripts.forge import ForgeScript, ScriptFailed
from shardnet.client.scripts.naming import NamedContract
from shardnet.client.scripts.running import CHAIN_ID_MAX, TIMEOUT_SECONDS_MAX, ScriptOutcome, run_script
from shardnet.testing.contracts import Contract
from shardnet.testing.shards import Session, Shard, client_of
from shardnet.testing.values import encode_values

__all__ = ["ScriptFailed", "ScriptRun", "run_on_shard", "script_call", "script_variables"]


class ScriptRun:
    """The contracts that a script has created. `run["Token"]` returns the only one of that name, or raises KeyError.

    A name may start with its source, as in `src/Token.sol:Token`. If `Token` is behind a proxy, the name stands for the proxy with the
    token's ABI, and `Token_Implementation` for the implementation.
    """

    def __init__(self, outcome: ScriptOutcome, shard: Shard) -> None:
        self._named = outcome.contracts
        self._shard = shard
        self.names: list[str] = list(dict.fromkeys(each.name for each in outcome.contracts))
        """The contracts' names, in the order of creation. A contract without an artifact is named `Unknown`."""
        self.transactions: list[str] = outcome.hashes
        """The hashes of the script's transactions, in order."""
        self.output: str = outcome.output
        """Forge's output, with the script's logs and return values."""

    def __repr__(self) -> str:
        return f"<script run on shard {self._shard.number}: {', '.join(self.names) or 'no contracts'}>"

    def __iter__(self) -> Iterator[str]:
        return iter(self.names)

    def __contains__(self, name: str) -> bool:
        return bool(self.all(name))

    def __getitem__(self, name: str) -> Contract:
        __tracebackhide__ = True
        found = self.all(name)
        if not found:
            remedy = f"choose one of {', '.join(self.names)}" if self.names else "check its chain id, and that it broadcasts"
            raise KeyError(printable(f"the script created no {name}: {remedy}"))
        if len(found) > 1:
            raise KeyError(printable(f'the script created {len(found)} contracts named {name}: choose one from all("{name}")'))
        return found[0]

    def all(self, name: str) -> list[Contract]:
        """Return all contracts of this name, in the order of creation."""
        found = compiled_by_address([each for each in self._named if name in (each.name, f"{each.compiled.source}:{each.name}")])
        return [Contract(compiled, address, self._shard) for address, compiled in found.items()]


def compiled_by_address(named: Sequence[NamedContract]) -> dict[str, abis.Contract]:
    """Return the last artifact of each address, combined with the others that have its name and code."""
    groups: dict[tuple[str, str, str], list[abis.Contract]] = {}
    for each in named:
        groups.setdefault((each.address, each.name, each.compiled.bytecode), []).insert(0, each.compiled)
    return {address: combined(group) for (address, _, _), group in groups.items()}


def script_call(signature: str, args: Sequence[object]) -> list[str]:
    """Return the call of a script's function as forge takes it. Raise TypeError if `args` do not fit."""
    __tracebackhide__ = True
    entry = parse_signature(f"{signature}()" if NAME.fullmatch(signature) else signature)
    if len(entry["inputs"]) != len(args):
        raise TypeError(printable(f'args do not fit {signature}: name one type for each, as in signature="run(address,uint256)"'))
    return ["0x" + (signature_hash(entry)[:4] + encode_values(entry["name"], entry["inputs"], args)).hex()]


def script_variables(env: Mapping[str, object]) -> dict[str, str]:
    """Return environment variables as text that forge parses. Raise TypeError for a value that has no such text."""
    __tracebackhide__ = True
    variables = {}
    for name, given in env.items():
        value = getattr(given, "address", given)
        if not isinstance(value, str | int):
            raise TypeError(printable(f"the variable {name} is {type(value).__name__}: give text, an integer, a boolean or a contract"))
        if "=" in name or "\0" in f"{name}{value}":
            raise ValueError('env has "=" in a name, or a null character: write it as in {"NAME": "value"}')
        variables[name] = str(value).lower() if isinstance(value, bool) else str(value)
    return variables


def run_on_shard(session: Session, shard: Shard, script: ForgeScript, sender: str | None) -> ScriptRun:
    """Run a script, register its contracts for decoding, and return them."""
    __tracebackhide__ = True
    if not 1 <= (script.chain_id or 0) <= CHAIN_ID_MAX:
        raise ValueError(f"{script.chain_id} is not a chain id: give the one that the script expects, such as 1")
    if not isinstance(script.timeout_seconds, int | float) or not 0 < script.timeout_seconds <= TIMEOUT_SECONDS_MAX:
        raise ValueError(f"the timeout is {script.timeout_seconds!r}: give a positive number of seconds up to {TIMEOUT_SECONDS_MAX}")
    try:
        outcome = run_script(client_of(shard), session.client.secret_url(shard.number), script, session.signer(sender))
    except UserError as error:
        raise error.with_traceback(None) from None  # pytest would print the arguments of the inner frames, which may hold keys.
    for each in outcome.contracts:
        session.learn(each.compiled)
    for address, compiled in compiled_by_address(outcome.contracts).items():
        session.declared[shard.number, address.lower()] = compiled
    return ScriptRun(outcome, shard)
