"""The inputs that have two released results, and the variable that selects the earlier one (docs/reference/versions.md#earlier-behaviour).

Only commands, test helpers, the faucet and development controls consult this table. It never changes which blocks are valid.
"""

from __future__ import annotations

import os
from enum import Enum, unique

from primitives.errors import StartupRefused
from primitives.support.emulated import emulation_variable, requested_release

RELEASES = ("0.1.0", "0.1.1", "0.2.0", "0.3.0", "0.4.0", "0.5.0", "0.6.0", "0.7.0", "0.8.0", "0.9.0", "0.10.0")


@unique
class Earlier(Enum):
    """A behaviour that a later release has replaced: the last release that had it, and its subject in the manual's table."""

    # Only shardnet/kit/contracts/testing/relay/RelayHelpers.sol implements the next three rows.
    HEIRS_ON_ONE_SHARD = "0.7.0", "place of a further contract that inherits `ShardTest`"
    DIRECT_CALLS_OF_HEIRS = "0.7.0", "calls of such a contract"
    DIRECT_BURNS = "0.7.0", "a standard token's `crosschainBurn` in forge"
    FAUCET_AT_ONCE = "0.6.0", "`dev_faucet` on several nodes"
    UNCHECKED_DEPOSIT = "0.6.0", "`stake deposit` with too little stake or too high a commission"
    # shardnet/client/abis/adapters.py and shardnet/kit/src/adapter-code.js repeat the next row.
    UNNAMED_ADAPTER_ERRORS = "0.5.0", "revert reason for an error of LayerZero or a strict adapter"
    LAST_RPC_WINS = "0.5.0", "repeated `--rpc` of `bench load`"
    QUOTED_STRINGS = "0.4.0", "quotes in string arguments"
    HARDHAT_2_FAILURES = "0.4.0", "Hardhat 2's failed send"
    TOKEN_CODE = "0.4.0", "new standard tokens"
    ANVIL_BLOCK_1 = "0.3.0", "new chain of `shardnet-anvil`"
    UNSKIPPED_BLOCKS = "0.3.0", "mining over 1,000 blocks in `dev`"
    ENCODED_HELD_DATA = "0.3.0", "`data` of a held message"  # shardnet/kit/src/holding.js repeats this row.
    INTERVAL_SECONDS = "0.2.0", "Hardhat's `evm_setIntervalMining(60)`"
    UNSPACED_FIRST_BLOCK = "0.1.1", "interval of `anvil_mine`"
    PACED_MINING = "0.1.0", "`evm_setAutomine(false)`"

    def __init__(self, last_release: str, subject: str) -> None:
        self.last_release = last_release
        self.subject = subject


def emulated_release() -> str:
    """Return the release that the environment selects, or else this one. Raise StartupRefused for an unknown release."""
    release = requested_release(os.environ) or RELEASES[-1]
    if release not in RELEASES:
        raise StartupRefused(f"{emulation_variable(os.environ)} names no release: unset it, or set it to one of {', '.join(RELEASES)}")
    return release


def emulates(behaviour: Earlier) -> bool:
    """Return whether the selected release had `behaviour`."""
    return RELEASES.index(emulated_release()) <= RELEASES.index(behaviour.last_release)


def emulated_artefact(name: str) -> str:
    """Return the name of the bundled contract that the selected release deploys for `name`."""
    return f"{name}_v1" if name in ("token", "nft") and emulates(Earlier.TOKEN_CODE) else name
