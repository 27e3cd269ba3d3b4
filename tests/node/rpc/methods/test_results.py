"""The results of shardnet's own methods are declared, described, and readable from the nodes of every release."""

import json
import subprocess
import sys
from collections import Counter

import msgspec
import pytest

from node.rpc.declarations import DECLARED, OWN_PREFIXES
from node.rpc.methods import registry  # noqa: F401  (it imports every handler)
from node.rpc.methods.schemas import all_records, result_schemas
from primitives.api.forms import BlockId, Quantity, Signed, from_json, to_json


def test_every_record_and_field_has_a_description():
    for name, schema in result_schemas().by_record.items():
        assert schema["description"].endswith("."), name
        for field, described in schema["properties"].items():
            assert described["description"].endswith("."), f"{name}.{field} needs a docstring with its meaning and unit"


def test_records_have_distinct_names():
    names = Counter(record.__name__.lower() for record in set(all_records()) if record.__module__.startswith("primitives."))
    assert [name for name, count in names.items() if count > 1] == []


def test_quantities_are_written_in_hex_and_read_back():
    block = BlockId(Quantity(31), "0xab")
    assert to_json(block) == {"number": "0x1f", "hash": "0xab"}
    assert from_json({"number": "0x1f", "hash": "0xab", "fieldOfANewerNode": 1}, BlockId) == block
    assert from_json(to_json(Signed(-5)), Signed) == -5


@pytest.mark.parametrize("number", [31, "31", "0x", "-0x1", "0x1_0", " 0x1", "0x1\n", "0x" + "f" * 129, None, True])
def test_invalid_quantity_is_rejected_with_the_name_of_its_field(number):
    with pytest.raises(msgspec.ValidationError, match=r"\$\.number"):
        from_json({"number": number, "hash": "0xab"}, BlockId)


def test_records_import_no_other_part_of_the_project():
    program = """
import importlib, json, pkgutil, sys, primitives.api
for module in pkgutil.iter_modules(primitives.api.__path__):
    importlib.import_module(f"primitives.api.{module.name}")
print(json.dumps(list(sys.modules)))
"""
    imported = json.loads(subprocess.check_output([sys.executable, "-c", program]))
    slow = ("primitives.", "consensus", "shard.", "node", "pydantic", "eth")
    assert [name for name in imported if name.startswith(slow) and not name.startswith("primitives.api")] == []


def test_every_own_method_declares_a_result_of_the_type_in_its_signature():
    by_method = result_schemas().by_method
    assert by_method.keys() == {name for name in DECLARED if name.startswith(OWN_PREFIXES)}
    for name, schema in by_method.items():
        kinds = {"object" if "$ref" in option else option["type"] for option in schema.get("anyOf", [schema])}
        assert kinds <= set(DECLARED[name].result.split("|")), name
