"""Lets scenarios act as a validator: signs and submits governance proposals, votes and commission changes."""

from __future__ import annotations

import time
from collections.abc import Sequence
from typing import Any

from primitives.errors import InvalidConfig
from shardnet.apps.scenarios.chain import NotPlayed, WrongNetwork
from shardnet.apps.scenarios.stage import Stage
from shardnet.client.api.parameters import get_parameters
from shardnet.client.api.staking import get_stakes, get_staking_outcome, send_operation
from shardnet.client.staking.instructions import sign_instruction


def key_of(stage: Stage, validator: int) -> bytes:
    """Return a validator's secret key. Raise WrongNetwork if the network's folder does not have it."""
    try:
        return stage.validator_key(validator)
    except InvalidConfig as error:
        raise WrongNetwork(
            f"this scenario needs the key of validator {validator}, which was not found: name the folder that has the key with --data-dir"
        ) from error


def stakes(stage: Stage) -> dict[str, Any]:
    """Return the result of `beacon_getStakes` as plain JSON. Users' own scenarios import this function."""
    found: dict[str, Any] = stage.chains[0].ask("beacon_getStakes")
    return found


def instruct(stage: Stage, validator: int, kind: str, **values: Any) -> None:
    """Sign a staking or governance request as `validator`, and wait for its execution. Raise NotPlayed on rejection or timeout."""
    instruct_all(stage, [validator], kind, **values)


def instruct_all(stage: Stage, validators: Sequence[int], kind: str, **values: Any) -> None:
    """Send the same request as each of `validators`, then wait until all are executed. Raise NotPlayed on rejection or timeout."""
    beacon = stage.chains[0]
    known = get_stakes(beacon.rpc).validators
    rules = get_parameters(beacon.rpc)
    signed = [sign_instruction(key_of(stage, validator), rules, known[validator], kind, **values) for validator in validators]
    names = [send_operation(beacon.rpc, each) for each in signed]
    deadline = time.monotonic() + stage.seconds_max
    for validator, name in zip(validators, names, strict=True):
        while (answer := get_staking_outcome(beacon.rpc, name)) is None:
            beacon.pause(deadline, "waits for the beacon chain")
        if not answer.done:
            raise NotPlayed(
                f"the beacon chain rejected a request from validator {validator} ({answer.outcome}): run the scenario again later"
            )
