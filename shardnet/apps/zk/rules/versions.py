"""The versions of the circuit. A rollup keeps the version of its proving key for life, so released versions never change.

The contract fits all versions. A rollup's first root shows its version, because account 0 differs. So replaying a rollup's operations
leads to its root under one version only, and a program that does not know that version refuses the rollup before it pays anything.
The root is only the operator's claim: nobody else can tell which circuit a verifying key belongs to.
"""

from __future__ import annotations

from shardnet.apps.zk.rules.tree import Account

CIRCUIT_VERSION = 2
"""The version of new rollups. A proving key fits one version, so any change of the constraints needs a new one."""
VOIDED_NONCES = {2: 1_000_000, 1: 0}
"""Number of nonces that a forced withdrawal skips, by version, newest first. Signatures with those nonces can never be posted."""
NONCES_AHEAD_MAX = VOIDED_NONCES[2] - 1
"""A wallet signs at most this far beyond the nonce on the shard, so that a forced withdrawal voids all its signatures."""


def stand_in(version: int) -> Account:
    """Return account 0 of a rollup. It never changes, because nobody can sign for it or credit it."""
    return Account(nonce=version - 1)
