"""Readers for the methods that account for the coin supply and the validators' rewards."""

from __future__ import annotations

from primitives.api.economy import EpochEconomy, ValidatorRewards
from shardnet.client.api.reading import Caller, read


def get_economy(rpc: Caller, epoch: int | None = None) -> EpochEconomy:
    """Return the accounting of an epoch that has begun. The default is the current epoch."""
    arguments = () if epoch is None else (hex(epoch),)
    return read(rpc, "beacon_getEconomy", EpochEconomy, *arguments)


def get_validator_rewards(rpc: Caller, validator: int, first: int, count: int) -> list[ValidatorRewards]:
    """Return a validator's rewards in `count` epochs, starting at epoch `first`. Epochs that have not ended are omitted."""
    return read(rpc, "beacon_getValidatorRewards", list[ValidatorRewards], hex(validator), hex(first), hex(count))
