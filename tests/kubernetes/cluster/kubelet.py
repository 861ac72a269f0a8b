"""Stands in for the kubelets of all machines. A pod has init containers and one further container."""

import contextlib
import ipaddress
import itertools
import threading
import time
from pathlib import Path

from . import api, pod_inputs, provider
from .api import Object
from .container import Container
from .machine import ADDRESS, IS_IPV6, STATE, in_background, in_family, ip
from .pod_inputs import InputError

# The time between two updates of mounted Secrets and ConfigMaps. A real kubelet takes about a minute.
REFRESH_SECONDS = 10


class Pod:
    def __init__(self, pod: Object, number: int) -> None:
        self.pod, self.uid, self.link = pod, pod["metadata"]["uid"], f"pod{number}"
        self.directory = STATE / "pods" / self.uid
        # No address is used twice, and packets for an old one get no answer.
        address = str(ipaddress.ip_address(in_family("10.244.0.0")) + number)
        pod["status"] = {"podIP": address, "hostIP": provider.ADDRESSES[pod["spec"]["nodeName"]]}
        self.deleted = threading.Event()
        self.grace_seconds = pod["spec"]["terminationGracePeriodSeconds"]
        self.container: Container | None = None
        self.phase = "Pending"
        self.specs = pod["spec"].get("initContainers", []) + pod["spec"]["containers"]
        waiting = {"imageID": "", "ready": False, "restartCount": 0, "state": {"waiting": {"reason": "Creating"}}}
        self.statuses = [{"name": spec["name"], "image": spec["image"], **waiting} for spec in self.specs]

    def live(self) -> None:
        self.connect()
        self.report()
        has_succeeded = all(self.run_with_restarts(spec, status) for spec, status in zip(self.specs, self.statuses))
        self.phase = "Succeeded" if has_succeeded else "Failed"
        ip(f"link delete {self.link}", f"netns delete {self.uid}")
        self.report()
        self.deleted.wait()
        api.call("DELETE", api.path_of("pods", self.pod), {"gracePeriodSeconds": 0, "preconditions": {"uid": self.uid}})

    def connect(self) -> None:
        link, address = self.link, self.pod["status"]["podIP"]
        ip(f"netns add {self.uid}", f"link add {link} type veth peer name eth0 netns {self.uid}")
        ip(f"link set {link} up", f"route add {address} dev {link} src {ADDRESS}")
        inside = [f"address add {address}/32 dev eth0", f"route add default via {ADDRESS} dev eth0 onlink"]
        if IS_IPV6:
            # A machine answers a neighbour only for the addresses of their link.
            ip(f"address add fe80::1/64 dev {link}")
            inside = [f"address add {address} dev eth0 nodad", "route add default via fe80::1 dev eth0"]
        ip("link set lo up", "link set eth0 up", *inside, namespace=self.uid)

    def run_with_restarts(self, spec: Object, status: Object) -> bool:
        """Runs a container as often as the pod's policy says. Returns whether its last run has succeeded."""
        policy, is_init = self.pod["spec"]["restartPolicy"], spec is not self.specs[-1]
        while container := self.start(spec, status):
            self.phase = "Pending" if is_init else "Running"
            code = self.supervise(container, status)
            ended = {"exitCode": code, "reason": "Error" if code else "Completed", "finishedAt": api.now()}
            status.update(ready=False, state={"terminated": ended})
            self.report()
            is_final = policy == "Never" or (code == 0 and (is_init or policy == "OnFailure"))
            if is_final or self.deleted.wait(min(2 ** status["restartCount"], 300)):
                return code == 0
            status["restartCount"] += 1
        return False

    def start(self, spec: Object, status: Object) -> Container | None:
        """Starts a container as soon as its inputs exist. Returns `None` if the pod is deleted before."""
        while not self.deleted.is_set():
            try:
                if len(self.pod["spec"]["containers"]) > 1:
                    raise InputError("the stand-in lacks sidecars")
                self.container = Container(self.pod, spec, self.directory / str(time.monotonic_ns()), self.volumes())
                return self.container
            except InputError as error:
                status["state"] = {"waiting": {"reason": "CreateContainerConfigError", "message": str(error)}}
                self.report()
                self.deleted.wait(2)
        return None

    def volumes(self) -> dict[str, Path]:
        named = {volume["name"]: volume for volume in self.pod["spec"].get("volumes", [])}
        return {name: pod_inputs.prepare_volume(self.pod, one, self.directory / name) for name, one in named.items()}

    def supervise(self, container: Container, status: Object) -> int:
        """Reports on a container until it ends, and returns its exit code."""
        status["state"] = {"running": {"startedAt": container.started_at}}
        self.report()
        refreshed = time.monotonic()
        while (code := container.process.poll()) is None:
            if self.deleted.wait(0.2) or not container.is_live:
                container.stop(self.grace_seconds)
            elif container.is_ready != status["ready"]:
                status["ready"] = container.is_ready
                self.report()
            elif time.monotonic() > refreshed + REFRESH_SECONDS:
                refreshed = time.monotonic()
                with contextlib.suppress(InputError):
                    self.volumes()
        return code if code >= 0 else 128 - code

    def report(self) -> None:
        ready = {"status": str(self.statuses[-1]["ready"]), "lastTransitionTime": api.now()}
        inits = len(self.pod["spec"].get("initContainers", []))
        status = self.pod["status"] | {
            "phase": self.phase,
            "conditions": [{"type": kind, **ready} for kind in ("Ready", "ContainersReady")],
            "initContainerStatuses": self.statuses[:inits],
            "containerStatuses": self.statuses[inits:],
        }
        api.call("PATCH", api.path_of("pods", self.pod) + "/status", {"metadata": {"uid": self.uid}, "status": status})


# The latest pod of each namespace and name.
Pods = dict[tuple[str, str], Pod]


def start() -> Pods:
    pods: Pods = {}
    numbers = itertools.count(1)

    def handle(pod: Object, is_gone: bool) -> None:
        metadata = pod["metadata"]
        key = metadata["namespace"], metadata["name"]
        if "nodeName" not in pod["spec"]:
            return
        if key not in pods or pods[key].uid != metadata["uid"]:
            pods[key] = Pod(pod, next(numbers))
            in_background(pods[key].live)
        if is_gone or "deletionTimestamp" in metadata:
            pods[key].grace_seconds = metadata.get("deletionGracePeriodSeconds", 0)
            pods[key].deleted.set()

    # The first `ip netns add` mounts /run/netns, and two that do so at once hide each other's entry.
    ip("netns add first")
    api.watch("/api/v1/pods", handle)
    return pods
