"""The guard against SVE2 without SVE, on imitated features. `make test-arm` runs it against the real OpenSSL for ARM64."""

import os
import platform
import re
import subprocess
import sys
from importlib.util import find_spec
from pathlib import Path

import pytest

from primitives.support import arm_features
from primitives.support.arm_features import HWCAP2_SVE2, HWCAP_SVE, VARIABLE, announced_features, hide_unusable_sve2
from tests.waiting import HANG_TIMEOUT_SECONDS
from tools.source_tree import PACKAGES, SourceTree

ROOT = Path(__file__).parents[3]
GUARDED = ("shard", "p2p.adapter")
ALL_BUT_SVE = 0xFFFFFFFF ^ HWCAP_SVE
IMPORTER = f"""
import os, sys
from primitives.support import arm_features

def report(event, arguments):
    if event == "import" and arguments[0].startswith("cryptography"):
        print(name, "loads OpenSSL with", os.environ.get({VARIABLE!r}), flush=True)
        os._exit(0)

arm_features.announced_features = lambda: ({ALL_BUT_SVE}, {HWCAP2_SVE2})
sys.addaudithook(report)
for name in sys.argv[1:]:
    __import__(name)
"""


def first_load_of_openssl(*modules):
    """Import `modules` in a new process on an affected machine. Return a line about the first that imports cryptography, if any does."""
    environment = {name: value for name, value in os.environ.items() if name != VARIABLE}
    command = [sys.executable, "-c", IMPORTER, *modules]
    return subprocess.check_output(command, cwd=ROOT, env=environment, text=True, timeout=HANG_TIMEOUT_SECONDS).strip()


@pytest.mark.parametrize(
    ("features", "before", "after"),
    [
        pytest.param((ALL_BUT_SVE, HWCAP2_SVE2), {}, {VARIABLE: "0x7d"}, id="sve2-without-sve"),
        pytest.param((0b10011, HWCAP2_SVE2), {}, {VARIABLE: "0x21"}, id="only-neon-and-pmull"),
        pytest.param((ALL_BUT_SVE, HWCAP2_SVE2), {VARIABLE: "0"}, {VARIABLE: "0"}, id="set-by-the-user"),
        pytest.param((ALL_BUT_SVE | HWCAP_SVE, HWCAP2_SVE2), {}, {}, id="both"),
        pytest.param((ALL_BUT_SVE | HWCAP_SVE, 0), {}, {}, id="only-sve"),
        pytest.param((ALL_BUT_SVE, 0xFFFFFFFF ^ HWCAP2_SVE2), {}, {}, id="neither"),
    ],
)
def test_variable_is_set_only_for_sve2_without_sve(monkeypatch, features, before, after):
    monkeypatch.setattr(arm_features, "announced_features", lambda: features)
    environment = dict(before)
    hide_unusable_sve2(environment)
    assert environment == after


@pytest.mark.parametrize("machine", ["x86_64", "arm64"])
def test_other_platforms_announce_nothing(monkeypatch, machine):
    """On x86-64, the bit of SVE2 has another meaning. macOS, which calls its processor arm64, has no getauxval."""
    monkeypatch.setattr(platform, "machine", lambda: machine)
    assert announced_features() == (0, 0)


@pytest.mark.parametrize("package", GUARDED)
def test_guard_runs_before_its_package_loads_openssl(package):
    assert first_load_of_openssl(package, "cryptography").endswith("loads OpenSSL with 0x7d")


def test_libraries_of_unguarded_modules_do_not_load_openssl():
    """Imports inside functions count too. If this fails, call the guard in the importing package, and add that to `GUARDED`."""
    text = "\n".join(module.text for module in SourceTree(ROOT) if not module.is_within(*GUARDED, "tools"))
    names = re.findall(r"^ *(?:from (?=\S+ import )|import (?=\S+(?:$| as |  #)))((\w+)[\w.]*)", text, re.MULTILINE)
    libraries = {name for name, top in names if top not in (*PACKAGES, "tests", *sys.stdlib_module_names) and find_spec(top)}
    assert {"trio", "eth_account"} <= libraries
    assert first_load_of_openssl(*sorted(libraries)) == ""
