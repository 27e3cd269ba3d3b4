"""Alias of `shardnet.apps.scenarios`, so that scenario scripts that users copied from releases before 0.2.0 still import.

In `node`, only this module and `node.cli` may import from the higher-level `shardnet` package. The daemon imports neither.
"""

from __future__ import annotations

import importlib
import importlib.abc
import importlib.machinery
import sys
from types import ModuleType

_TARGET = "shardnet.apps.scenarios"
__path__: list[str] = []


class _AliasImporter(importlib.abc.MetaPathFinder, importlib.abc.Loader):
    """An import hook that makes each submodule of `node.scenarios` an alias of the same submodule of `shardnet.apps.scenarios`."""

    def find_spec(self, fullname: str, path: object = None, target: object = None) -> importlib.machinery.ModuleSpec | None:
        return importlib.machinery.ModuleSpec(fullname, self) if fullname.startswith(f"{__name__}.") else None

    def exec_module(self, module: ModuleType) -> None:
        sys.modules[module.__name__] = importlib.import_module(_TARGET + module.__name__.removeprefix(__name__))


sys.meta_path.insert(0, _AliasImporter())
