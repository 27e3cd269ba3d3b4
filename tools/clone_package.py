"""Imports the package of this name from the clone. tools/setup.sh copies this file into .venv, as `__init__.py` of each package.

An editable installation alone depends on a .pth file, which Python ignores if it has macOS's hidden flag. iCloud sets that flag on
everything inside a folder such as .venv, also after the installation. Python imports a hidden package like any other.
"""

import os
import sys
from importlib.machinery import PathFinder
from importlib.util import module_from_spec

# Setup records the clone's path, because .venv may be a link to a folder elsewhere.
with open(os.path.join(os.path.dirname(__file__), "clone.txt"), "rb") as _file:
    _clone = os.fsdecode(_file.read().removesuffix(b"\n"))
_spec = PathFinder.find_spec(__name__, [_clone])
if _spec is None or _spec.loader is None:
    raise ModuleNotFoundError(f"{_clone} has no package {__name__}: run make setup in your clone of shardnet", name=__name__)
sys.modules[__name__] = module_from_spec(_spec)
_spec.loader.exec_module(sys.modules[__name__])
