"""The genesis file: the parameters, validators and accounts that all nodes of a network share.

Its root is part of every signature and gossip topic, so messages of different networks never mix.
"""

from __future__ import annotations

import json
from contextlib import suppress
from functools import cached_property
from typing import Annotated, Any, Self

from pydantic import (
    AfterValidator,
    BaseModel,
    BeforeValidator,
    ConfigDict,
    Field,
    PlainSerializer,
    SerializerFunctionWrapHandler,
    ValidationError,
    model_serializer,
    model_validator,
)

from primitives import bls
from primitives.errors import InvalidGenesis
from primitives.hashing import sha256
from primitives.parameters import Committees, Parameters
from primitives.rules import VERSIONS
from primitives.support.texts import decode_text
from primitives.types import Root

VALIDATORS_MAX = 1024
ACCOUNTS_MAX = 100_000
SUPPLY_LIMIT = 1 << 95
"""Upper bound of the initial supply in wei on networks with staking. Staking amounts have 96 bits, so this leaves room to double."""
GENESIS_FILE_BYTES_MAX = 64 * 1024 * 1024


def _from_hex(value: object) -> object:
    if isinstance(value, str):
        if not value.startswith("0x"):
            raise ValueError("the value does not start with 0x: write it as 0x followed by hexadecimal digits")
        return bytes.fromhex(value[2:])
    return value


def _from_decimal(value: object) -> object:
    if isinstance(value, str):
        if not (value.isascii() and value.isdecimal()):
            raise ValueError("the value is not a whole decimal number: write only the digits 0 to 9, in quotes")
        return int(value)
    return value


def _sized(size: int) -> AfterValidator:
    def check(value: bytes) -> bytes:
        if len(value) != size:
            raise ValueError(f"the value has {len(value)} bytes instead of {size}")
        return value

    return AfterValidator(check)


_HEX = (BeforeValidator(_from_hex), PlainSerializer(lambda value: "0x" + value.hex()))
Data = Annotated[bytes, *_HEX]
AddressField = Annotated[bytes, *_HEX, _sized(20)]
RootField = Annotated[bytes, *_HEX, _sized(32)]
PublicKeyField = Annotated[bytes, *_HEX, _sized(48)]
SignatureField = Annotated[bytes, *_HEX, _sized(96)]
WeiField = Annotated[int, BeforeValidator(_from_decimal), PlainSerializer(str), Field(ge=0, lt=2**128)]


class _Model(BaseModel):
    model_config = ConfigDict(frozen=True, extra="forbid")


class GenesisValidator(_Model):
    """A validator listed in the genesis file. It is active from epoch 0, and cannot become inactive before epoch 2."""

    public_key: PublicKeyField
    proof_of_possession: SignatureField
    stake: Annotated[WeiField, Field(gt=0)]
    fee_address: AddressField
    """Address that receives the tips of this validator's blocks on every shard."""
    owner: AddressField | None = None
    """Account that owns the validator's stake. If None, `fee_address` owns it. Version 1 of the rules has no owners."""
    owner_shard: Annotated[int, Field(ge=0)] = 0
    """Shard of the account that owns the validator's stake."""

    @model_serializer(mode="wrap")
    def _as_released(self, write: SerializerFunctionWrapHandler) -> dict[str, Any]:
        """Serialise the validator, omitting `owner` and `owner_shard` if unset. This keeps the hash of older genesis files unchanged."""
        values: dict[str, Any] = write(self)
        if self.owner is None:
            del values["owner"]
        if not self.owner_shard:
            del values["owner_shard"]
        return values


class GenesisAccount(_Model):
    """An account that exists in the genesis state."""

    address: AddressField
    balance: WeiField = 0
    nonce: Annotated[int, Field(ge=0, lt=2**63)] = 0
    code: Data = b""
    storage: dict[int, Annotated[int, Field(ge=0, lt=2**256)]] = {}
    shards: tuple[int, ...] | None = None
    """Shards on which the account exists. None means every shard, with the full balance on each."""


