"""Validator owners named in the genesis file."""

import json

import pytest
from pydantic import ValidationError

from primitives.genesis import Genesis
from primitives.rules import DRAFT, NEWEST
from tests.consensus.beacon.network import Network, make_genesis

OWNER = b"\x55" * 20
NEW = {"rules_version": NEWEST, "rules_draft": DRAFT}


def named(parameters, **fields):
    """Return a genesis whose second validator has extra fields."""
    values = json.loads(make_genesis(**parameters).to_json())
    values["validators"][1] |= fields
    return Genesis.model_validate_json(json.dumps(values))


def test_validator_is_owned_by_the_account_named_in_genesis(monkeypatch):
    genesis = named(NEW, owner="0x" + OWNER.hex(), owner_shard=1)
    monkeypatch.setattr("tests.consensus.beacon.network.make_genesis", lambda **_: genesis)
    first, second, *_ = Network().state.validators
    assert (first.home, first.owner) == (0, first.fee_address)
    assert (second.home, second.owner) == (1, OWNER)
    assert Genesis.model_validate_json(genesis.to_json()).root == genesis.root != make_genesis(**NEW).root


def test_genesis_json_omits_owner_fields_when_they_are_unset():
    for parameters in ({}, NEW):
        assert not {"owner", "owner_shard"} & set(json.loads(make_genesis(**parameters).to_json())["validators"][0])


@pytest.mark.parametrize(
    ("parameters", "fields", "why"),
    [
        ({}, {"owner": "0x" + OWNER.hex()}, "entry 1 has an owner, but version 1 of the rules has no owners"),
        (NEW, {"owner_shard": 2}, "the owner of entry 1 is on shard 2, which does not exist"),
        (NEW, {"owner": "0x55"}, "has 1 bytes instead of 20"),
    ],
)
def test_genesis_rejects_invalid_validator_owners(parameters, fields, why):
    with pytest.raises(ValidationError, match=why):
        named(parameters, **fields)
