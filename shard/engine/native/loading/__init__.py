"""Loads the native interpreter into this process (docs/reference/engines.md#the-native-interpreter).

The entry point is `load_interpreter`. It tries the code that came with the installation, then the user's cache, and then compiles.

Invariants:

- LLVM only receives code with a matching checksum, from a folder that no other user can write to.
- Code runs contracts only after it has given the known answers in this process.
- Compiling happens in a child process, which also tries the code first. So a crash of LLVM is only a reason to use py-evm.
- Loading starts no thread, so a process may fork afterwards.
"""

from shard.engine.native.loading.linking import Resume
from shard.engine.native.loading.loader import COMPILATION, load_interpreter, preload_interpreter
from shard.engine.native.loading.problems import FALLBACK, warn_of_cache, warn_once

__all__ = ["COMPILATION", "FALLBACK", "Resume", "load_interpreter", "preload_interpreter", "warn_of_cache", "warn_once"]
