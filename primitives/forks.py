"""The Ethereum hard forks that a shard's EVM can follow. A block's timestamp and version select its fork."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass
from typing import Any, NamedTuple

from primitives.evm.instructions import PRAGUE_INSTRUCTIONS, Instruction
from primitives.evm.opcodes import Op
from primitives.evm.precompiles import PRAGUE_PRECOMPILES, PrecompileSpec
from primitives.prices import AMSTERDAM_DELIVERY_PRICES, AMSTERDAM_PRICES, OSAKA_PRICES, PRAGUE_PRICES, Prices
from primitives.rules import BLOCK_RULES, VERSIONS, BlockRules

TRANSACTION_GAS_CAP = 2**24
"""Highest gas limit of a transaction under EIP-7825. Under Amsterdam it limits only the execution gas."""
TOTAL_GAS_CAP = 2**32 - 1
"""Highest gas limit of a transaction under EIP-7825 and Amsterdam, which includes the reservoir for state gas."""
_GAS_MAX = 2**64 - 1
"""Highest gas limit that a transaction can encode."""
GENESIS_VERSION = 1
"""The block version of a network that was never upgraded. It stands for the rules and the fork schedule of the genesis file."""


@dataclass(frozen=True, slots=True, eq=False)
class Fork:
    """The features of the EVM that differ between Ethereum's hard forks."""

    name: str
    number: int
    """The fork's position in `FORKS`. A correction of a released fork is a new fork with the next number."""
    instructions: Mapping[int, Instruction]
    """The defined instructions, by opcode."""
    precompiles: Mapping[bytes, PrecompileSpec]
    """The precompiled contracts, by address. They are warm in every transaction (EIP-2929)."""
    prices: Prices
    """The prices of users' transactions."""
    delivery_prices: Prices
    """The prices of calls from other shards, callbacks and system calls."""
    is_provisional: bool
    """True while only some of the fork's official test vectors have been run (docs/reference/protocol/amsterdam.md#how-it-is-tested)."""

    @property
    def title(self) -> str:
        """The name for use in a sentence, such as `Osaka`."""
        return self.name.capitalize()

    @property
    def time_field(self) -> str:
        """The genesis parameter that schedules this fork, such as `osaka_time`. Prague has none."""
        return f"{self.name}_time"


class _Entry(NamedTuple):
    """A fork as it is written in `FORKS`. It lists only the instructions that it adds, and the precompiles that it adds or changes."""

    name: str
    instructions: Mapping[int, Instruction]
    precompiles: tuple[PrecompileSpec, ...]
    prices: Prices
    delivery_prices: Prices
    is_provisional: bool = False


def _in_sequence(*entries: _Entry) -> tuple[Fork, ...]:
    """Return a fork for each entry. It inherits the instructions and precompiles of the forks before it."""
    forks: list[Fork] = []
    instructions: dict[int, Instruction] = {}
    precompiles: dict[bytes, PrecompileSpec] = {}
    for number, entry in enumerate(entries):
        changed = entry.instructions.keys() & (forks[0].instructions if forks else ())
        assert not changed, f"py-evm fixes the gas of the opcodes {sorted(changed)}: add a field to Prices, and read it in both engines"
        instructions = {**instructions, **entry.instructions}
        precompiles = precompiles | {spec.address.to_bytes(20, "big"): spec for spec in entry.precompiles}
        forks.append(Fork(entry.name, number, instructions, precompiles, entry.prices, entry.delivery_prices, entry.is_provisional))
    return tuple(forks)


