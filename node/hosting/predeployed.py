"""Contracts that Ethereum tools expect on every chain. New networks include them in genesis."""

from __future__ import annotations

from primitives.genesis import GenesisAccount
from shard.contracts import DEPLOYER_ADDRESS, DEPLOYER_CODE

DETERMINISTIC_DEPLOYER = GenesisAccount(address=DEPLOYER_ADDRESS, nonce=1, code=DEPLOYER_CODE)
"""The standard CREATE2 factory, which `forge script` uses to deploy to the same address on every chain.

It is predeployed because its usual deployment transaction has no chain id, which shards reject
(github.com/Arachnid/deterministic-deployment-proxy).
"""
PREDEPLOYED = (DETERMINISTIC_DEPLOYER,)
