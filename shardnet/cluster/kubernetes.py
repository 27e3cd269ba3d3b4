"""Manifests that run a new network on a Kubernetes cluster: a pod for each node."""

from __future__ import annotations

import base64
import tempfile
import tomllib
from collections.abc import Iterable, Mapping
from dataclasses import replace
from pathlib import Path
from typing import Any

import tomli_w
import yaml

from primitives.errors import InvalidConfig
from primitives.genesis import Genesis
from shardnet.cluster.files import write_network
from shardnet.cluster.layout import Layout, Options, replace_file

NAME = "shardnet"
OBJECT_BYTES_MAX = 1024 * 1024
"""Of all values in a ConfigMap or Secret."""
_LABELS = {"app.kubernetes.io/name": NAME}
_CONFIG, _KEYS, _DATA = "/etc/shardnet", "/run/shardnet", "/opt/shardnet/data"
"""Folders in a container; the last is the one that the image prepares."""
_KEY_FILES = ("node.key", "validator-keys.json")
_USER = 10001
"""Of the image."""


def write_manifests(out: Path, options: Options, image: str) -> Genesis:
    """Makes a new network, and writes its manifests into a folder that holds none.

    Raises:
        InvalidConfig: names the option that is wrong.
    """
    if not image or any(letter.isspace() for letter in image):
        raise InvalidConfig("--image", f"{image!r} is not the name of an image: write it as registry.example/shardnet:1.0")
    network, keys = out / "network.yaml", out / "keys.yaml"
    for path in (network, keys):
        if path.exists():
            raise InvalidConfig("--kubernetes", f"{path} exists already: remove it, or name another folder")
    options = replace(options, listen_host="0.0.0.0")
    with tempfile.TemporaryDirectory() as folder:
        layout = Layout(Path(folder))
        genesis = write_network(layout.folder, options, [f"{_pod(node)}.{NAME}" for node in range(options.nodes)])
        config = {"genesis.json": layout.genesis.read_text()}
        config |= {f"{_pod(node)}.toml": _settings(layout, options, node) for node in range(options.nodes)}
        secrets = {f"{_pod(node)}.{name}": (layout.node(node) / name).read_bytes() for node in range(options.nodes) for name in _KEY_FILES}
    for values in (config, secrets):
        if sum(map(len, values.values())) > OBJECT_BYTES_MAX:
            raise InvalidConfig("--validators-per-node", "the files of this network exceed the 1 MiB of a ConfigMap or Secret: use fewer")
    out.mkdir(parents=True, exist_ok=True)
    encoded = {name: base64.b64encode(content).decode() for name, content in secrets.items()}
    replace_file(keys, _dump([_object("v1", "Secret", NAME, immutable=True, data=encoded)]), mode=0o600)
    shared = _object("v1", "ConfigMap", NAME, immutable=True, data=config)
    budget = _object("policy/v1", "PodDisruptionBudget", NAME, spec={"maxUnavailable": 1, "selector": {"matchLabels": _LABELS}})
    replace_file(network, _dump([shared, *_services(options), budget, _pods(options, image)]))
    # apart, because clusters without the Prometheus operator refuse it
    (out / "monitoring").mkdir(exist_ok=True)
    replace_file(out / "monitoring" / "podmonitor.yaml", _dump([_monitor()]))
    return genesis


def _pod(node: int) -> str:
    return f"{NAME}-{node}"


def _settings(layout: Layout, options: Options, node: int) -> str:
    """A node's configuration. All have the same ports, because each pod has an address of its own."""
    settings = tomllib.loads(layout.config(node).read_text())
    key_file, validators_file = _KEY_FILES
    return tomli_w.dumps(settings | {
        "genesis": "genesis.json", "data_dir": _DATA, "node_key": f"{_KEYS}/{key_file}", "validator_keys": f"{_KEYS}/{validators_file}",
        "rpc_port": options.rpc_port, "p2p_port": options.p2p_port, "metrics_port": options.metrics_port,
        "peers": [peer | {"port": options.p2p_port} for peer in settings["peers"]],
        # clients use names that the cluster's namespaces and ingresses give
        "allowed_hosts": ["*"],
    })  # fmt: skip


def _object(version: str, kind: str, name: str, **fields: Any) -> dict[str, Any]:
    return {"apiVersion": version, "kind": kind, "metadata": {"name": name, "labels": _LABELS}, **fields}


def _ports(options: Options) -> dict[str, int]:
    shards = {f"shard-{shard}": options.rpc_port + shard for shard in range(options.shards)}
    return {**shards, "p2p": options.p2p_port, "metrics": options.metrics_port}


