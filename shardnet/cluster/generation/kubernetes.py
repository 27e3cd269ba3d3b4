"""Writes the manifests that run a new network on Kubernetes, with one pod per node."""

from __future__ import annotations

import base64
import tempfile
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import replace
from pathlib import Path
from typing import Any

import tomlkit
import yaml

from consensus.beacon.seats import sizes, tolerated
from primitives.errors import InvalidConfig
from primitives.genesis import Genesis, GenesisAccount
from primitives.settings.config_text import parse_config
from primitives.support.texts import read_text
from shardnet.client.files import sole_writer
from shardnet.cluster.accounts.stored import Accounts, write_accounts
from shardnet.cluster.generation.files import write_network
from shardnet.cluster.layout import Layout, Options, replace_file

NAME = "shardnet"
OBJECT_BYTES_MAX = 1024 * 1024
"""Kubernetes' limit on the total size of the values in a ConfigMap or Secret."""
_LABELS = {"app.kubernetes.io/name": NAME}
_CONFIG = "/etc/shardnet"
"""Mount point of the configuration in the container."""
_KEYS = "/run/shardnet"
"""Mount point of the keys in the container."""
_DATA = "/opt/shardnet/data"
"""Mount point of the data in the container. The image creates this folder."""
_KEY_FILES = ("node.key", "validator-keys.json")
_USER = 10001
"""User id that the container image runs as."""
_NODE_MILLICORES = 100
"""A pod's CPU request for the node. A pod with two shards uses about 30m when idle, and 140m at ten transfers per second."""
_SHARD_MILLICORES = 25
"""A pod's additional CPU request for each shard."""
_NODE_MEBIBYTES = 128
"""A pod's memory request for the node. An idle new pod with two shards uses about 130 MiB."""
_SHARD_MEBIBYTES = 64
"""A pod's additional memory request for each shard."""


def accounts_file(out: Path) -> Path:
    """Return the path of a network's own accounts. It is in a subfolder, because `kubectl apply` reads every JSON file in `out`."""
    return Layout(out / "accounts").accounts


def write_manifests(
    out: Path, options: Options, image: str, accounts: Accounts | None = None, alloc: Sequence[GenesisAccount] = ()
) -> Genesis:
    """Generate a network, write its manifests into `out` and return its genesis. Raise `InvalidConfig` for an invalid option."""
    if not image or any(letter.isspace() for letter in image):
        raise InvalidConfig("--image", f"{image!r} is not the name of an image: write it as registry.example/shardnet:1.0")
    network = out / "network.yaml"
    keys = out / "keys.yaml"
    options = replace(options, listen_host="0.0.0.0")
    with tempfile.TemporaryDirectory() as folder:
        layout = Layout(Path(folder))
        hosts = [f"{_pod(node)}.{NAME}" for node in range(options.nodes)]
        genesis = write_network(layout.folder, options, hosts, accounts=accounts, alloc=alloc)
        key_files = (*_KEY_FILES, Layout.FAUCET_KEY) if layout.faucet_key(0).exists() else _KEY_FILES
        config = {"genesis.json": read_text(layout.genesis)}
        config |= {f"{_pod(node)}.toml": _settings(layout, options, node) for node in range(options.nodes)}
        secrets = {f"{_pod(node)}.{name}": (layout.node(node) / name).read_bytes() for node in range(options.nodes) for name in key_files}
    for values in (config, secrets):
        if sum(map(len, values.values())) > OBJECT_BYTES_MAX:
            problem = "the network's files exceed the 1 MiB limit of a ConfigMap or Secret"
            if alloc and values is config:
                raise InvalidConfig("--alloc", f"{problem}: list only the factories, and deploy the other contracts through them")
            raise InvalidConfig("--validators-per-node", f"{problem}: use fewer validators")
    encoded = {name: base64.b64encode(content).decode() for name, content in secrets.items()}
    shared = _object("v1", "ConfigMap", NAME, immutable=True, data=config)
    with sole_writer(out):
        for path in (network, keys, accounts_file(out)):
            if path.exists():
                raise InvalidConfig("--kubernetes", f"{path} exists already: remove it, or name another folder")
        if accounts is not None:
            accounts_file(out).parent.mkdir(exist_ok=True)
            write_accounts(accounts_file(out), accounts)
        replace_file(keys, _dump([_object("v1", "Secret", NAME, immutable=True, data=encoded)]), mode=0o600)
        replace_file(network, _dump([shared, *_services(options), _budget(options), _pods(options, image, key_files)]))
    # In a separate folder, because clusters without the Prometheus operator reject it.
    (out / "monitoring").mkdir(exist_ok=True)
    replace_file(out / "monitoring" / "podmonitor.yaml", _dump([_monitor()]))
    return genesis


