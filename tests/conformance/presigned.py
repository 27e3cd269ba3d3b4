"""The published transaction of ERC-1820 deploys its registry, from rules version 2 on."""

from functools import partial

from primitives.rules import VERSIONS
from tests.conformance.cases import VECTORS, Case
from tests.shard.executor.test_presigned import deploys

REGISTRY = bytes.fromhex("1820a4b7618bde71dce8cdc73aab6c95905fad24")


def _check(raw: bytes, version: int) -> None:
    assert deploys(raw, REGISTRY, version) == (version >= 2)


def cases() -> list[Case]:
    """Return one case per rules version."""
    raw = bytes.fromhex((VECTORS / "presigned" / "erc1820.txt").read_text().strip()[2:])
    return [Case(f"erc1820/rules-{version}", partial(_check, raw, version)) for version in VERSIONS]
