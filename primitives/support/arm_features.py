"""Keeps OpenSSL from crashing where Linux announces SVE2 without SVE, as some virtual machines on Apple's M4 and M5 do.

The OpenSSL inside `cryptography` runs an SVE instruction while it loads if the kernel announces SVE2. Without SVE, the process dies of
SIGILL. The variable `OPENSSL_armcap` replaces OpenSSL's whole detection, so it is set only on those machines.
The packages that import `cryptography` are `shard` and `p2p.adapter`. Both call `hide_unusable_sve2` first.
"""

import platform
import sys
from collections.abc import MutableMapping

VARIABLE = "OPENSSL_armcap"
AT_HWCAP = 16
AT_HWCAP2 = 26
HWCAP_SVE = 1 << 22
HWCAP2_SVE2 = 1 << 1
_FEATURE_BITS = {"neon": (1, 0), "aes": (3, 2), "pmull": (4, 5), "sha1": (5, 3), "sha256": (6, 4), "sha512": (21, 6)}
"""The features that stay enabled, each with the number of its bit in Linux's AT_HWCAP and in `OPENSSL_armcap`."""


def announced_features() -> tuple[int, int]:
    """Return AT_HWCAP and AT_HWCAP2 as OpenSSL reads them on Linux on ARM64. Return zeros on other platforms."""
    if (sys.platform, platform.machine()) != ("linux", "aarch64"):
        return 0, 0
    import ctypes

    getauxval = ctypes.CDLL(None).getauxval
    getauxval.argtypes = [ctypes.c_ulong]
    getauxval.restype = ctypes.c_ulong
    return getauxval(AT_HWCAP), getauxval(AT_HWCAP2)


def hide_unusable_sve2(environment: MutableMapping[str, str]) -> None:
    """Set `OPENSSL_armcap` in `environment` to the usable features if SVE2 is announced without SVE. An existing value stays."""
    hwcap, hwcap2 = announced_features()
    if hwcap2 & HWCAP2_SVE2 and not hwcap & HWCAP_SVE:
        usable = sum(1 << openssl_bit for linux_bit, openssl_bit in _FEATURE_BITS.values() if hwcap & (1 << linux_bit))
        environment.setdefault(VARIABLE, hex(usable))