def _pod(node: int) -> str:
    return f"{NAME}-{node}"


def _settings(layout: Layout, options: Options, node: int) -> str:
    """Return a node's configuration as TOML. All nodes use the same ports, because each pod has its own address."""
    settings = parse_config(read_text(layout.config(node)))
    del settings["allowed_hosts"]  # The container's variable has the names, because some depend on the namespace.
    key_file, validators_file = _KEY_FILES
    if "faucet_key" in settings:
        settings["faucet_key"] = f"{_KEYS}/{Layout.FAUCET_KEY}"
    return tomlkit.dumps(
        settings
        | {
            "genesis": "genesis.json",
            "data_dir": _DATA,
            "node_key": f"{_KEYS}/{key_file}",
            "validator_keys": f"{_KEYS}/{validators_file}",
            "rpc_port": options.rpc_port,
            "p2p_port": options.p2p_port,
            "metrics_port": options.metrics_port,
            "peers": [peer | {"port": options.p2p_port} for peer in settings["peers"]],
        }
    )


def _object(version: str, kind: str, name: str, **fields: Any) -> dict[str, Any]:
    return {"apiVersion": version, "kind": kind, "metadata": {"name": name, "labels": _LABELS}, **fields}


def _ports(options: Options) -> dict[str, int]:
    shards = {f"shard-{shard}": options.rpc_port + shard for shard in range(options.shards)}
    return {**shards, "p2p": options.p2p_port, "metrics": options.metrics_port}


def _services(options: Options) -> Iterable[dict[str, Any]]:
    """Yield two Kubernetes Services: a headless one for peer discovery, which includes unready pods, and one for JSON-RPC clients."""
    ports = [{"name": name, "port": port, "targetPort": name} for name, port in _ports(options).items()]
    yield _object("v1", "Service", NAME, spec={"clusterIP": "None", "publishNotReadyAddresses": True, "selector": _LABELS, "ports": ports})
    # Session affinity keeps a client on one node, so that it reads its own writes.
    yield _object(
        "v1",
        "Service",
        f"{NAME}-rpc",
        spec={"sessionAffinity": "ClientIP", "selector": _LABELS, "ports": [port for port in ports if port["name"] != "p2p"]},
    )


def _budget(options: Options) -> dict[str, Any]:
    """Return the PodDisruptionBudget. It allows one eviction if every chain survives the loss of any one node, and otherwise none.

    It never allows more than one, because stakes can change after genesis, and with them the number of failures that a chain tolerates.
    """
    smallest = min(sizes(options.validators, options.shards, is_wide=options.is_wide)) if options.is_sampled else options.validators
    evictions = 1 if options.validators_per_node <= tolerated(smallest) else 0
    return _object("policy/v1", "PodDisruptionBudget", NAME, spec={"maxUnavailable": evictions, "selector": {"matchLabels": _LABELS}})


def _pods(options: Options, image: str, key_files: Iterable[str]) -> dict[str, Any]:
    claim = {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "10Gi"}}}
    return _object(
        "apps/v1",
        "StatefulSet",
        NAME,
        spec={
            "serviceName": NAME,
            "replicas": options.nodes,
            # No node becomes ready until more than two thirds of them run.
            "podManagementPolicy": "Parallel",
            "selector": {"matchLabels": _LABELS},
            "template": {
                "metadata": {"labels": _LABELS},
                "spec": {
                    "automountServiceAccountToken": False,
                    # Otherwise Kubernetes sets variables such as SHARDNET_RPC_PORT, which the node would read as settings.
                    "enableServiceLinks": False,
                    "terminationGracePeriodSeconds": 15,
                    "securityContext": {
                        "runAsNonRoot": True,
                        "runAsUser": _USER,
                        "runAsGroup": _USER,
                        "fsGroup": _USER,
                        "seccompProfile": {"type": "RuntimeDefault"},
                    },
                    "topologySpreadConstraints": [
                        {
                            "maxSkew": 1,
                            "topologyKey": "kubernetes.io/hostname",
                            "whenUnsatisfiable": "ScheduleAnyway",
                            "labelSelector": {"matchLabels": _LABELS},
                        }
                    ],
                    "containers": [_container(options, image, key_files)],
                    "volumes": [
                        {"name": "config", "configMap": {"name": NAME}},
                        {"name": "keys", "secret": {"secretName": NAME, "defaultMode": 0o440}},
                    ],
                },
            },
            "volumeClaimTemplates": [{"metadata": {"name": "data"}, "spec": claim}],
        },
    )


