"""Tests of ARM64 processes under QEMU. They need the installations that tools/check_arm.sh creates, so no suite collects them."""

from pathlib import Path


def python_of(machine: str) -> str:
    """Return the path of Python on one of that script's emulated machines."""
    return str(Path(__file__).parents[3] / "build/arm/machines" / machine / "bin/python")
