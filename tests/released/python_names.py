"""Python that the documents name: functions and classes with their parameters, and the names of benchmarks."""

from __future__ import annotations

import dataclasses
import importlib
import inspect
from typing import Any

FUNCTIONS = ("consensus.beacon.receipt_proof.verify_receipt_proof",)
RESULTS = ("consensus.beacon.receipt_proof.SentReceipt",)
"""Data classes that these functions return."""
CLASSES = ("tests.simulation.cluster.Cluster",)
TESTING = "shardnet.testing"
"""Everything that this package exports is documented."""


def describe() -> dict[str, Any]:
    """Return the signatures, keyed by dotted name."""
    told = {name: _signature(_find(name)) for name in FUNCTIONS}
    told |= {name: {"fields": [field.name for field in dataclasses.fields(_find(name))]} for name in RESULTS}
    exported = [f"{TESTING}.{name}" for name in _find(f"{TESTING}.__all__")]
    for name in (*CLASSES, *exported):
        told[name] = _attributes(_find(name)) if name in exported and inspect.isclass(_find(name)) else _signature(_find(name))
        for method, function in inspect.getmembers(_find(name), inspect.isfunction):
            if not method.startswith("_"):
                told[f"{name}.{method}"] = _signature(function)
    return told | {"python -m benchmarks": {"names": sorted(_find("benchmarks.__main__.NAMES"))}}


def _find(name: str) -> Any:
    module, _, attribute = name.rpartition(".")
    return getattr(importlib.import_module(module), attribute)


def _attributes(kind: type) -> dict[str, Any]:
    """Return the public fields and properties that a class declares."""
    properties = [name for name, member in inspect.getmembers(kind) if isinstance(member, property)]
    names = {*inspect.get_annotations(kind), *properties}
    return {"attributes": sorted(name for name in names if not name.startswith("_"))}


def _signature(function: Any) -> dict[str, Any]:
    """Return the parameters by name, with the position of those that can be passed positionally."""
    parameters = [one for one in inspect.signature(function).parameters.values() if one.name != "self"]
    told = {parameter.name: _parameter(parameter, place) for place, parameter in enumerate(parameters, 1)}
    required = sorted(name for name, entry in told.items() if not entry.keys() & {"default", "several"})
    return {"parameters": told | ({"required": required} if required else {})}


def _parameter(parameter: inspect.Parameter, place: int) -> dict[str, Any]:
    if parameter.kind in (parameter.VAR_POSITIONAL, parameter.VAR_KEYWORD):
        return {"several": True}
    by_place = {} if parameter.kind is parameter.KEYWORD_ONLY else {"place": place}
    return by_place | ({} if parameter.default is parameter.empty else {"default": repr(parameter.default)})
