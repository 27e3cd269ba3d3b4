"""The life of a network on a real cluster, in order: start, loss of a pod, evictions, rolling restart, audit and deletion."""

from __future__ import annotations

import json
import shlex
import subprocess
from contextlib import closing
from typing import Any

import pytest

from primitives.dev_accounts import COIN
from shardnet.client.rpc import Client
from shardnet.cluster.status import fetch_status_at
from tests.docker.engine.saved import IMAGE
from tests.e2e.harness import wait_for
from tests.kubernetes.cluster import TIMEOUT, WAIT_SECONDS_MAX, KubernetesCluster
from tests.kubernetes.sandbox import ROOT

NODES = 4
KEEP = "2m"
RECEIVER = "0x" + "12" * 20
REFUSED = "would violate the pod's disruption budget"

pytestmark = pytest.mark.timeout(1800)


def from_manual(start: str) -> list[str]:
    """Return the words of the manual's command that starts like this."""
    (line,) = (line for line in (ROOT / "docs/guide/kubernetes.md").read_text().splitlines() if line.startswith(start))
    return shlex.split(line, comments=True)


def restrict(cluster: KubernetesCluster, namespace: str) -> None:
    labels = (f"pod-security.kubernetes.io/{mode}=restricted" for mode in ("enforce", "warn"))
    cluster.kubectl("label", "namespace", namespace, *labels)


def pods(cluster: KubernetesCluster) -> dict[str, Any]:
    return {pod["metadata"]["name"]: pod for pod in cluster.get("pods")["items"]}


def wait_until_healthy(cluster: KubernetesCluster, count: int, namespace: str = "default") -> None:
    """Wait until the disruption budget counts this many ready pods."""
    cluster.kubectl("wait", f"--for=jsonpath={{.status.currentHealthy}}={count}", "pdb/shardnet", "--namespace", namespace, TIMEOUT)


def evict(cluster: KubernetesCluster, pod: str, namespace: str = "default") -> subprocess.CompletedProcess[str]:
    """Request an eviction, as `kubectl drain` does."""
    eviction = {"apiVersion": "policy/v1", "kind": "Eviction", "metadata": {"name": pod}}
    path = f"/api/v1/namespaces/{namespace}/pods/{pod}/eviction"
    return cluster.attempt("kubectl", "create", "--raw", path, "--filename=-", document=eviction)


def url_of(cluster: KubernetesCluster, pod: str) -> str:
    return f"http://{cluster.get('pod', pod)['status']['podIP']}:8545"


def received(cluster: KubernetesCluster, url: str) -> int:
    with cluster.network.inside(), closing(Client(url, WAIT_SECONDS_MAX)) as client:
        return int(client.batch([("eth_getBalance", (RECEIVER, "latest"))], "/shard/1")[0], 16)


def send_across_shards(cluster: KubernetesCluster, url: str) -> None:
    """Send a coin from shard 0 to shard 1, and check the receiver's balance."""
    before = received(cluster, url)
    transfer = ("--from", "0", "--to", RECEIVER, "--value", "1", "--to-shard", "1")
    cluster.shardnet("send", "--rpc", url, *transfer, "--wait", "finalized", "--timeout", str(WAIT_SECONDS_MAX))
    assert received(cluster, url) == before + COIN


@pytest.fixture(scope="module", autouse=True)
def _network(cluster: KubernetesCluster) -> None:
    restrict(cluster, "default")
    _, *words, _ = from_manual("shardnet genesis")  # The last word is the image, which the test has in no registry.
    cluster.shardnet(*words, IMAGE, "--keep", KEEP)
    cluster.run(*from_manual("kubectl apply"))
    wait_until_healthy(cluster, NODES)


def test_the_pods_have_resources_reserved(cluster: KubernetesCluster) -> None:
    assert [pod["status"]["qosClass"] for pod in pods(cluster).values()] == ["Burstable"] * NODES


def test_history_retention_setting_reaches_the_pods(cluster: KubernetesCluster) -> None:
    health = cluster.kubectl("get", "--raw", "/api/v1/namespaces/default/pods/shardnet-2:9100/proxy/health")
    assert json.loads(health)["keep"] == KEEP


