"""Makes every Python process with this folder on its PYTHONPATH lack what macOS or Linux on ARM lacks, with at most 256 open files.

With IMITATE_MACOS=1, the limit stays as it is, and macos.py applies too.
"""

import ctypes
import hashlib
import os
import resource
import select
import socket
import sys

if os.environ.get("IMITATE_MACOS"):
    import macos

    macos.imitate()
else:
    resource.setrlimit(resource.RLIMIT_NOFILE, (256, 256))
vars(select).pop("POLLRDHUP", None)
if vars(socket).pop("TCP_USER_TIMEOUT", None):
    socket.__all__.remove("TCP_USER_TIMEOUT")
sys.modules.update(dict.fromkeys(("sha3", "blake2b", "fastecdsa", "miniupnpc", "grpc")))
hashlib.algorithms_available.discard("ripemd160")
_symbol, _new_hash = ctypes.CDLL.__getitem__, hashlib.new


def _symbol_without_prctl(library, name):
    if name == "prctl":
        raise AttributeError("symbol not found: prctl")
    return _symbol(library, name)


def _new_hash_without_ripemd(name, *arguments, **options):
    if name == "ripemd160":
        raise ValueError("unsupported hash type ripemd160")
    return _new_hash(name, *arguments, **options)


ctypes.CDLL.__getitem__, hashlib.new = _symbol_without_prctl, _new_hash_without_ripemd
