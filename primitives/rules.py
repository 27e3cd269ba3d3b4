"""What differs between the versions of the protocol's rules; the genesis file names the version of its network (PROTOCOL 1)."""

from __future__ import annotations

from typing import NamedTuple

_PRESIGNED = (
    "07471adfe8f4ec553c1199f495be97fc8be8e0626ae307281c22534460184ed1",  # Multicall3
    "fefb2da535e927b85fe68eb81cb2e4a5827c905f78381a01ef2322aa9b0aee8e",  # ERC-1820
    "b6274b80bc7cda162df89894c7748a5cb7ba2eaa6004183c41a1837c3b072f1e",  # CreateX, 3,000,000 gas
    "c8354e4112f3c78ecfb985f7d1935cb4a8a625cb0b000a4cf0aff327c0708d4c",  # CreateX, 25,000,000 gas
    "891a2cf734349124752970c4b5666b5b71e9db38c40cb8aab493a11e5c85d6fd",  # CreateX, 45,000,000 gas
)
"""Hashes of transactions that put a contract at the same address of every chain.

Sources: the READMEs of mds1/multicall and pcaversaccio/createx, and EIP-1820.
"""


class Rules(NamedTuple):
    """The rules of one version, as far as versions differ."""

    draft: int
    """The `rules_draft` that a genesis file of this version must name. It is fixed once the version is released."""
    receipt_type: int
    """Type of the transaction that delivers a receipt; it is part of the receipt's id."""
    presigned: frozenset[bytes]
    """Hashes of transactions that are valid on every shard although they name no chain id."""


VERSIONS = {
    1: Rules(draft=0, receipt_type=0x7D, presigned=frozenset()),
    2: Rules(draft=11, receipt_type=0x5A, presigned=frozenset(map(bytes.fromhex, _PRESIGNED))),
}
NEWEST = max(VERSIONS)
"""The version of new networks."""
DRAFT = VERSIONS[NEWEST].draft
"""The draft of new networks."""
RECEIPT_TYPES = frozenset(rules.receipt_type for rules in VERSIONS.values())
