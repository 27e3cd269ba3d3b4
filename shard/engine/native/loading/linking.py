"""Turns object code into a function that Python can call."""

import ctypes
from collections.abc import Callable

Resume = Callable[[int, int], int]
"""The interpreter's entry point. It takes the address of an arena and a step."""

# PYFUNCTYPE keeps the GIL. Native code returns about every millisecond, and releasing the GIL that often would cause convoys.
_PROTOTYPE = ctypes.PYFUNCTYPE(ctypes.c_int64, ctypes.c_void_p, ctypes.c_int64)
_ENGINES: list[object] = []
"""Keeps the linked code mapped."""


def link(code: bytes) -> Resume:
    """Map the object code `code` as executable memory, and return its entry point."""
    from llvmlite import binding

    binding.initialize_native_target()
    binding.initialize_native_asmprinter()
    machine = binding.Target.from_triple(binding.get_process_triple()).create_target_machine()
    engine = binding.create_mcjit_compiler(binding.parse_assembly(""), machine)
    engine.add_object_file(binding.ObjectFileRef.from_data(code))
    engine.finalize_object()
    _ENGINES.append(engine)
    return _PROTOTYPE(engine.get_function_address("resume"))
