"""Loads the interpreter once per process."""

from functools import cache

from shard.engine.native.loading.linking import Resume, link


@cache
def load_interpreter() -> Resume | None:
    """Return the interpreter's entry point, or None if native code cannot run in this process."""
    from shard.engine.native.compiler import compile_object
    from shard.engine.native.machine import resume

    return link(compile_object(resume))
