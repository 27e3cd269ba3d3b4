"""Builds the shard and beacon method tables and the OpenRPC 1.3 document from the handlers' declarations."""

from __future__ import annotations

from collections.abc import Mapping
from importlib import import_module
from pkgutil import walk_packages

import trio

from node.rpc import methods
from node.rpc.context import Context, Method
from node.rpc.declarations import DECLARED, Cost, Declaration, network_method
from node.rpc.methods.schemas import ResultSchemas, result_schemas, without_recursion
from node.rpc.render import Json
from primitives.parameters import Parameters
from shard.failures import FAILURES

MODULE_VERSION = "1.0"
OPENRPC_VERSION = "1.3.2"
_HEX = r"^0x[0-9a-fA-F]*$"
_TAGS = ["latest", "safe", "finalized", "earliest", "pending"]
_QUANTITY: Json = {"type": "string", "pattern": r"^0x(0|[1-9a-fA-F][0-9a-fA-F]*)$"}
_DATA: Json = {"type": "string", "pattern": _HEX}
_ADDRESS: Json = {"type": "string", "pattern": r"^0x[0-9a-fA-F]{40}$"}
_HASH: Json = {"type": "string", "pattern": r"^0x[0-9a-fA-F]{64}$"}
_TAG: Json = {"enum": _TAGS}
_COUNT: Json = {"anyOf": [_QUANTITY, {"type": "integer", "minimum": 0}]}
_NUMBER_OR_TAG: Json = {"anyOf": [_QUANTITY, _TAG]}
_OBJECT: Json = {"type": "object"}
SCHEMAS: dict[str, Json] = {
    "address": _ADDRESS, "to": _ADDRESS, "refundTo": _ADDRESS, "hash": _HASH, "after": _HASH, "data": _DATA, "slot": _DATA,
    "id": _QUANTITY, "index": _QUANTITY, "amount": _QUANTITY, "block": {"anyOf": [_QUANTITY, _TAG, _HASH, _OBJECT]},
    "beaconBlock": {"anyOf": [_QUANTITY, _TAG, _HASH]}, "numberOrTag": _NUMBER_OR_TAG, "blockNumber": _NUMBER_OR_TAG, "from": _COUNT,
    "count": _COUNT, "nonce": _COUNT, "number": _COUNT, "page": _COUNT, "size": _COUNT, "gas": _COUNT, "callbackGas": _COUNT,
    "epoch": _COUNT, "validator": _COUNT, "interval": _COUNT, "seconds": _COUNT, "timestamp": _COUNT, "timeout": _COUNT,
    "failure": {"type": "string", "enum": [*FAILURES]},
    "shard": _COUNT, "source": _COUNT, "destination": _COUNT, "full": {"type": "boolean"}, "enabled": {"type": "boolean"}, "word": _HASH,
    "call": _OBJECT, "overrides": _OBJECT, "blockOverrides": _OBJECT,
    "filter": _OBJECT, "config": _OBJECT, "simulation": _OBJECT, "slotsByAddress": _OBJECT, "options": _OBJECT,
    "uses": {"type": "array", "items": _ADDRESS},
    "token": _ADDRESS, "spender": _ADDRESS, "depth": _COUNT, "pairs": {"type": "array"}, "version": {"type": "string"}, "input": _OBJECT,
    "output": _OBJECT,
    "stream": {"type": "string"}, "fromOrigin": {"type": "boolean"},
    "traceTypes": {"type": "array", "items": {"enum": ["trace", "stateDiff"]}},
    "group": {"type": "array", "items": _ADDRESS},
    "assets": {"type": "array", "items": _ADDRESS},
    "topic": {"type": "string"}, "keys": {"type": "array", "items": _DATA}, "percentiles": {"type": "array", "items": {"type": "number"}},
}  # fmt: skip
"""Maps each argument name to its JSON schema. Arguments with the same name have the same schema in every method."""


def _described(name: str, declaration: Declaration, schemas: ResultSchemas) -> Json:
    taken = [(argument.removesuffix("?"), not argument.endswith("?")) for argument in declaration.arguments]
    parameters = [{"name": argument, "required": required, "schema": SCHEMAS[argument]} for argument, required in taken]
    kinds = declaration.result.split("|")
    schema: Json = {"type": kinds[0] if len(kinds) == 1 else kinds}
    result: Json = {"name": "result", "schema": schema | schemas.by_method.get(name, {})}
    return {"name": name, "summary": declaration.summary, "paramStructure": "by-position", "params": parameters, "result": result}


def describe(methods: Mapping[str, Declaration], version: str, schemas: ResultSchemas) -> Json:
    """Return the OpenRPC document for `methods`. `version` is the node's version string."""
    return {
        "openrpc": OPENRPC_VERSION,
        "info": {"title": "shardnet JSON-RPC", "version": version},
        "methods": [_described(name, methods[name], schemas) for name in sorted(methods)],
        "components": {"schemas": without_recursion(schemas.by_record)},
    }


@network_method("rpc_modules() -> object")
async def modules(context: Context, arguments: list[object]) -> object:
    """Method namespaces that this endpoint serves."""
    return {name.replace(".", "_").partition("_")[0]: MODULE_VERSION for name in sorted(_table(context))}


@network_method("rpc.discover() -> object", cost=Cost.HEAVY)
async def discover(context: Context, arguments: list[object]) -> object:
    """OpenRPC document of this endpoint's methods."""
    schemas = await trio.to_thread.run_sync(result_schemas)
    return describe({name: DECLARED[ALIASES.get(name, name)] for name in _table(context)}, context.version, schemas)


def _table(context: Context) -> dict[str, Method]:
    parameters = context.backend.genesis.parameters
    return existing(EVERYWHERE if context.chain == parameters.beacon else SHARD, parameters)


def existing(table: dict[str, Method], parameters: Parameters) -> dict[str, Method]:
    """Return the methods in `table` that this network supports. Only a devnet supports the development methods."""
    return table if parameters.devnet else {name: method for name, method in table.items() if name not in DEVELOPMENT}


for _module in walk_packages(methods.__path__, f"{methods.__name__}."):
    import_module(_module.name)

ALIASES = {alias: name for name, declared in DECLARED.items() for alias in declared.aliases}
"""Maps anvil and Hardhat method names to their equivalents here."""
SHARD = {name: DECLARED[ALIASES.get(name, name)].method for name in (*DECLARED, *ALIASES)}
"""Methods that a shard's endpoint serves."""
EVERYWHERE = {name: declared.method for name, declared in DECLARED.items() if declared.is_everywhere}
"""Methods that every endpoint serves, including the beacon chain's."""
DEVELOPMENT = frozenset(name for name in SHARD if DECLARED[ALIASES.get(name, name)].is_development)
"""Names of the methods that exist only on development networks."""
HEAVY, SLOW, QUEUED = (
    frozenset(name for name, declared in DECLARED.items() if declared.cost >= cost) for cost in (Cost.HEAVY, Cost.SLOW, Cost.QUEUED)
)
"""Names of the methods that have at least each cost."""
