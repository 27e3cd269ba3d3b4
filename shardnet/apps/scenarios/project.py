"""Finds and deploys the contracts of the user's project, with the same lookup and checks as `shardnet deploy` and the pytest API."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from dataclasses import replace
from pathlib import Path
from threading import Lock

from eth_abi import encode
from eth_abi.exceptions import EncodingError

from shard.contracts.artefacts import abi_type
from shardnet.client import abis
from shardnet.client.abis.freshness import find_staleness
from shardnet.client.abis.lookup import NotDeployable, has_contract, read_artifact
from shardnet.client.deployment import Deployment, constructor_inputs, deploy_everywhere, link
from shardnet.client.rpc import Client

_TOKEN_FUNCTIONS = ("balanceOf", "decimals", "symbol", "transfer")


class Project:
    """The compiled contracts in a folder. Each is read once, so all runs of a command deploy the same code."""

    def __init__(self, folder: Path, warn: Callable[[str], None]) -> None:
        """`warn` is called with a sentence about a build that may be out of date."""
        self._folder = folder
        self._warn = warn
        self._deployments: dict[str, Deployment] = {}
        self._lock = Lock()

    def has(self, name: str) -> bool:
        """Return whether the project has a build or a source file of this name."""
        return name in self._deployments or has_contract(name, self._folder)

    def prepare(self, name: str, arguments: Sequence[object]) -> Deployment:
        """Return the linked deployment of a contract, with salt 0. Raise NotDeployable if it is unknown, or its build is out of date."""
        with self._lock:
            if name not in self._deployments:
                self._deployments[name] = self._read(name)
        deployment = self._deployments[name]
        contract = deployment.contract
        types = [abi_type(each) for each in constructor_inputs(contract, len(arguments), 0)]
        return replace(deployment, arguments=encode_constructor(contract.name, types, arguments))

    def _read(self, name: str) -> Deployment:
        compiled = read_artifact(name, self._folder)
        linked, libraries = link(compiled)
        findings = list(filter(None, map(find_staleness, (compiled, *(each.contract for each in libraries)))))
        for finding in findings:
            if finding.is_proven:
                raise NotDeployable(finding.sentence)
        if findings:
            self._warn(findings[0].sentence)
        return Deployment(linked, b"", 0, 0, libraries)

    def deploy(self, client: Client, deployment: Deployment, key: str, seconds_max: float) -> list[str]:
        """Deploy a contract and its libraries on the deployment's shard. Return the hashes of the mined transactions."""

        def hashes(wanted: Deployment) -> Iterator[str]:
            steps = deploy_everywhere(client, wanted, key, abis.Abis(), seconds_max)
            return (str(step.details["hash"]) for step in steps if "hash" in step.details)

        found: list[str] = []
        # Concurrent copies of a scenario share the libraries' addresses, so only one may deploy them.
        with self._lock:
            for library in deployment.libraries:
                found += hashes(replace(library, shard=deployment.shard))
        return [*found, *hashes(replace(deployment, libraries=()))]


def encode_constructor(name: str, types: Sequence[str], arguments: Sequence[object]) -> bytes:
    """Return the encoded arguments of a contract's constructor. Raise NotDeployable if they do not fit its `types`."""
    try:
        return encode(types, arguments)
    except EncodingError as error:
        given = ", ".join(map(repr, arguments))
        raise NotDeployable(f"the constructor of {name} cannot take ({given}): give it ({', '.join(types)})") from error


def is_token(contract: abis.Contract) -> bool:
    """Return whether a contract has the functions of an ERC-20 token."""
    return all(map(contract.artefact().has, _TOKEN_FUNCTIONS))
