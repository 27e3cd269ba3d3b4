"""The differences between the strict mailbox and the published contracts that drawn calls can show."""

from functools import partial

from tests.shardnet.adapters.differential.hyperlane.applications import PAYMASTER
from tests.shardnet.adapters.differential.runner import ListedDifference
from tests.shardnet.adapters.differential.world import Observation, calldata
from tests.shardnet.adapters.support import padded

_listed = partial(ListedDifference, "docs/reference/adapters.md")


def _fails_with(seen: Observation, *errors: str) -> bool:
    return not seen.is_success and seen.output[:4] in map(calldata, errors)


SIZE_LIMITS = _listed(
    "A body may have 16,384 bytes",
    lambda theirs, ours: theirs.is_success and _fails_with(ours, "PayloadTooLong(uint256,uint256)", "GasTooHigh(uint256,uint256)"),
)
ONLY_SHARDS = _listed(
    "The destination must be another shard", lambda theirs, ours: theirs.is_success and _fails_with(ours, "UnknownDestination(uint256)")
)
RELAYER_REASONS = _listed(
    "A job can fail with a reason of the relayer",
    lambda theirs, ours: (
        not theirs.is_success
        and _fails_with(ours, "SignaturesNeeded(address,string)", "RelayerNotTrusted(address,string)", "NoCode(address)")
    ),
)
NO_OWNER = _listed(
    "The functions of an owner are missing",
    lambda theirs, ours: not theirs.is_success and (ours == Observation(False) or _fails_with(ours, "NotModelled(bytes4)")),
)
NO_BLOCK = _listed("`deployedBlock` is zero", lambda theirs, ours: theirs.is_success and ours.output == bytes(32))
OWN_ORACLE = _listed("The paymaster is its own gas oracle", lambda theirs, ours: ours.output == padded(PAYMASTER) + theirs.output[32:])
POOL = _listed("The mailbox accepts coins", lambda theirs, ours: ours.is_success and not theirs.is_success)

DIFFERENCES = (SIZE_LIMITS, ONLY_SHARDS, RELAYER_REASONS, NO_OWNER, NO_BLOCK, OWN_ORACLE, POOL)
