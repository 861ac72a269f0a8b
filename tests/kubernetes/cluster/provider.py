"""Stands in for a cloud: six machines in three zones, volumes that stay in their zone, and load balancers."""

import ipaddress
import shutil

from . import api
from .api import Object
from .machine import VOLUMES, in_family, ip

ZONE_LABEL = "topology.kubernetes.io/zone"
ZONES = {f"machine-{number}": f"zone-{zone}" for number, zone in enumerate("aabbcc", 1)}
ADDRESSES = {name: in_family(f"10.0.0.{number}") for number, name in enumerate(ZONES, 11)}
KUBELET_PORT = 10250
PROVISIONER = "ottla.test/directory"


def connect_machines() -> None:
    """Adds the addresses of the machines. kube-proxy serves NodePorts only on those that it finds at its start."""
    ip(*(f"address add {address} dev outside" for address in ADDRESSES.values()))


def start() -> None:
    for name in ZONES:
        add_machine(name)
    metadata = {"name": "standard", "annotations": {"storageclass.kubernetes.io/is-default-class": "true"}}
    storage = {"metadata": metadata, "provisioner": PROVISIONER, "volumeBindingMode": "WaitForFirstConsumer"}
    api.call("POST", "/apis/storage.k8s.io/v1/storageclasses", storage)
    api.watch("/api/v1/persistentvolumeclaims", provide_volume)
    api.watch("/api/v1/services", provide_load_balancer)


def add_machine(name: str) -> None:
    status = {
        "capacity": {"cpu": "16", "memory": "64Gi", "pods": "110"},
        "conditions": [{"type": "Ready", "status": "True"}],
        "addresses": [{"type": "InternalIP", "address": ADDRESSES[name]}],
        "daemonEndpoints": {"kubeletEndpoint": {"Port": KUBELET_PORT}},
    }
    labels = {"kubernetes.io/hostname": name, "kubernetes.io/os": "linux", ZONE_LABEL: ZONES[name]}
    api.call("POST", "/api/v1/nodes", {"metadata": {"name": name, "labels": labels}, "status": status})
    api.call("PATCH", f"/api/v1/nodes/{name}", {"spec": {"taints": None}})


def provide_volume(claim: Object, is_gone: bool) -> None:
    metadata = claim["metadata"]
    directory = VOLUMES / f"pvc-{metadata['uid']}"
    machine = metadata.get("annotations", {}).get("volume.kubernetes.io/selected-node")
    if is_gone:
        api.call("DELETE", f"/api/v1/persistentvolumes/{directory.name}")
        shutil.rmtree(directory, ignore_errors=True)
    elif machine and not directory.exists():
        # As on a new ext4, which only root may write.
        (directory / "lost+found").mkdir(0o700, parents=True)
        in_zone = {"key": ZONE_LABEL, "operator": "In", "values": [ZONES[machine]]}
        spec = {
            "capacity": claim["spec"]["resources"]["requests"],
            "accessModes": claim["spec"]["accessModes"],
            "storageClassName": claim["spec"]["storageClassName"],
            "claimRef": {key: metadata[key] for key in ("namespace", "name", "uid")},
            "local": {"path": str(directory)},
            "nodeAffinity": {"required": {"nodeSelectorTerms": [{"matchExpressions": [in_zone]}]}},
        }
        api.call("POST", "/api/v1/persistentvolumes", {"metadata": {"name": directory.name}, "spec": spec})


def provide_load_balancer(service: Object, is_gone: bool) -> None:
    """Gives the Service an address, which kube-proxy then serves."""
    if not is_gone and service["spec"]["type"] == "LoadBalancer" and not service["status"].get("loadBalancer"):
        # In the network after that of the Services.
        ingress = [{"ip": str(ipaddress.ip_address(service["spec"]["clusterIP"]) + 2**16)}]
        status = {"status": {"loadBalancer": {"ingress": ingress}}}
        api.call("PATCH", api.path_of("services", service) + "/status", status)
