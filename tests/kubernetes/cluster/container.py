"""One run of a container: its process and its probes. Every image is that of packaging/Containerfile."""

import contextlib
import http.client
import os
import signal
import subprocess
import time
from collections.abc import Iterator
from pathlib import Path

from . import api, pod_inputs
from .api import Object
from .machine import ADDRESS, IMAGE_USR, LOGS, in_background

ENTRYPOINT = ["/usr/bin/ottla"]
COMMAND = ["serve", "--container"]
USER = 10001
VARIABLES = {"PATH": "/usr/bin", "HOME": "/var/lib/ottla", "OTTLA_LOG_FORMAT": "json", "OTTLA_READ_VARIABLES": "true"}


def log_of(pod: Object, container: str) -> Path:
    metadata = pod["metadata"]
    return LOGS / f"{metadata['namespace']}_{metadata['name']}_{pod['status']['podIP']}_{container}.log"


class Container:
    def __init__(self, pod: Object, spec: Object, root: Path, volumes: dict[str, Path]) -> None:
        self.pod, self.spec, self.root = pod, spec, root
        self.variables = pod_inputs.environment(pod, spec)
        self.security = pod["spec"].get("securityContext", {}) | spec.get("securityContext", {})
        self.is_ready = "readinessProbe" not in spec
        self.is_live = True
        self.started_at = api.now()
        self.write_etc()
        command = ["nsenter", f"--net=/run/netns/{pod['metadata']['uid']}"]
        command += ["unshare", "--mount", "--uts", "--pid", "--fork", "--kill-child"]
        command += [str(Path(__file__).with_name("enter-container")), str(root), pod["metadata"]["name"]]
        command += [*self.mounts(volumes), "--", *self.as_user(self.command())]
        with log_of(pod, spec["name"]).open("a") as log:
            self.process = subprocess.Popen(
                command, stdin=subprocess.DEVNULL, stdout=log, stderr=log, start_new_session=True
            )
        in_background(self.follow_readiness)
        in_background(self.follow_liveness)

    def write_etc(self) -> None:
        etc, name, namespace = self.root / "etc", self.pod["metadata"]["name"], self.pod["metadata"]["namespace"]
        etc.mkdir(parents=True)
        domain = f"{namespace}.svc.cluster.local"
        full_name = f"{name}.{subdomain}.{domain}" if (subdomain := self.pod["spec"].get("subdomain")) else ""
        (etc / "hosts").write_text(f"127.0.0.1 localhost\n{self.pod['status']['podIP']} {full_name} {name}\n")
        (etc / "nsswitch.conf").write_text("hosts: files dns\n")
        search = f"search {domain} svc.cluster.local cluster.local"
        (etc / "resolv.conf").write_text(f"nameserver {ADDRESS}\n{search}\noptions ndots:5\n")

    def mounts(self, volumes: dict[str, Path]) -> list[str]:
        arguments = ["ro" if self.security.get("readOnlyRootFilesystem") else "rw", str(IMAGE_USR), "/usr", "ro"]
        for mount in self.spec.get("volumeMounts", []):
            if "subPath" in mount:
                raise pod_inputs.InputError("the stand-in lacks subPath")
            arguments += [str(volumes[mount["name"]]), mount["mountPath"], "ro" if mount.get("readOnly") else "rw"]
        return arguments

    def command(self) -> list[str]:
        words = self.spec.get("command", ENTRYPOINT) + self.spec.get("args", [] if "command" in self.spec else COMMAND)
        return [pod_inputs.expand(word, self.variables) for word in words]

    def as_user(self, command: list[str]) -> list[str]:
        user, group = self.security.get("runAsUser", USER), self.security.get("runAsGroup", USER)
        ids = [f"--reuid={user}", f"--regid={group}", f"--groups={self.security.get('fsGroup', group)}"]
        variables = [f"{name}={value}" for name, value in (VARIABLES | self.variables).items()]
        return ["setpriv", *ids, "--no-new-privs", "--bounding-set=-all", "env", "-i", *variables, *command]

    def inside(self, command: list[str]) -> list[str]:
        """Returns the command line that runs `command` in the container."""
        spaces = ["--mount", "--uts", "--net", "--pid", "--root", "--wd"]
        return ["nsenter", f"--target={self.pid()}", *spaces, *self.as_user(command)]

    def pid(self) -> int:
        return int(Path(f"{self.root}.pid").read_text())

    def stop(self, grace_seconds: int) -> None:
        self.send(signal.SIGTERM)
        with contextlib.suppress(subprocess.TimeoutExpired):
            self.process.wait(grace_seconds)
        while self.process.poll() is None:
            self.send(signal.SIGKILL)
            time.sleep(0.1)

    def send(self, number: signal.Signals) -> None:
        # The process may have ended, or not have written its id yet.
        with contextlib.suppress(ProcessLookupError, FileNotFoundError, ValueError):
            os.kill(self.pid(), number)

    def follow_readiness(self) -> None:
        for verdict in self.verdicts(self.spec.get("readinessProbe")):
            self.is_ready = verdict

    def follow_liveness(self) -> None:
        self.is_live = all(self.verdicts(self.spec.get("livenessProbe")))

    def verdicts(self, probe: Object | None) -> Iterator[bool]:
        """Yields `True` for each success of a probe, and `False` for each failure from its threshold on."""
        if not probe:
            return
        time.sleep(probe.get("initialDelaySeconds", 0))
        failures = 0
        while self.process.poll() is None:
            failures = 0 if self.responds(probe["httpGet"], probe["timeoutSeconds"]) else failures + 1
            if failures == 0 or failures >= probe["failureThreshold"]:
                yield failures == 0
            time.sleep(probe["periodSeconds"])

    def responds(self, request: Object, seconds: int) -> bool:
        named = {port.get("name"): port["containerPort"] for port in self.spec.get("ports", [])}
        host, port = self.pod["status"]["podIP"], named.get(request["port"], request["port"])
        try:
            with contextlib.closing(http.client.HTTPConnection(host, port, timeout=seconds)) as connection:
                connection.request("GET", request["path"])
                return 200 <= connection.getresponse().status < 400
        except (OSError, http.client.HTTPException):
            return False
