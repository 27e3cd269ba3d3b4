"""Makes `getauxval` announce SVE2 in the ARM64 process that imports this module. No processor of QEMU announces it without SVE.

glibc returns AT_HWCAP2 from a read-only structure of its loader. The layout is private, so the field is found by its value.
"""

import ctypes
import mmap
import struct

AT_HWCAP2 = 26
HWCAP2_SVE2 = 1 << 1
SEARCHED_BYTES = 1024

libc = ctypes.CDLL(None)
libc.getauxval.restype = ctypes.c_ulong
structure = ctypes.addressof(ctypes.c_char.in_dll(libc, "_rtld_global_ro"))
field = structure + ctypes.string_at(structure, SEARCHED_BYTES).index(struct.pack("L", libc.getauxval(AT_HWCAP2)))
libc.mprotect(ctypes.c_void_p(field - field % mmap.PAGESIZE), mmap.PAGESIZE, mmap.PROT_READ | mmap.PROT_WRITE)
ctypes.c_ulong.from_address(field).value |= HWCAP2_SVE2
