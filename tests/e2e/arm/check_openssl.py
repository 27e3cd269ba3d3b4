"""The locked OpenSSL works on each emulated machine, and only the one with SVE2 without SVE overrides its detection of features."""

import os
import signal
import subprocess
import sys

import pytest

from primitives.support.arm_features import VARIABLE
from tests.e2e.arm import python_of
from tests.waiting import HANG_TIMEOUT_SECONDS

ENCRYPT = f"""
import os
from cryptography.hazmat.primitives.ciphers.aead import AESGCM, ChaCha20Poly1305

print(os.environ.get({VARIABLE!r}))
for cipher in (AESGCM, ChaCha20Poly1305):
    print(cipher(bytes(32)).encrypt(bytes(12), bytes(4096), None)[-16:].hex())
"""


def run(python, source, variables):
    environment = {name: value for name, value in os.environ.items() if name != VARIABLE} | variables
    return subprocess.check_output([python, "-c", source], env=environment, text=True, timeout=HANG_TIMEOUT_SECONDS).split()


def test_openssl_crashes_without_the_guard():
    """If this fails, either the imitation is broken, or cryptography no longer needs the guard."""
    with pytest.raises(subprocess.CalledProcessError) as crash:
        run(python_of("sve2-only"), ENCRYPT, {})
    assert crash.value.returncode == -signal.SIGILL


@pytest.mark.parametrize(
    ("machine", "variables", "expected"),
    [("sve2-only", {}, "0x7d"), ("sve2-only", {VARIABLE: "0"}, "0"), ("no-sve", {}, "None"), ("sve", {}, "None")],
)
def test_ciphers_work_after_the_guard(machine, variables, expected):
    _, *tags = run(sys.executable, ENCRYPT, {})
    assert run(python_of(machine), "import shard" + ENCRYPT, variables) == [expected, *tags]
