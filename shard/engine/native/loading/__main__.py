"""Compiles the interpreter, and checks the result against the known answers.

The argument says what happens to the code:

- `install` stores it in the installation, for all users and for read-only containers.
- `compile` prints it in hexadecimal, and stores it in the user's cache. It reuses an entry that another process has just stored.
- `recompile` does the same, but replaces that entry.
"""

from __future__ import annotations

import os
import signal
import sys
from collections.abc import Sequence
from concurrent.futures import ThreadPoolExecutor
from importlib import import_module
from types import FunctionType
from typing import cast

from shard.engine.native.loading.cache import CodeFolder, installed_folder, user_folder
from shard.engine.native.loading.compiling import COMPILE_TIMEOUT_SECONDS, EXIT_UNAVAILABLE
from shard.engine.native.loading.key import current_key
from shard.engine.native.loading.linking import check_system
from shard.engine.native.loading.loader import checked
from shard.engine.native.loading.problems import NativeUnavailable

MODES = ("install", "compile", "recompile")


def _compile() -> bytes:
    from shard.engine.native.compiler import compile_object
    from shard.engine.native.machine import resume

    with ThreadPoolExecutor(1) as thread:
        compiled = thread.submit(compile_object, cast(FunctionType, resume))
        import_module("shard.engine.native.loading.known_answers")  # LLVM releases the GIL, so py-evm is imported meanwhile.
    code = compiled.result()
    checked(code)
    return code


def _code_for(folder: CodeFolder, ignores_cache: bool) -> bytes:
    """Return the code from `folder`, or compile it and try to store it there. Only one process at a time compiles."""
    key = current_key()
    with folder.locked():
        code = None if ignores_cache else folder.read(key)
        if code is None:
            code = _compile()
            if current_key() == key:  # An upgrade may have changed the sources meanwhile.
                folder.write(key, code)
        return code


def _install() -> int:
    folder = installed_folder()
    _code_for(folder, ignores_cache=False)
    if folder.read(current_key()) is None:
        print(f"cannot write to {folder.path}: run this command as the owner of the installation", file=sys.stderr)
        return 1
    return 0


def main(arguments: Sequence[str]) -> int:
    """Compile in the mode that `arguments` names. Return the exit code."""
    if len(arguments) != 1 or arguments[0] not in MODES:
        print("usage: python -m shard.engine.native.loading install", file=sys.stderr)
        return 2
    try:
        check_system()
        if arguments[0] == "install":
            return _install()
        # The default action ends the process even inside LLVM, and even if the parent has exited.
        signal.signal(signal.SIGALRM, signal.SIG_DFL)
        signal.alarm(COMPILE_TIMEOUT_SECONDS)
        print(end=f"\n{_code_for(user_folder(), arguments[0] == 'recompile').hex()}", flush=True)
    except NativeUnavailable as problem:
        print(problem, file=sys.stderr)
        return EXIT_UNAVAILABLE
    os._exit(0)  # The parent is waiting, so skip Python's slow shutdown.


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
