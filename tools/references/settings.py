"""The reference of a node's settings: the fields of `NodeConfig` with their docstrings."""

from __future__ import annotations

import json

from pydantic.fields import FieldInfo

from node.config import NodeConfig
from tools.references.markdown import attributes, page, table


def _default(field: FieldInfo) -> str:
    if field.is_required():
        return "required"
    return "not set" if field.default in (None, ()) else f"`{json.dumps(field.default)}`"


def render() -> str:
    """Return the page. Raise ValueError if a setting has no docstring."""
    texts = attributes(NodeConfig)
    if missing := [name for name in NodeConfig.model_fields if not texts[name]]:
        raise ValueError(f"the setting {missing[0]} has no docstring: add one in node/config.py")
    rows = ((f"`{name}`", _default(field), texts[name]) for name, field in NodeConfig.model_fields.items())
    intro = "These are the settings of one node. [Configuration](configuration.md) says where to set them."
    return page("# Settings", intro, table(("setting", "default", "meaning"), rows))