def _services(options: Options) -> Iterable[dict[str, Any]]:
    """The names by which the pods find one another, also before they are ready; and one address for clients."""
    ports = [{"name": name, "port": port, "targetPort": name} for name, port in _ports(options).items()]
    yield _object("v1", "Service", NAME, spec={
        "clusterIP": "None", "publishNotReadyAddresses": True, "selector": _LABELS, "ports": ports,
    })  # fmt: skip
    # a client that stays with one node reads what it has written
    yield _object("v1", "Service", f"{NAME}-rpc", spec={
        "sessionAffinity": "ClientIP", "selector": _LABELS, "ports": [port for port in ports if port["name"] != "p2p"],
    })  # fmt: skip


def _pods(options: Options, image: str) -> dict[str, Any]:
    claim = {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "10Gi"}}}
    return _object("apps/v1", "StatefulSet", NAME, spec={
        "serviceName": NAME,
        "replicas": options.nodes,
        # no node is ready before more than two thirds of them run
        "podManagementPolicy": "Parallel",
        "selector": {"matchLabels": _LABELS},
        "template": {"metadata": {"labels": _LABELS}, "spec": {
            "automountServiceAccountToken": False,
            # the cluster would set variables such as SHARDNET_RPC_PORT, which the node takes for its own
            "enableServiceLinks": False,
            "terminationGracePeriodSeconds": 15,
            "securityContext": {
                "runAsNonRoot": True, "runAsUser": _USER, "runAsGroup": _USER, "fsGroup": _USER,
                "seccompProfile": {"type": "RuntimeDefault"},
            },
            "topologySpreadConstraints": [{
                "maxSkew": 1, "topologyKey": "kubernetes.io/hostname", "whenUnsatisfiable": "ScheduleAnyway",
                "labelSelector": {"matchLabels": _LABELS},
            }],
            "containers": [_container(options, image)],
            "volumes": [
                {"name": "config", "configMap": {"name": NAME}},
                {"name": "keys", "secret": {"secretName": NAME, "defaultMode": 0o440}},
            ],
        }},
        "volumeClaimTemplates": [{"metadata": {"name": "data"}, "spec": claim}],
    })  # fmt: skip


def _container(options: Options, image: str) -> dict[str, Any]:
    own_keys = [{"name": "keys", "mountPath": f"{_KEYS}/{name}", "subPathExpr": f"$(POD_NAME).{name}"} for name in _KEY_FILES]
    return {
        "name": "node",
        "image": image,
        "imagePullPolicy": "IfNotPresent",
        "args": ["node", "--config", f"{_CONFIG}/$(POD_NAME).toml"],
        "env": [{"name": "POD_NAME", "valueFrom": {"fieldRef": {"fieldPath": "metadata.name"}}}],
        "ports": [{"name": name, "containerPort": port} for name, port in _ports(options).items()],
        "startupProbe": _probe("/health", 2, 150),
        "readinessProbe": _probe("/ready", 5, 3),
        # not /health: a start cures none of its problems, and would take more nodes away from chains that wait for them
        "livenessProbe": _probe("/metrics", 30, 5),
        "securityContext": {"allowPrivilegeEscalation": False, "capabilities": {"drop": ["ALL"]}},
        "volumeMounts": [
            {"name": "config", "mountPath": _CONFIG}, *own_keys, {"name": "data", "mountPath": _DATA},
        ],
    }  # fmt: skip


def _probe(path: str, seconds: int, failures: int) -> dict[str, Any]:
    return {"httpGet": {"path": path, "port": "metrics"}, "periodSeconds": seconds, "timeoutSeconds": 5, "failureThreshold": failures}


def _monitor() -> dict[str, Any]:
    spec = {"selector": {"matchLabels": _LABELS}, "podMetricsEndpoints": [{"port": "metrics"}]}
    return _object("monitoring.coreos.com/v1", "PodMonitor", NAME, spec=spec)


class _Dumper(yaml.SafeDumper):
    """Writes text so that every reader of YAML takes it for text, whichever version it follows: 1e3 is a number for some."""

    def ignore_aliases(self, data: Any) -> bool:
        """Nothing is written as a reference."""
        return True


def _represent_text(dumper: _Dumper, text: str) -> yaml.ScalarNode:
    is_plain = len(text) > 1 and (text[0].isalpha() or text[0] == "/")
    style = "|" if "\n" in text else None if is_plain else '"'
    return dumper.represent_scalar("tag:yaml.org,2002:str", text, style=style)


_Dumper.add_representer(str, _represent_text)


def _dump(objects: Iterable[Mapping[str, Any]]) -> str:
    return yaml.dump_all(objects, Dumper=_Dumper, sort_keys=False, allow_unicode=True, width=1_000_000)
