"""A release of the chart, driven with helm and kubectl."""

import json
import subprocess
import time
from pathlib import Path

from cluster import api, control_plane
from cluster.api import Object
from cluster.machine import VOLUMES, run, wait_until

REPOSITORY = Path(__file__).resolve().parents[3]
CHART = str(REPOSITORY / "packaging/helm/ottla")
BEGUN = time.monotonic()
# The DNS of the test has no cache.
BASE_VALUES = {"dnsCacheSeconds": 0}
# Kafka's "no limit".
LARGEST_LONG = 2**63 - 1


def step(text: str) -> None:
    print(f"{time.monotonic() - BEGUN:4.0f} s  {text}")


def succeeds(*command: str) -> bool:
    return subprocess.run(command, capture_output=True, check=False, timeout=600).returncode == 0


def assert_refused(reason: str, *command: str, stdin: str = "") -> None:
    ended = subprocess.run(command, input=stdin, capture_output=True, text=True, check=False, timeout=600)
    assert ended.returncode != 0 and reason in ended.stdout + ended.stderr, f"expected `{reason}`: {ended}"


class Release:
    """The release `ottla` in a new namespace, which enforces the Pod Security level `restricted`."""

    def __init__(self, namespace: str) -> None:
        self.namespace = namespace
        self.host = f"ottla.{namespace}.svc.cluster.local"
        # The options of `ottla` for this cluster.
        self.connection = [f"--bootstrap={self.host}:9092"]
        self.values: Object = dict(BASE_VALUES)
        labels = {"pod-security.kubernetes.io/enforce": "restricted"}
        api.call("POST", "/api/v1/namespaces", {"metadata": {"name": namespace, "labels": labels}})
        control_plane.wait_for_controllers(namespace)

    def helm(self, *arguments: str, stdin: str = "") -> str:
        return run("helm", f"--namespace={self.namespace}", *arguments, stdin=stdin)

    def kubectl(self, *arguments: str, stdin: str = "") -> str:
        return run("kubectl", f"--namespace={self.namespace}", *arguments, stdin=stdin)

    def ottla(self, *arguments: str, stdin: str = "") -> str:
        return run("ottla", *arguments, *self.connection, stdin=stdin)

    def deploy(self, *options: str, **changes: object) -> None:
        """Installs or upgrades the release with these top-level values replaced."""
        self.values |= changes
        self.helm("upgrade", "--install", "ottla", CHART, "--values=-", *options, stdin=json.dumps(self.values))

    def assert_upgrade_refused(self, reason: str, *options: str, **changes: object) -> None:
        command = ["helm", f"--namespace={self.namespace}", "upgrade", "ottla", CHART, "--values=-", *options]
        assert_refused(reason, *command, stdin=json.dumps(self.values | changes))

    def assert_rollback_refused(self, reason: str, *options: str) -> None:
        assert_refused(reason, "helm", f"--namespace={self.namespace}", "rollback", "ottla", *options)
        # Helm leaves a refused rollback pending, and then takes no upgrade.
        self.kubectl("delete", "secret", "--selector=owner=helm,name=ottla,status=pending-rollback")

    def uninstall(self) -> None:
        self.helm("uninstall", "ottla")
        wait_until("all pods are gone", lambda: not self.pods())

    def get(self, path: str) -> Object:
        return api.call("GET", f"/api/v1/namespaces/{self.namespace}/{path}")

    def pods(self) -> list[Object]:
        return self.get("pods?labelSelector=app.kubernetes.io/component%3Dnode")["items"]

    def addresses(self) -> set[str]:
        """Returns the addresses of the pods. A re-created pod has a new one."""
        return {pod["status"]["podIP"] for pod in self.pods() if "podIP" in pod["status"]}

    def volume(self, claim: str) -> Path:
        return VOLUMES / self.get(f"persistentvolumeclaims/{claim}")["spec"]["volumeName"]

    def cluster(self) -> Object:
        return json.loads(self.ottla("cluster", "--json"))

    def wait_until_healthy(self, size: int) -> Object:
        """Returns the cluster's description, and checks that it has exactly `size` nodes, of which none has crashed."""
        wait_until(f"{size} pods are ready", lambda: [is_ready(pod) for pod in self.pods()] == [True] * size)
        check = ["ottla", "cluster", "--check", *self.connection]
        try:
            wait_until("the cluster has no problem", lambda: succeeds(*check))
        except AssertionError:
            subprocess.call(check)
            raise
        cluster = self.cluster()
        assert [broker["id"] for broker in cluster["brokers"]] == list(range(size)) and not cluster["down"], cluster
        assert not any(broker["cordoned"] for broker in cluster["brokers"]), cluster
        restarts = [pod["status"]["containerStatuses"][0]["restartCount"] for pod in self.pods()]
        assert not any(restarts), f"containers have restarted: {restarts}"
        return cluster


def is_ready(pod: Object) -> bool:
    statuses = pod["status"].get("containerStatuses", [])
    return "deletionTimestamp" not in pod["metadata"] and any(status["ready"] for status in statuses)
