#!/usr/bin/env bash
# start.sh PROGRAMS IMAGES: runs a Kubernetes cluster of one machine, from a copy of this folder. It exits when any of its daemons does.
# The kubelet has no authentication, so the script needs a sandbox (../sandbox.py) and an empty network namespace.
set -euo pipefail
[ $$ = 1 ] && [ "$(ip -brief link show up | wc -l)" = 1 ] || { echo "run make test-kubernetes instead of this script" >&2; exit 1; }
cd "$(dirname "$0")"
exec 3<"$2"

# The daemons write to fixed folders. Empty ones in memory cover them, so all state disappears with the sandbox.
mount -t tmpfs tmpfs /run
mkdir /run/programs /run/cluster
mount --bind "$1" /run/programs
mount --bind . /run/cluster
for folder in /var/lib /var/log; do mount -t tmpfs tmpfs $folder; done
mount --make-rshared /
cd /run/cluster
PATH=/run/programs/bin:$PATH
mkdir -p /var/lib/volumes/{0..4}
hostname machine

# There is no default route. The bridge serves the pods and the Services.
ip link add cni0 type bridge
ip address add 10.244.0.1/24 dev cni0
ip link set cni0 up
ip route add 10.96.0.0/24 dev cni0

start() { "$@" >"$1.log" 2>&1 3<&- & }
# Sleep for a second. Fail if one of the first three daemons has exited.
pause() { sleep 1; [ "$(jobs -pr | wc -l)" = 3 ]; }

start containerd --config containerd.toml
start etcd --data-dir /var/lib/etcd --listen-client-urls http://127.0.0.1:2379 --advertise-client-urls http://127.0.0.1:2379
start kube-apiserver --etcd-servers http://127.0.0.1:2379 --advertise-address 10.244.0.1 --service-cluster-ip-range 10.96.0.0/24 \
    --tls-cert-file tls.crt --tls-private-key-file tls.key --token-auth-file tokens.csv --authorization-mode RBAC \
    --service-account-issuer test --service-account-key-file tls.crt --service-account-signing-key-file tls.key \
    --kubelet-preferred-address-types InternalIP --disable-admission-plugins TaintNodesByCondition \
    --feature-gates SizeBasedListCostEstimate=false # it needs a newer etcd
until [ -S /run/containerd/containerd.sock ]; do pause; done
ctr --namespace k8s.io images import - <&3
until kubectl --kubeconfig kubeconfig.yaml get --raw /readyz >/dev/null 2>&1; do pause; done

# Without the node lifecycle controller, a late heartbeat on a busy machine does not evict pods.
controllers=statefulset,disruption,endpointslice,serviceaccount,garbagecollector,persistentvolume-binder,pvc-protection
start kube-controller-manager --kubeconfig kubeconfig.yaml --leader-elect=false --secure-port 0 --controllers $controllers
start kube-scheduler --kubeconfig kubeconfig.yaml --leader-elect=false --secure-port 0
start kubelet --kubeconfig kubeconfig.yaml --config kubelet.yaml --node-ip 10.244.0.1
# By default, kube-proxy resizes the connection table of the whole machine.
start kube-proxy --kubeconfig kubeconfig.yaml --cluster-cidr 10.244.0.0/24 --conntrack-max-per-core 0 --oom-score-adj 0
start coredns -conf Corefile
touch started
wait -n