def test_cross_shard_transfer_succeeds_through_the_service(cluster: KubernetesCluster) -> None:
    url = f"http://{cluster.get('service/shardnet-rpc')['spec']['clusterIP']}:8545"
    with cluster.network.inside():
        wait_for("route to the Service", lambda: fetch_status_at(url, "--rpc"))
    send_across_shards(cluster, url)


def test_a_deleted_pod_returns_with_its_volume(cluster: KubernetesCluster) -> None:
    address = url_of(cluster, "shardnet-1")
    cluster.kubectl("exec", "shardnet-1", "--", "touch", "marker")
    cluster.kubectl("delete", "pod/shardnet-1", TIMEOUT)
    cluster.kubectl("wait", "--for=create", "pod/shardnet-1", TIMEOUT)
    cluster.kubectl("wait", "--for=condition=Ready", "pod/shardnet-1", TIMEOUT)
    cluster.kubectl("exec", "shardnet-1", "--", "rm", "marker")
    assert url_of(cluster, "shardnet-1") != address
    send_across_shards(cluster, url_of(cluster, "shardnet-1"))


def test_one_of_four_pods_may_be_evicted_and_the_rest_continue(cluster: KubernetesCluster) -> None:
    wait_until_healthy(cluster, NODES)
    # As during a drain, the evicted pod finds no machine.
    cluster.kubectl("cordon", "machine")
    first = evict(cluster, "shardnet-3")
    assert first.returncode == 0, first.stderr
    wait_for("pending pod", lambda: "Pending" in [pod["status"]["phase"] for pod in pods(cluster).values()])
    wait_until_healthy(cluster, NODES - 1)
    assert REFUSED in evict(cluster, "shardnet-2").stderr
    # This needs the votes of the pod that was deleted before.
    send_across_shards(cluster, url_of(cluster, "shardnet-0"))
    cluster.kubectl("uncordon", "machine")


def test_a_rolling_restart_replaces_every_pod_and_the_chains_continue(cluster: KubernetesCluster) -> None:
    before = {pod["metadata"]["uid"] for pod in pods(cluster).values()}
    cluster.kubectl("rollout", "restart", "statefulset/shardnet")
    cluster.kubectl("rollout", "status", "statefulset/shardnet", TIMEOUT)
    wait_until_healthy(cluster, NODES)
    after = pods(cluster).values()
    assert before.isdisjoint(pod["metadata"]["uid"] for pod in after)
    assert [pod["status"]["containerStatuses"][0]["restartCount"] for pod in after] == [0] * NODES
    send_across_shards(cluster, url_of(cluster, "shardnet-3"))


def test_audit_passes_through_a_forwarded_port(cluster: KubernetesCluster) -> None:
    with cluster.start(*from_manual("kubectl port-forward")) as forwarder:
        try:
            assert forwarder.stdout.readline().startswith("Forwarding from")
            assert cluster.shardnet("audit", "--rpc", "http://127.0.0.1:8545")["ok"]
        finally:
            forwarder.kill()


def test_documented_commands_delete_the_network_and_its_volumes(cluster: KubernetesCluster) -> None:
    cluster.run(*from_manual("kubectl delete -f"))
    assert len(cluster.get("pvc")["items"]) == NODES
    cluster.run(*from_manual("kubectl delete pvc"))
    wait_for("empty namespace", lambda: cluster.get("pods,pvc,secrets,pdb,statefulsets")["items"] == [])


def test_a_network_that_tolerates_no_failure_allows_no_eviction(cluster: KubernetesCluster) -> None:
    cluster.kubectl("create", "namespace", "single")
    restrict(cluster, "single")
    cluster.shardnet("genesis", "--kubernetes", "single", "--nodes", "1", "--shards", "1", "--image", IMAGE)
    cluster.kubectl("apply", "--server-side", "--filename=single", "--namespace=single")
    wait_until_healthy(cluster, 1, "single")
    assert REFUSED in evict(cluster, "shardnet-0", "single").stderr