FORKS = _in_sequence(
    _Entry("prague", instructions=PRAGUE_INSTRUCTIONS, precompiles=PRAGUE_PRECOMPILES, prices=PRAGUE_PRICES, delivery_prices=PRAGUE_PRICES),
    _Entry(
        "osaka",
        instructions={Op.CLZ: Instruction(5, 1, 1)},
        precompiles=(
            PrecompileSpec(0x05, "MODEXP", inbound_factor=1, variant="OSAKA_MODEXP"),
            PrecompileSpec(0x100, "P256VERIFY", inbound_factor=1),
        ),
        prices=OSAKA_PRICES,
        delivery_prices=OSAKA_PRICES,
    ),
    _Entry(
        "amsterdam",
        instructions={
            Op.SLOTNUM: Instruction(2, 0, 1),
            # These check the stack themselves, because the byte after the opcode decides what they need.
            **dict.fromkeys((Op.DUPN, Op.SWAPN, Op.EXCHANGE), Instruction(3, 0, 0)),
        },
        precompiles=(),
        prices=AMSTERDAM_PRICES,
        delivery_prices=AMSTERDAM_DELIVERY_PRICES,
        is_provisional=True,
    ),
)
"""Every fork, oldest first. All other code derives its forks from this list."""
PRAGUE, OSAKA, AMSTERDAM = FORKS[:3]
LATER_FORKS = FORKS[1:]
"""The forks that a genesis file can schedule. A chain follows Prague until then."""
FORKS_BY_NAME: Mapping[str, Fork] = {fork.name: fork for fork in FORKS}


def genesis_times(first: Fork) -> dict[str, Any]:
    """Return the genesis parameters with which a network follows `first` from the start, and schedules no later fork."""
    return {fork.time_field: 0 if fork.number <= first.number else None for fork in LATER_FORKS}


class Upgrade(NamedTuple):
    """The rules version and the hard fork that a block version names."""

    rules_version: int
    fork: Fork

    def __str__(self) -> str:
        return f"rules {self.rules_version}, {self.fork.name}"


assert len(FORKS) <= 10, "a block version has one decimal digit for the fork: extend the encoding before adding an eleventh"
UPGRADES: Mapping[int, Upgrade] = {
    10 * rules_version + fork.number: Upgrade(rules_version, fork)
    for rules_version in VERSIONS
    for fork in FORKS
    # No upgrade leads to Prague under rules 1 or 2, because a network of rules 1 cannot adopt later rules.
    if fork is not PRAGUE or rules_version > 2
}
"""The block versions that this release knows, besides `GENESIS_VERSION`. Each is 10 x the rules version + the fork's number."""


def rules_version_of(version: int, at_genesis: int) -> int:
    """Return the rules version of a block with a known block version, in a network that began with the rules `at_genesis`."""
    return at_genesis if version == GENESIS_VERSION else UPGRADES[version].rules_version


@dataclass(frozen=True, slots=True)
class ChainConfig:
    """The chain id and the genesis file's fork schedule of one chain."""

    chain_id: int
    schedule: Mapping[Fork, int]
    """The Unix time in seconds from which blocks follow each scheduled fork, oldest fork first."""
    has_gas_cap: bool = False
    """True if the per-transaction gas cap of EIP-7825 is enforced once the Osaka fork is active."""
    slot_offset: int = 0
    """The slot number minus the block number. It is 0, except on a shard of `dev` that continues another chain."""
    rules_version: int = 1
    """The rules version of the genesis file."""

    def block_rules(self, version: int) -> BlockRules:
        """Return the features that an upgrade can change, for a block with a known block version."""
        return BLOCK_RULES[rules_version_of(version, self.rules_version)]

    def slot_number(self, block_number: int) -> int:
        """Return the result of SLOTNUM (EIP-7843) in a block. A shard has no slots, so this counts blocks."""
        return (block_number + self.slot_offset) % 2**64

    def fork_at(self, timestamp: int, version: int) -> Fork:
        """Return the fork of a block with the given Unix time in seconds and block version: the later of the scheduled and the adopted."""
        number = PRAGUE.number if version == GENESIS_VERSION else UPGRADES[version].fork.number
        for fork, time in self.schedule.items():
            if timestamp >= time and fork.number > number:
                number = fork.number
        return FORKS[number]

    def execution_gas_max(self, fork: Fork) -> int:
        """Return the most gas that one transaction may use under `fork`, apart from state gas. This ignores the block gas limit."""
        return TRANSACTION_GAS_CAP if self.has_gas_cap and fork is not PRAGUE else _GAS_MAX

    def transaction_gas_max(self, fork: Fork) -> int:
        """Return the maximum gas limit of one transaction under `fork`. This ignores the block gas limit."""
        return TOTAL_GAS_CAP if self.has_gas_cap and fork.prices.has_state_gas else self.execution_gas_max(fork)
