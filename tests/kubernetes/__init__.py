"""The manifests on a real Kubernetes cluster: `make test-kubernetes`."""