class Genesis(_Model):
    """The definition of a network, which all of its nodes must share."""

    parameters: Parameters
    timestamp: Annotated[int, Field(ge=0, lt=2**63)]
    """Unix time of genesis in seconds. No block is older."""
    seed: RootField
    """Random seed for epochs 0 and 1, which have no earlier beacon blocks to take randomness from."""
    validators: Annotated[tuple[GenesisValidator, ...], Field(min_length=1, max_length=VALIDATORS_MAX)]
    accounts: Annotated[tuple[GenesisAccount, ...], Field(max_length=ACCOUNTS_MAX)] = ()

    @cached_property
    def root(self) -> Root:
        """SHA-256 of the canonical JSON (sorted keys, no white space)."""
        return sha256(json.dumps(self.model_dump(mode="json"), sort_keys=True, separators=(",", ":")).encode())

    @model_validator(mode="after")
    def _consistent(self) -> Self:
        if len({v.public_key for v in self.validators}) != len(self.validators):
            raise ValueError("validators: two entries have the same public_key")
        for i, validator in enumerate(self.validators):
            if not self.parameters.rules.has_staking and (validator.owner or validator.owner_shard):
                raise ValueError(f"validators: entry {i} has an owner, but version 1 of the rules has no owners: remove the owner")
            if validator.owner_shard >= self.parameters.shard_count:
                raise ValueError(f"validators: the owner of entry {i} is on shard {validator.owner_shard}, which does not exist")
        self._check_supply()
        seen: set[tuple[bytes, int]] = set()
        for account in self.accounts:
            for shard in account.shards if account.shards is not None else range(self.parameters.shard_count):
                if not 0 <= shard < self.parameters.shard_count:
                    raise ValueError(f"accounts: 0x{account.address.hex()} names shard {shard}, which does not exist")
                if (account.address, shard) in seen:
                    raise ValueError(f"accounts: 0x{account.address.hex()} appears twice on shard {shard}")
                seen.add((account.address, shard))
        return self

    def _check_supply(self) -> None:
        shards = self.parameters.shard_count
        balances = sum(account.balance * (shards if account.shards is None else len(account.shards)) for account in self.accounts)
        if self.parameters.rules.has_staking and balances + sum(v.stake for v in self.validators) >= SUPPLY_LIMIT:
            raise ValueError("accounts: balances and stakes add up to 2^95 wei (about 39 billion coins) or more: lower them")

    def to_json(self) -> str:
        """Return the text of the genesis file."""
        return json.dumps(self.model_dump(mode="json"), indent=2) + "\n"


class _Version(BaseModel):
    """Only the version fields of a genesis file. Used to check whether a file that fails to parse has an unsupported version."""

    rules_version: int = 1
    rules_draft: int = 0


class _Versioned(BaseModel):
    parameters: _Version


def _require_known_version(version: int, draft: int) -> None:
    if version in VERSIONS and draft == VERSIONS[version].draft:
        return
    version_name = f"draft {draft} of version {version}" if draft else f"version {version}"
    raise InvalidGenesis(
        "parameters.rules_version",
        f"this shardnet release does not support {version_name} of the protocol rules: use the release that created the network, "
        "or start a new network in another folder",
    )


def parse_genesis(text: str | bytes, model: type[Genesis] = Genesis) -> Genesis:
    """Parse and validate a genesis file, including its keys and proofs of possession.

    Raises:
        InvalidGenesis: names the invalid field and the problem.
    """
    if len(text) > GENESIS_FILE_BYTES_MAX:
        raise InvalidGenesis("", f"the genesis file is over {GENESIS_FILE_BYTES_MAX} bytes")
    try:
        text = text if isinstance(text, str) else decode_text(text)
    except ValueError as error:
        raise InvalidGenesis("", str(error)) from error
    try:
        genesis = model.model_validate_json(text)
    except ValidationError as error:
        with suppress(ValidationError):
            named = _Versioned.model_validate_json(text).parameters
            _require_known_version(named.rules_version, named.rules_draft)
        first = error.errors(include_url=False, include_input=False)[0]
        where = ".".join(str(part) for part in first["loc"])
        message = "is missing, but required" if first["type"] == "missing" else str(first["msg"]).removeprefix("Value error, ")
        raise InvalidGenesis(where, message) from error
    _require_known_version(genesis.parameters.rules_version, genesis.parameters.rules_draft)
    if genesis.parameters.committees is not Committees.EVERYONE and not genesis.parameters.rules.has_sampled_committees:
        raise InvalidGenesis("parameters.committees", "rules_version 1 does not support randomly sampled committees: use 'everyone'")
    for i, validator in enumerate(genesis.validators):
        if not bls.verify_possession(validator.public_key, validator.proof_of_possession):
            raise InvalidGenesis(f"validators.{i}.proof_of_possession", "does not prove possession of this validator's public_key")
    return genesis
