"""Kubernetes without a container engine.

etcd, the API server, the controller manager, the scheduler and kube-proxy are the real programs. This package stands in
for the kubelet, cluster DNS, and a cloud's machines, volumes and load balancers. It enforces no resource limits,
seccomp profiles or network policies, and has no ingress controller and no `kubectl port-forward`.
"""
