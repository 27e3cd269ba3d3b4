"""The tokens that `shardnet token deploy` creates, in every version that may be deployed. Every tool knows them without a project."""

from __future__ import annotations

import json
from functools import cache
from pathlib import Path

import shard
from shardnet.client.abis.contracts import Contract

TOKEN_NAMES = {"token": "ShardToken", "nft": "ShardNft", "token_v1": "ShardTokenV1", "nft_v1": "ShardNftV1", "kit/nft": "ShardRoyaltyNft"}
"""The name that tools show for each artefact of shard/contracts."""
_ERC20_IMMUTABLES_BYTES = 224
"""Size of the settings, such as name and supply, that follow the runtime code of a deployed ERC-20 token."""


@cache
def token_contract(artefact: str) -> Contract:
    """Return a token by its artefact's name, a key of `TOKEN_NAMES`."""
    compiled = json.loads((Path(shard.__file__).parent / "contracts" / f"{artefact}.json").read_text(encoding="utf-8"))
    return Contract(TOKEN_NAMES[artefact], tuple(compiled["abi"]), compiled["bytecode"][2:])


@cache
def token_contracts() -> tuple[Contract, ...]:
    """Return all versions of all tokens."""
    return tuple(map(token_contract, TOKEN_NAMES))


def is_standard_erc20(code: bytes) -> bool:
    """Return whether deployed code is exactly that of the standard ERC-20 token, in any version and with any settings."""
    return any(code[:-_ERC20_IMMUTABLES_BYTES] == token_contract(each).runtime_code for each in ("token", "token_v1"))