def _container(options: Options, image: str, key_files: Iterable[str]) -> dict[str, Any]:
    own_keys = [{"name": "keys", "mountPath": f"{_KEYS}/{name}", "subPathExpr": f"$(POD_NAME).{name}"} for name in key_files]
    return {
        "name": "node",
        "image": image,
        "imagePullPolicy": "IfNotPresent",
        "args": ["node", "--config", f"{_CONFIG}/$(POD_NAME).toml"],
        "env": [
            {"name": "POD_NAME", "valueFrom": {"fieldRef": {"fieldPath": "metadata.name"}}},
            {"name": "POD_NAMESPACE", "valueFrom": {"fieldRef": {"fieldPath": "metadata.namespace"}}},
            {"name": "SHARDNET_ALLOWED_HOSTS", "value": ",".join(_host_names())},
        ],
        "ports": [{"name": name, "containerPort": port} for name, port in _ports(options).items()],
        "resources": {"requests": _requests(options)},
        # Not /health: a restart fixes none of its problems, and would take more nodes away from stalled chains.
        "startupProbe": _probe("/metrics", 2, 150),
        "livenessProbe": _probe("/metrics", 30, 5),
        "readinessProbe": _probe("/ready", 5, 3),
        "securityContext": {"allowPrivilegeEscalation": False, "capabilities": {"drop": ["ALL"]}},
        "volumeMounts": [{"name": "config", "mountPath": _CONFIG}, *own_keys, {"name": "data", "mountPath": _DATA}],
    }


def _host_names() -> list[str]:
    """Return the names under which clients in the cluster reach a pod, with variables that Kubernetes expands.

    The form SERVICE.NAMESPACE is left out. With a namespace such as `team`, anybody could register that name for DNS rebinding.
    """
    suffixes = ("", ".$(POD_NAMESPACE).svc", ".$(POD_NAMESPACE).svc.cluster.local")
    return [name + suffix for name in (f"{NAME}-rpc", NAME, f"$(POD_NAME).{NAME}") for suffix in suffixes]


def _requests(options: Options) -> dict[str, str]:
    """Return a node's Kubernetes CPU and memory requests. There are no limits, because a throttled node would miss votes."""
    return {
        "cpu": f"{_NODE_MILLICORES + options.shards * _SHARD_MILLICORES}m",
        "memory": f"{_NODE_MEBIBYTES + options.shards * _SHARD_MEBIBYTES}Mi",
    }


def _probe(path: str, seconds: int, failures: int) -> dict[str, Any]:
    return {"httpGet": {"path": path, "port": "metrics"}, "periodSeconds": seconds, "timeoutSeconds": 5, "failureThreshold": failures}


def _monitor() -> dict[str, Any]:
    spec = {"selector": {"matchLabels": _LABELS}, "podMetricsEndpoints": [{"port": "metrics"}]}
    return _object("monitoring.coreos.com/v1", "PodMonitor", NAME, spec=spec)


class _Dumper(yaml.SafeDumper):
    """YAML dumper that quotes ambiguous strings such as 1e3, which some YAML versions read as numbers."""

    def ignore_aliases(self, data: Any) -> bool:
        """Disable YAML anchors and aliases, so that repeated values are written in full."""
        return True


def _represent_text(dumper: _Dumper, text: str) -> yaml.ScalarNode:
    is_plain = len(text) > 1 and (text[0].isalpha() or text[0] == "/")
    style = "|" if "\n" in text else None if is_plain else '"'
    return dumper.represent_scalar("tag:yaml.org,2002:str", text, style=style)


_Dumper.add_representer(str, _represent_text)


def _dump(objects: Iterable[Mapping[str, Any]]) -> str:
    return yaml.dump_all(objects, Dumper=_Dumper, sort_keys=False, allow_unicode=True, width=1_000_000)
