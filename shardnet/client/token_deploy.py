"""Deploys a standard token at the same address on every shard, through the deterministic deployer.

The address commits to the token's code and arguments, so nobody can put a different contract there on any shard.
"""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace

from shard.contracts.artefacts import artefact
from shardnet.client.abis import Abis
from shardnet.client.abis.tokens import token_contract
from shardnet.client.api.network import get_shard_count
from shardnet.client.deployment import Deployment, deploy_everywhere, unfinished_salt
from shardnet.client.rpc import Client, ShardClient
from shardnet.client.sent.guard import end_preparation
from shardnet.client.tracker import Step


def deploy_token(client: Client, payer: str, kind: str, arguments: tuple[object, ...], timeout: float) -> Iterator[Step]:
    """Deploy a new token, or finish an interrupted deployment with the same `arguments`. Yield a step with the address for each shard.

    `kind` is a key of `TOKEN_NAMES`, and `payer` is a private key. Raise UserError on failure or timeout.
    """
    contract = token_contract(kind)
    creation = artefact(kind).creation(arguments)
    salt = unfinished_salt([ShardClient(client, shard) for shard in range(get_shard_count(client))], creation)
    deployment = Deployment(contract, creation.removeprefix(contract.creation_code), salt, 0)
    # Once the last shard has the token, the same command deploys another one.
    for step in deploy_everywhere(client, deployment, payer, Abis([contract]), timeout, before_last=end_preparation):
        yield replace(step, name="deployed", details={**step.details, "address": deployment.address.lower()})
