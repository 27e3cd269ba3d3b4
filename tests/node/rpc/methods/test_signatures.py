"""Method declarations are consistent, and rpc.discover publishes them."""

import json
import re
from graphlib import TopologicalSorter

from node.rpc.declarations import DECLARED
from node.rpc.methods.registry import EVERYWHERE, SCHEMAS, SHARD
from tests.node.rpc.fake import Client


def test_no_alias_hides_a_method_or_another_alias() -> None:
    assert len(SHARD) == len(DECLARED) + sum(len(declared.aliases) for declared in DECLARED.values())


def test_optional_arguments_come_last() -> None:
    for name, declared in DECLARED.items():
        optional = [argument.endswith("?") for argument in declared.arguments]
        assert optional == sorted(optional), name


def test_every_argument_schema_is_used_by_a_method() -> None:
    named = {word.removesuffix("?") for declared in DECLARED.values() for word in declared.arguments}
    assert named == SCHEMAS.keys()


def test_every_declared_result_type_is_a_valid_json_schema_type() -> None:
    kinds = {kind for declared in DECLARED.values() for kind in declared.result.split("|")}
    assert kinds <= {"string", "object", "array", "boolean", "number", "integer", "null"}


async def test_rpc_discover_lists_every_method_of_the_endpoint() -> None:
    client = Client()
    told = await client.result("rpc.discover")
    assert told["openrpc"] == "1.3.2"
    assert told["info"]["version"] == "shardnet/test"
    assert [method["name"] for method in told["methods"]] == sorted(SHARD)
    balance = next(method for method in told["methods"] if method["name"] == "eth_getBalance")
    assert [(p["name"], p["required"]) for p in balance["params"]] == [("address", True), ("block", False)]
    assert balance["result"]["schema"] == {"type": "string"}
    beacon = await client.result("rpc.discover", path="/beacon")
    assert [method["name"] for method in beacon["methods"]] == sorted(EVERYWHERE)


async def test_no_schema_of_rpc_discover_contains_itself() -> None:
    schemas = (await Client().result("rpc.discover"))["components"]["schemas"]
    references = {name: re.findall(r"#/components/schemas/(\w+)", json.dumps(schema)) for name, schema in schemas.items()}
    assert set(TopologicalSorter(references).static_order()) == schemas.keys()


async def test_results_have_the_types_that_rpc_discover_declares() -> None:
    client = Client()
    kinds = {"string": str, "object": dict, "array": list, "boolean": bool, "number": (int, float), "integer": int, "null": type(None)}
    for method in (await client.result("rpc.discover"))["methods"]:
        if method["params"] and method["params"][0]["required"]:
            continue
        result, told = await client.result(method["name"]), method["result"]["schema"]["type"]
        assert any(isinstance(result, kinds[kind]) for kind in ([told] if isinstance(told, str) else told)), method["name"]
