"""The table of settings agrees with the node's model and with the options of `up`."""

from typing import Any

from node.config import NodeConfig
from primitives.settings.table import REQUIRED, SETTINGS
from shardnet.cli.operate.up import up


def type_of(schema: dict[str, Any]) -> str:
    """Return the table's type for a field's JSON schema. The first alternative of an optional field counts."""
    schema = schema.get("anyOf", [schema])[0]
    if schema.get("type") != "array":
        return "path" if schema.get("format") == "path" else "scalar"
    entry = schema["items"]
    return {"path": "paths", "string": "texts", "integer": "numbers", None: "tables"}[entry.get("format", entry.get("type"))]


def test_table_has_the_names_and_types_of_the_model() -> None:
    schema = NodeConfig.model_json_schema()
    in_model = sorted((name, type_of(field)) for name, field in schema["properties"].items())
    assert sorted((each.name, each.type) for each in SETTINGS) == in_model
    assert set(REQUIRED) == set(schema["required"])


def test_flags_are_options_of_up() -> None:
    assert {each.flag for each in SETTINGS if each.flag} <= {flag for option in up.params for flag in option.opts}
