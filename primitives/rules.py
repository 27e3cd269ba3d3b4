"""The features that differ between versions of the rules (docs/reference/versions.md).

The genesis file names the version. Code outside this package checks a field of `Rules`, never the version number.
"""

from __future__ import annotations

from typing import NamedTuple

_PRESIGNED = (
    "07471adfe8f4ec553c1199f495be97fc8be8e0626ae307281c22534460184ed1",  # Multicall3
    "fefb2da535e927b85fe68eb81cb2e4a5827c905f78381a01ef2322aa9b0aee8e",  # ERC-1820
    "b6274b80bc7cda162df89894c7748a5cb7ba2eaa6004183c41a1837c3b072f1e",  # CreateX, 3,000,000 gas
    "c8354e4112f3c78ecfb985f7d1935cb4a8a625cb0b000a4cf0aff327c0708d4c",  # CreateX, 25,000,000 gas
    "891a2cf734349124752970c4b5666b5b71e9db38c40cb8aab493a11e5c85d6fd",  # CreateX, 45,000,000 gas
)
"""Hashes of well-known presigned transactions, each of which deploys a contract at the same address on every EVM chain.

Sources: the READMEs of mds1/multicall and pcaversaccio/createx, and EIP-1820.
"""


class Rules(NamedTuple):
    """The features and constants that differ between versions of the protocol rules."""

    draft: int
    """Revision number of this version, which genesis files must give as `rules_draft`. It stops changing once the version is released."""
    receipt_type: int
    """Type of the transaction that delivers a receipt; it is part of the receipt's id."""
    presigned: frozenset[bytes]
    """Hashes of transactions that are valid on every shard although they name no chain id."""
    has_staking: bool = False
    """Accounts stake and vote through the staking contract, and validators can join after genesis."""
    has_fee_pool: bool = False
    """Base fees go to the beacon chain's fee pool. Otherwise they are burned."""
    has_sampled_committees: bool = False
    """A shard may have its own committee. Shard heads and operations then reach the beacon chain by gossip."""
    has_state_sync: bool = False
    """Nodes serve snapshots of a shard's state, and can join from one."""
    has_contract_moves: bool = False
    """The Mover contract exists, and moves contracts between shards."""
    has_replay: bool = False
    """The Replay system contract exists. It re-executes a disputed rollup block to decide a challenge."""
    has_optional_inbound: bool = False
    """A shard block may deliver more cross-shard receipts than the minimum that the protocol requires of it."""
    has_call_with_callback: bool = False
    """The Outbox contract has the `callWithCallback` function, and counts the call results that each caller has received."""
    bounds_crosslink_time: bool = False
    """The beacon chain rejects a crosslink whose shard block is dated in the future."""
    skips_handovers: bool = False
    """A proof of a cross-shard receipt may skip the beacon committee changes that are not needed to verify it."""
    resolves_forks: bool = False
    """If a shard forks, nodes follow the branch that the beacon chain crosslinks. If False, a node that sees a fork halts that shard."""
    checks_block_supply: bool = False
    """A shard block is invalid if the balances after it do not add up to the supply that its summary implies."""


VERSIONS = {
    1: Rules(draft=0, receipt_type=0x7D, presigned=frozenset()),
    2: Rules(
        draft=11,
        receipt_type=0x5A,
        presigned=frozenset(map(bytes.fromhex, _PRESIGNED)),
        has_staking=True,
        has_fee_pool=True,
        has_sampled_committees=True,
        has_state_sync=True,
        has_contract_moves=True,
        has_replay=True,
        has_optional_inbound=True,
        has_call_with_callback=True,
        bounds_crosslink_time=True,
        skips_handovers=True,
        resolves_forks=True,
        checks_block_supply=True,
    ),
}
NEWEST = max(VERSIONS)
"""The rules version that new networks use."""
DRAFT = VERSIONS[NEWEST].draft
"""The `rules_draft` that genesis files of new networks name."""
RECEIPT_TYPES = frozenset(rules.receipt_type for rules in VERSIONS.values())
