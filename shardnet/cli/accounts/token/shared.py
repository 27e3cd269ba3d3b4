"""Helpers of several `shardnet token` commands."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace
from functools import cache
from typing import TYPE_CHECKING

from primitives.errors import UserError
from shardnet.cli.abi_loading import read_abis, with_verified
from shardnet.client.rpc import Client
from shardnet.client.tracker import Step, TransactionRequest, TransactionTracker

if TYPE_CHECKING:
    from shardnet.client.token_contract import Token

_REVERT_ADVICE = "the token's own code refused, so remove that cause, such as a pause, and try again"


def token_steps(client: Client, request: TransactionRequest, timeout: float, advice: str = _REVERT_ADVICE) -> Iterator[Step]:
    """Send a token's transaction and yield its steps. Errors are decoded with the project's ABIs and the verified ones."""
    abis = cache(lambda: with_verified(read_abis(()), client))
    return TransactionTracker(client, replace(request, revert_advice=advice), timeout, abis).steps()


def incomplete_notice(client: Client, contract: str, shard: int) -> str:
    """Return the notice that older failed transfers were not searched for, with the command that settles one."""
    from shardnet.client.traces.token_advice import settle_command

    command = settle_command(client.place, contract, shard, "MESSAGE_ID")
    return f"only the latest transfers were searched for failed callbacks: settle an older one with {command}"


def nft_contract(client: Client, contract: str) -> Token:
    """Return the NFT contract at this address. Raise `UserError` if it is not one."""
    from shardnet.client.token_contract import Token

    nfts = Token(client, contract, "nft")
    if not nfts.is_nft():
        raise UserError(f"{contract} is not an NFT contract: send ordinary tokens with --amount, or deploy NFTs with `token deploy --nft`")
    return nfts
