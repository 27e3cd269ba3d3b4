"""A real Kubernetes cluster of one machine, in a sandbox with its own network. It has no route to the outside and pulls no image."""

from __future__ import annotations

import json
import os
import secrets
import shutil
import subprocess
import sys
from collections.abc import Iterator
from contextlib import ExitStack, closing, contextmanager
from pathlib import Path
from typing import Any

from tests.docker.engine.images import run
from tests.e2e.harness import wait_for
from tests.kubernetes.sandbox import ROOT, control_groups, sandboxed
from tests.network.namespaces import Namespace

PROGRAMS = ROOT / ".venv-kubernetes"
"""Installed by `tools/setup.sh kubernetes`."""
WAIT_SECONDS_MAX = 400
TIMEOUT = f"--timeout={WAIT_SECONDS_MAX}s"
VOLUMES = 5
LOG_LINES_SHOWN = 15
MACHINE_SETTINGS = ("vm/overcommit_memory", "kernel/panic", "kernel/panic_on_oops", "net/netfilter/nf_conntrack_max")
"""Kubernetes changes these for the whole machine, unless it is kept from doing so."""


class KubernetesCluster:
    """Runs a user's commands in the cluster's network."""

    def __init__(self, folder: Path, network: Namespace) -> None:
        self.folder, self.network = folder, network
        self._environment = {"PATH": f"{PROGRAMS}/bin", "KUBECONFIG": f"{folder}/kubeconfig.yaml", "HOME": str(folder)}

    def start(self, *command: str) -> subprocess.Popen[str]:
        with self.network.inside():
            pipes = dict.fromkeys(("stdin", "stdout", "stderr"), subprocess.PIPE)
            return subprocess.Popen(command, cwd=self.folder, env=self._environment, text=True, **pipes)

    def attempt(self, *command: str, document: object = None) -> subprocess.CompletedProcess[str]:
        """Run a command that may fail, with `document` as JSON on its standard input."""
        with self.start(*command) as process:
            try:
                output = process.communicate(json.dumps(document))
            finally:
                process.kill()
        return subprocess.CompletedProcess(command, process.returncode, *output)

    def run(self, *command: str, document: object = None) -> str:
        """Run a command and return its output. Fail also for a warning of the API server, such as one of Pod Security."""
        done = self.attempt(*command, document=document)
        assert done.returncode == 0, f"{' '.join(command)}: {done.stdout}{done.stderr}"
        assert "Warning:" not in done.stderr, done.stderr
        return done.stdout

    def kubectl(self, *words: str, document: object = None) -> str:
        return self.run("kubectl", *words, document=document)

    def get(self, *words: str) -> Any:
        return json.loads(self.kubectl("get", *words, "--output=json"))

    def shardnet(self, *words: str) -> Any:
        """Run a command of the product, and return the last line of its JSON output."""
        return json.loads(self.run(sys.executable, "-m", "shardnet", *words, "--json").splitlines()[-1])

    def report(self) -> str:
        """Return the state of the pods and the end of every log."""
        queries = (
            "get pods,persistentvolumeclaims,poddisruptionbudgets --all-namespaces --output=wide",
            "get events --all-namespaces --field-selector type=Warning",
            f"logs --selector app.kubernetes.io/name=shardnet --prefix --tail {LOG_LINES_SHOWN}",
        )
        parts = [self.attempt("kubectl", *query.split(), "--request-timeout=20s").stdout for query in queries]
        for log in sorted(self.folder.glob("*.log")):
            parts += [f"--- {log}", *log.read_text(errors="replace").splitlines()[-LOG_LINES_SHOWN:]]
        return "\n".join(parts)


@contextmanager
def running_cluster(folder: Path, images: Path) -> Iterator[KubernetesCluster]:
    """Start a cluster with its configuration and logs in `folder`. Afterwards, check that it left the machine as it was."""
    shutil.copytree(Path(__file__).parent / "machine", folder, dirs_exist_ok=True)
    _write_credentials(folder)
    settings = _machine_settings()
    command = ("env", "--ignore-environment", f"PATH={os.environ['PATH']}", f"{folder}/start.sh", str(PROGRAMS), str(images))
    with closing(Namespace()) as network, ExitStack() as stack:
        with network.inside():
            keeper = stack.enter_context(sandboxed(*command, log=folder / "start.log"))
        cluster = KubernetesCluster(folder, network)
        try:
            wait_for("API server", lambda: keeper.poll() is not None or (folder / "started").exists(), WAIT_SECONDS_MAX)
            assert keeper.poll() is None, "the cluster did not start"
            cluster.kubectl("create", "--filename=-", document={"apiVersion": "v1", "kind": "List", "items": _volumes()})
            cluster.kubectl("wait", "--for=create", "node/machine", "serviceaccount/default", TIMEOUT)
            cluster.kubectl("wait", "--for=condition=Ready", "node/machine", TIMEOUT)
        except AssertionError:
            print(cluster.report())
            raise
        yield cluster
    assert [group for group in control_groups(keeper.pid) if group.exists()] == []
    assert _machine_settings() == settings


def _machine_settings() -> dict[str, str]:
    return {name: path.read_text() for name in MACHINE_SETTINGS if (path := Path("/proc/sys", name)).exists()}


def _write_credentials(folder: Path) -> None:
    """Write the API server's certificate, and one administrator's token that all clients share."""
    run(
        "openssl",
        "req",
        "-x509",
        "-newkey",
        "ec",
        "-pkeyopt",
        "ec_paramgen_curve:P-256",
        "-nodes",
        "-days",
        "1",
        "-subj",
        "/CN=test",
        "-addext",
        "subjectAltName=IP:127.0.0.1",
        "-keyout",
        f"{folder}/tls.key",
        "-out",
        f"{folder}/tls.crt",
    )
    token = secrets.token_hex(16)
    (folder / "token").write_text(token)
    (folder / "tokens.csv").write_text(f"{token},admin,admin,system:masters\n")


def _volumes() -> list[dict[str, Any]]:
    """Return the volumes for the pods to claim. They are `local`, because Kubernetes does not apply `fsGroup` to `hostPath`."""
    anywhere = {"nodeSelectorTerms": [{"matchExpressions": [{"key": "kubernetes.io/hostname", "operator": "Exists"}]}]}
    spec = {"capacity": {"storage": "10Gi"}, "accessModes": ["ReadWriteOnce"], "nodeAffinity": {"required": anywhere}}
    return [
        {
            "apiVersion": "v1",
            "kind": "PersistentVolume",
            "metadata": {"name": f"volume-{number}"},
            "spec": spec | {"local": {"path": f"/var/lib/volumes/{number}"}},
        }
        for number in range(VOLUMES)
    ]
