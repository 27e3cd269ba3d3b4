"""Contracts that Ethereum tools expect on every chain. New networks include them in genesis."""

from __future__ import annotations

from primitives.genesis import GenesisAccount

DETERMINISTIC_DEPLOYER = GenesisAccount(
    address=bytes.fromhex("4e59b44847b379578588920ca78fbf26c0b4956c"),
    nonce=1,
    code=bytes.fromhex("7f" + "ff" * 31 + "e0" + "3601600081602082378035828234f58015156039578182fd5b8082525050506014600cf3"),
)
"""The standard CREATE2 factory, which `forge script` uses to deploy to the same address on every chain.

It is predeployed because its usual deployment transaction has no chain id, which shards reject
(github.com/Arachnid/deterministic-deployment-proxy).
"""
PREDEPLOYED = (DETERMINISTIC_DEPLOYER,)
