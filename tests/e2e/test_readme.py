"""Runs the README's shell examples as they stand, and compares their output with the one that it shows.

Shell functions add free ports to `make start` and `shardnet dev`, and stop the latter. `make test` is only resolved, since the gate runs
it, and links replace `npm install`. tools/check_install.sh tests both installations, tests/docker/engine runs the Compose commands, and
tests/shardnet/kit/test_tutorial.py runs the test of `explore`.
"""

import os
import re
import subprocess
from pathlib import Path

import pytest

from primitives.rules import NEWEST
from tests.e2e.clients import PACKAGES, require_installed
from tests.e2e.harness import ROOT, make_options
from tests.readme import EXAMPLES, README

pytestmark = pytest.mark.release

END = "end of an example"
SECOND_PURCHASE = """
shardnet send --from 0 --to $shop --value 2.01 buy 2 --trace >second-purchase.txt || true
"""
"""The README describes this command without showing it."""
PRELUDE = r"""
set -eo pipefail
folder=$PWD
trap 'cd "$folder"; [ ! -d .shardnet ] || .venv/bin/shardnet stop >/dev/null' EXIT
make() {
    case $1 in
        start) command make --old-file=setup "$@" ARGS="$PORTS" ;;
        test) command make --dry-run "$@" >/dev/null ;;
        *) command make --old-file=setup "$@" ;;
    esac
}
npm() {
    case $1 in
        install)
            mkdir -p node_modules/.bin
            ln -s "$PWD/lib/shardnet-kit" "$PACKAGES/solc" "$PACKAGES/viem" node_modules
            ln -s "$PACKAGES"/@foundry-rs/forge-*/bin/forge node_modules/.bin ;;
        *) command npm "$@" ;;
    esac
}
shardnet() {
    case $1 in
        dev)
            coproc DEV { exec "$folder/.venv/bin/shardnet" "$@" --port 0; }
            grep -m 1 '^ready at' <&"${DEV[0]}"
            kill "$DEV_PID" && wait ;;
        *) command shardnet "$@" ;;
    esac
}
"""


def pattern_of(line: str) -> str:
    """Return a pattern for a line of the README's output. Hashes, fees, block numbers and durations may differ."""
    varying = r"(0x[0-9a-f]{64}|0x\w{4}…\w{4}|(?<=refunds )[\d.]+|0\.\d{6,}|(?<=paid )[\d.]+|(?<=block )\d+|^ *[\d.]+(?= s ))"
    parts = re.split(varying, line)
    return "".join(re.escape(part) if index % 2 == 0 else _form_of(part) for index, part in enumerate(parts))


def _form_of(value: str) -> str:
    """Return a pattern for any number, or for a hexadecimal value that is abbreviated in the same way."""
    return "0x" + re.sub(r"\w", r"\\w", value[2:]) if value.startswith("0x") else r" *[\d.]+"


def run_examples(examples: list[tuple[str, str]], venv: Path, folder: Path) -> str:
    """Run examples, which include the purchase, with the shardnet of `venv`. Check the output that they show, and return all output."""
    for name, target in {"Makefile": ROOT / "Makefile", "docs": ROOT / "docs", ".venv": venv}.items():
        (folder / name).symlink_to(target)
    options = make_options()
    ports = f"--rpc-port {options.rpc_port} --p2p-port {options.p2p_port} --metrics-port {options.metrics_port}"
    environment = {name: value for name, value in os.environ.items() if name not in ("MAKEFLAGS", "MFLAGS", "MAKELEVEL")}
    environment |= {"PORTS": ports, "PACKAGES": str(PACKAGES), "FOUNDRY_OFFLINE": "true", "npm_config_update_notifier": "false"}
    script = PRELUDE + "".join(f"{commands}{SECOND_PURCHASE if 'buy 2' in commands else ''}echo {END}\n" for commands, _ in examples)
    done = subprocess.run(["bash", "-c", script], cwd=folder, env=environment, capture_output=True, text=True)
    assert done.returncode == 0, done.stdout + done.stderr
    compared = [(shown, printed) for (_, shown), printed in zip(examples, done.stdout.split(f"{END}\n")[:-1], strict=True) if shown]
    for shown, printed in compared:
        lines = printed.splitlines()
        assert len(lines) == len(shown.splitlines()), printed
        assert [line for line, own in zip(shown.splitlines(), lines, strict=True) if not re.fullmatch(pattern_of(line), own)] == [], printed
    assert re.search(r"reverted: SoldOut\(2, 1\).*\n.*refunds 2\.0", (folder / "second-purchase.txt").read_text())
    return done.stdout


def test_readme_commands_succeed_and_print_the_output_shown_in_the_readme(tmp_path: Path) -> None:
    require_installed("forge", PACKAGES / ".bin/forge", PACKAGES / "solc", PACKAGES / "viem")
    assert len([shown for _, shown in EXAMPLES if shown]) == README.count("```text") - 1 > 0
    output = run_examples(EXAMPLES, ROOT / ".venv", tmp_path)
    assert f"protocol  version {NEWEST}\n" in output
    assert output.count(" recovered after ") == 6
    assert "shardnet start continues the chains" in output
    assert "= 4 passed in" in output
    assert "\nready at http://127.0.0.1:" in output
