"""A network's manifests are valid by Kubernetes' schemas, and give each pod the right files."""

import base64
import json
import re
from pathlib import Path
from typing import Any

import kubernetes_validate
import pytest
import yaml

from node.config import load_config
from node.hosting.genesis import load_genesis
from node.rpc.transport.hosts import HostGuard
from primitives import bls
from primitives.errors import InvalidConfig
from shardnet.cluster.generation import kubernetes
from shardnet.cluster.generation.kubernetes import write_manifests
from shardnet.cluster.layout import Options
from tests.shardnet.cli.test_commands import Captured, run

NODES, SHARDS = 3, 3
VERSIONS = ("1.27", "1.37")


def read(path: Path) -> list[dict[str, Any]]:
    return list(yaml.safe_load_all(path.read_text()))


@pytest.fixture(scope="module")
def folder(tmp_path_factory: pytest.TempPathFactory) -> Path:
    folder = tmp_path_factory.mktemp("manifests")
    write_manifests(folder, Options(nodes=NODES, shards=SHARDS), "registry.example/shardnet:1.0")
    return folder


@pytest.fixture(scope="module")
def objects(folder: Path) -> dict[str, dict[str, Any]]:
    """Return the manifest objects, keyed by kind and name."""
    return {f"{one['kind']} {one['metadata']['name']}": one for name in ("keys.yaml", "network.yaml") for one in read(folder / name)}


@pytest.mark.parametrize("version", VERSIONS)
def test_manifests_are_valid_by_the_kubernetes_schemas(objects: dict[str, dict[str, Any]], version: str) -> None:
    assert {name.split()[0] for name in objects} == {"Secret", "ConfigMap", "Service", "PodDisruptionBudget", "StatefulSet"}
    for one in objects.values():
        kubernetes_validate.validate(one, version, strict=True)


def test_pod_monitor_matches_the_pod_labels_and_metrics_port(folder: Path, objects: dict[str, dict[str, Any]]) -> None:
    # the schema belongs to the Prometheus operator
    (monitor,) = read(folder / "monitoring" / "podmonitor.yaml")
    template = objects["StatefulSet shardnet"]["spec"]["template"]
    assert monitor["spec"]["selector"]["matchLabels"] == template["metadata"]["labels"]
    assert monitor["spec"]["podMetricsEndpoints"][0]["port"] in [port["name"] for port in template["spec"]["containers"][0]["ports"]]


def test_each_pod_gets_its_own_keys_and_the_other_pods_as_peers(objects: dict[str, dict[str, Any]], tmp_path: Path) -> None:
    pod = objects["StatefulSet shardnet"]["spec"]["template"]["spec"]
    volumes = {
        "config": {name: text.encode() for name, text in objects["ConfigMap shardnet"]["data"].items()},
        "keys": {name: base64.b64decode(text) for name, text in objects["Secret shardnet"]["data"].items()},
    }
    for node in range(NODES):
        machine = tmp_path / str(node)
        for mount in pod["containers"][0]["volumeMounts"]:
            files, place = volumes.get(mount["name"], {}), machine / mount["mountPath"][1:]
            if "subPathExpr" in mount:
                files, place = {place.name: files[mount["subPathExpr"].replace("$(POD_NAME)", f"shardnet-{node}")]}, place.parent
            place.mkdir(parents=True, exist_ok=True)
            for name, content in files.items():
                (place / name).write_bytes(content)
        config = load_config(machine / pod["containers"][0]["args"][2][1:].replace("$(POD_NAME)", f"shardnet-{node}"), {})
        assert config.validator_keys is not None
        assert sorted(path.name for path in (machine / "run/shardnet").iterdir()) == [config.node_key.name, config.validator_keys.name]
        (own,) = json.loads((machine / str(config.validator_keys)[1:]).read_text())
        public_key = bls.SecretKey(bytes.fromhex(own["secret_key"][2:])).public_key
        assert load_genesis(config.genesis).validators[node].public_key == public_key
        assert [(peer.host, peer.port) for peer in config.peers] == [(f"shardnet-{i}.shardnet", 9000) for i in range(NODES) if i != node]
        assert (config.rpc_port, config.p2p_port, config.metrics_port, config.listen_host) == (8545, 9000, 9100, "0.0.0.0")


def test_pod_accepts_only_its_names_in_the_cluster(objects: dict[str, dict[str, Any]], tmp_path: Path) -> None:
    (container,) = objects["StatefulSet shardnet"]["spec"]["template"]["spec"]["containers"]
    fields = {"metadata.name": "shardnet-1", "metadata.namespace": "team"}
    variables: dict[str, str] = {}
    for each in container["env"]:  # Kubernetes expands only the variables that it has already read.
        value = each["value"] if "value" in each else fields[each["valueFrom"]["fieldRef"]["fieldPath"]]
        variables[each["name"]] = re.sub(r"\$\((\w+)\)", lambda found: variables[found[1]], value)
    path = tmp_path / "node.toml"
    path.write_text(objects["ConfigMap shardnet"]["data"]["shardnet-1.toml"])
    guard = HostGuard(load_config(path, variables).host_names())
    own = [b"localhost:8545", b"10.1.2.3:9100", b"shardnet-rpc:8545", b"shardnet-rpc.team.svc", b"shardnet-1.shardnet:8545"]
    own += [b"shardnet-rpc.team.svc.cluster.local:8545", b"shardnet-1.shardnet.team.svc.cluster.local"]
    assert [name for name in (*own, b"news.example:8545", b"shardnet-rpc.team") if guard.accepts(name)] == own


