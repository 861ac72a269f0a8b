"""Starts the real programs of Kubernetes."""

import json
import os
import subprocess
from pathlib import Path

from . import api, certificates
from .api import PKI
from .machine import ADDRESS, LOGS, STATE, in_background, in_family, wait_until


def start() -> None:
    certificates.issue(PKI, [f"IP:{ADDRESS}"])
    (STATE / "tokens").write_text(f"{api.TOKEN},admin,admin,system:masters\n")
    client = f"--kubeconfig={write_kubeconfig()}"
    launch("etcd", f"--data-dir={STATE}/etcd")
    launch(
        "kube-apiserver",
        "--etcd-servers=http://127.0.0.1:2379",
        f"--advertise-address={ADDRESS}",
        f"--service-cluster-ip-range={in_family('10.96.0.0/16')}",
        f"--tls-cert-file={PKI}/tls.crt",
        f"--tls-private-key-file={PKI}/tls.key",
        f"--token-auth-file={STATE}/tokens",
        f"--service-account-key-file={PKI}/tls.key",
        f"--service-account-signing-key-file={PKI}/tls.key",
        f"--service-account-issuer={api.URL}",
        "--enable-priority-and-fairness=false",
        # The first gate is on by default from 1.35. The second spares the kubelet's stand-in SPDY.
        "--feature-gates=PodTopologyLabelsAdmission=true,TranslateStreamCloseWebsocketRequests=false",
    )
    wait_until("the API server is ready", is_ready)
    alone = [client, "--leader-elect=false", "--secure-port=0"]
    # The machines send no heartbeats.
    launch("kube-controller-manager", *alone, "--controllers=*,-node-lifecycle-controller")
    launch("kube-scheduler", *alone)
    launch(
        "kube-proxy",
        client,
        "--proxy-mode=nftables",
        "--hostname-override=machine-1",
        f"--nodeport-addresses={in_family('10.0.0.0/24')}",
        # Other values would change settings of the real machine.
        "--conntrack-max-per-core=0",
        "--oom-score-adj=0",
    )


def wait_for_controllers(namespace: str = "default") -> None:
    """Waits until the API server accepts pods in `namespace`."""
    account = f"/api/v1/namespaces/{namespace}/serviceaccounts/default"
    wait_until("the namespace has a service account", lambda: api.call("GET", account))


def write_kubeconfig() -> Path:
    config = {
        "clusters": [{"name": "test", "cluster": {"server": api.URL, "certificate-authority": f"{PKI}/ca.crt"}}],
        "users": [{"name": "test", "user": {"token": api.TOKEN}}],
        "contexts": [{"name": "test", "context": {"cluster": "test", "user": "test"}}],
        "current-context": "test",
    }
    path = Path(os.environ["KUBECONFIG"])
    path.touch(0o600)
    path.write_text(json.dumps({"apiVersion": "v1", "kind": "Config", **config}))
    return path


def launch(*command: str) -> None:
    def supervise() -> None:
        with (LOGS / f"{command[0]}.log").open("w") as log:
            subprocess.run(command, stdout=log, stderr=log, check=True, start_new_session=True)

    in_background(supervise)


def is_ready() -> bool:
    try:
        api.send("GET", "/readyz", None).close()
    except OSError:
        return False
    return True
