"""Turns object code into a function that Python can call. Only its functions import LLVM."""

from __future__ import annotations

import ctypes
import mmap
import platform
import sys
from collections.abc import Callable

from shard.engine.native.loading.problems import NO_ADDRESS_SPACE, NativeUnavailable
from shard.engine.native.subset import ARENA_BYTES

Resume = Callable[[int, int], int]
"""The interpreter's entry point. It takes the address of an arena and a step."""

PLATFORMS = (("linux", "x86_64"), ("linux", "aarch64"), ("darwin", "arm64"))
"""The systems and processors on which requirements/runtime.in installs llvmlite."""
# PYFUNCTYPE keeps the GIL. Native code returns about every millisecond, and releasing the GIL that often would cause convoys.
_PROTOTYPE = ctypes.PYFUNCTYPE(ctypes.c_int64, ctypes.c_void_p, ctypes.c_int64)
_ENGINES: list[object] = []
"""Keeps the linked code mapped."""


def check_system() -> None:
    """Raise NativeUnavailable if this process lacks LLVM, executable memory, or the address space for an arena."""
    if (sys.platform, platform.machine()) not in PLATFORMS:
        raise NativeUnavailable(f"{sys.platform} on {platform.machine()} is not supported: use Linux on x86-64 or ARM64, or Apple silicon")
    _check_address_space()
    try:
        from llvmlite import binding
    except (ImportError, OSError) as error:
        cause = str(error.__context__ or error).partition("\n")[0]
        raise NativeUnavailable(f"llvmlite does not load ({cause}): install shardnet again") from error
    _check_address_space()  # LLVM has taken some of it.
    try:
        binding.check_jit_execution()
    except OSError as error:
        raise NativeUnavailable(
            "this process may not create executable memory: turn off systemd's MemoryDenyWriteExecute, or allow SELinux's execmem"
        ) from error


def _check_address_space() -> None:
    try:
        mmap.mmap(-1, ARENA_BYTES, flags=mmap.MAP_PRIVATE).close()
    except OSError as error:
        raise NativeUnavailable(NO_ADDRESS_SPACE) from error


def toolchain() -> str:
    """Return the versions of llvmlite and LLVM, and the target triple of this process."""
    import llvmlite.binding

    return f"{llvmlite.__version__} {llvmlite.binding.llvm_version_info} {llvmlite.binding.get_process_triple()}"


def link(code: bytes) -> Resume:
    """Map the object code `code` as executable memory, and return its entry point. LLVM ends the process if the code is damaged."""
    from llvmlite import binding

    binding.initialize_native_target()
    binding.initialize_native_asmprinter()
    machine = binding.Target.from_triple(binding.get_process_triple()).create_target_machine()
    engine = binding.create_mcjit_compiler(binding.parse_assembly(""), machine)
    engine.add_object_file(binding.ObjectFileRef.from_data(code))
    engine.finalize_object()
    _ENGINES.append(engine)
    return _PROTOTYPE(engine.get_function_address("resume"))