@pytest.mark.parametrize(
    ("nodes", "validators", "shards", "committees", "evictions"),
    [
        (1, 1, 2, "auto", 0),
        (1, 8, 2, "auto", 0),
        (2, 1, 2, "auto", 0),
        (3, 1, 2, "auto", 0),
        (3, 4, 2, "auto", 0),
        (4, 1, 2, "auto", 1),
        (4, 3, 8, "auto", 1),
        (8, 2, 2, "auto", 1),
        (10, 1, 1, "auto", 1),
        (3, 1, 2, "sampled", 0),
        (4, 1, 4, "sampled", 1),
        (4, 2, 2, "sampled", 0),
        (5, 2, 8, "sampled", 0),
        # Committees of 6 tolerate one failure, and those of 7 two.
        (6, 2, 2, "sampled", 0),
        (10, 2, 3, "sampled", 0),
        (7, 2, 2, "sampled", 1),
        (8, 2, 4, "sampled", 0),
        (8, 2, 4, "wide", 1),
    ],
)
def test_pod_eviction_is_allowed_only_if_every_chain_keeps_its_quorum(
    nodes: int, validators: int, shards: int, committees: str, evictions: int, tmp_path: Path
) -> None:
    write_manifests(tmp_path, Options(nodes=nodes, validators_per_node=validators, shards=shards, committees=committees), "shardnet")
    documents = (tmp_path / "network.yaml").read_text().split("\n---\n")
    (budget,) = (yaml.safe_load(text) for text in documents if "kind: PodDisruptionBudget" in text)
    assert budget["spec"]["maxUnavailable"] == evictions


def test_resource_requests_match_the_number_of_shards(objects: dict[str, dict[str, Any]]) -> None:
    (container,) = objects["StatefulSet shardnet"]["spec"]["template"]["spec"]["containers"]
    assert container["resources"] == {"requests": {"cpu": "175m", "memory": "320Mi"}}


@pytest.mark.parametrize("image", ["1e3", "on", "y", "0x10", "no:1", "123", "a#b", "a:{{b}}", "@sha256:0", "null", "- a", "1:20"])
def test_image_name_is_quoted_in_yaml_or_rejected(image: str, tmp_path: Path) -> None:
    if " " in image:
        with pytest.raises(InvalidConfig, match="is not the name of an image"):
            write_manifests(tmp_path / "none", Options(nodes=1), image)
        return
    write_manifests(tmp_path, Options(nodes=1), image)
    text = (tmp_path / "network.yaml").read_text()
    line = next(line for line in text.splitlines() if line.strip().startswith("image:"))
    assert read(tmp_path / "network.yaml")[-1]["spec"]["template"]["spec"]["containers"][0]["image"] == image
    assert f'"{image}"' in line or f"'{image}'" in line or image[0].isalpha()


def test_keys_manifest_is_private_and_never_overwritten(folder: Path) -> None:
    before = (folder / "keys.yaml").read_bytes()
    assert (folder / "keys.yaml").stat().st_mode & 0o777 == 0o600
    with pytest.raises(InvalidConfig, match="exists already"):
        write_manifests(folder, Options(nodes=1), "shardnet")
    assert (folder / "keys.yaml").read_bytes() == before


def test_a_genesis_file_that_is_too_large_is_refused(tmp_path: Path, monkeypatch: pytest.MonkeyPatch, capsys: Captured) -> None:
    monkeypatch.setattr(kubernetes, "OBJECT_BYTES_MAX", 4_000)
    assert run("genesis", "--kubernetes", tmp_path / "large", "--nodes", 1) == 2
    assert "exceed the 1 MiB" in capsys.readouterr().err
    assert not (tmp_path / "large").exists()


def test_kubernetes_genesis_command_prints_the_apply_command_and_rejects_conflicting_options(tmp_path: Path, capsys: Captured) -> None:
    assert run("genesis", "--kubernetes", tmp_path / "a b", "--nodes", 1, "--json") == 0
    assert json.loads(capsys.readouterr().out)["command"] == f"kubectl apply --server-side -f '{tmp_path}/a b'"
    for more in (("--out", tmp_path / "out"), ("--hosts", "a"), ("--listen-host", "0.0.0.0")):
        assert run("genesis", "--kubernetes", tmp_path / "none", *more) == 2
        assert "--kubernetes conflicts with --out" in capsys.readouterr().err
    assert run("genesis") == 2
    assert "give --out or --kubernetes" in capsys.readouterr().err
