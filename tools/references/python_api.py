"""The reference of `shardnet.testing`: signatures and docstrings of its public names."""

from __future__ import annotations

import inspect
from collections.abc import Callable, Iterator
from pathlib import Path

import shardnet.testing
from tools.references.markdown import attributes, page, table


def _parameter(parameter: inspect.Parameter) -> str:
    stars = {parameter.VAR_POSITIONAL: "*", parameter.VAR_KEYWORD: "**"}.get(parameter.kind, "")
    value = str(parameter.default) if isinstance(parameter.default, Path) else parameter.default
    return f"{stars}{parameter.name}: {parameter.annotation}" + ("" if value is parameter.empty else f" = {value!r}")


def _function(function: Callable[..., object], heading: str) -> Iterator[str]:
    signature = inspect.signature(function)
    parameters = [each for each in signature.parameters.values() if each.name != "self"]
    words = [*map(_parameter, parameters)]
    if named := sum(each.kind is each.KEYWORD_ONLY for each in parameters):
        words.insert(-named, "*")
    yield f"{heading} `{function.__qualname__}`"
    yield f"```python\n{function.__name__}({', '.join(words)}) -> {signature.return_annotation}\n```"
    yield inspect.getdoc(function) or ""


def _class(cls: type) -> Iterator[str]:
    yield f"## `{cls.__name__}`"
    yield inspect.getdoc(cls) or ""
    properties = {name: inspect.getdoc(member) or "" for name, member in vars(cls).items() if isinstance(member, property)}
    fields = {f"`{name}`": text for name, text in (attributes(cls) | properties).items() if not name.startswith("_")}
    if fields:
        yield f"Attributes: {', '.join(fields)}."
    if rows := [(name, text) for name, text in fields.items() if text]:
        yield table(("attribute", "meaning"), rows)
    for name, member in vars(cls).items():
        if inspect.isfunction(member) and not name.startswith("_"):
            yield from _function(member, "###")


def render() -> str:
    """Return the page, with the functions before the classes."""
    members = [getattr(shardnet.testing, name) for name in shardnet.testing.__all__]
    functions = (block for each in members if inspect.isfunction(each) for block in _function(each, "##"))
    classes = (block for each in members if inspect.isclass(each) for block in _class(each))
    intro = "The pytest fixture `shardnet` is a [`Network`](#network). The [guide](../guide/developing.md#test) has examples."
    return page("# shardnet.testing", intro, *functions, *classes)
