"""The life of a cluster with default values, under producers with acks=all."""

import json

from cluster import api, provider
from cluster.machine import wait_until

from .load import Load
from .release import BASE_VALUES, Release, assert_refused, is_ready, step

# Retries hide an outage. The bound leaves room for a busy machine.
OUTAGE_SECONDS = 60


def run() -> None:
    release = Release("lifecycle")
    step("install")
    release.deploy("--wait")
    cluster_id = release.wait_until_healthy(3)["cluster"]
    assert len({provider.ZONES[pod["spec"]["nodeName"]] for pod in release.pods()}) == 3, "pods share a zone"
    patient, strict = Load(release, "patient", retries=True), Load(release, "strict", retries=False)
    strict.wait_for_progress()
    for change, size in CHANGES:
        step(change.__name__.replace("_", " "))
        change(release)
        assert release.wait_until_healthy(size)["cluster"] == cluster_id
        patient.wait_for_progress()
        strict.wait_for_progress()
        assert not patient.errors and not strict.refused_for_lack_of_replicas(), (patient.errors, strict.errors)
        assert patient.longest_wait < OUTAGE_SECONDS, f"a record has waited for {patient.longest_wait} s"
    step(f"the slowest record took {patient.longest_wait:.1f} s")
    patient.stop()
    strict.stop()
    assert not patient.errors and not strict.refused_for_lack_of_replicas(), (patient.errors, strict.errors)
    step("lose the first volume while all pods are down")
    lose_first_volume_while_all_are_down(release)
    assert release.wait_until_healthy(3)["cluster"] == cluster_id
    step(f"all {patient.verify() + strict.verify()} acknowledged records are there; without retries: {strict.errors}")
    release.uninstall()


def upgrade(release: Release) -> None:
    before = release.addresses()
    release.deploy("--wait", image={"tag": "next"}, config={"log.retention.ms": 1209600000})
    assert not before & release.addresses()
    assert "1209600000" in release.ottla("config", "describe", "--broker=0", "--json")


def evict(release: Release) -> None:
    """While one pod is away, no eviction, upgrade or rollback may stop another one."""

    def eviction(pod: str) -> tuple[list[str], str]:
        command = ["create", f"--raw=/api/v1/namespaces/{release.namespace}/pods/{pod}/eviction", "--filename=-"]
        return command, json.dumps({"apiVersion": "policy/v1", "kind": "Eviction", "metadata": {"name": pod}})

    # This topic needs all replicas, and so shows that the test notices refusals.
    control = Load(release, "control", "--config=min.insync.replicas=3", retries=False)
    control.wait_for_progress()
    cordon_zones_of(release, ["ottla-0"])
    command, body = eviction("ottla-0")
    release.kubectl(*command, stdin=body)
    command, body = eviction("ottla-1")
    assert_refused("disruption budget", "kubectl", *command, stdin=body)
    wait_until("the control topic refuses records", control.refused_for_lack_of_replicas)
    wait_until("the pod is gone", lambda: len(release.addresses()) == 2)
    before = release.addresses()
    release.assert_upgrade_refused("pre-upgrade", "--timeout=5s", image={"tag": "too-early"}, replicas=4)
    release.assert_rollback_refused("ottla-wait", "1", "--timeout=5s")
    wait_until("the hook names the node", lambda: "node 0" in release.kubectl("logs", "job/ottla-wait"))
    # This upgrade restarts no pod, so it needn't wait.
    release.deploy(apply={"content": {"topics": [{"name": "control", "configs": {"max.message.bytes": 2000000}}]}})
    del release.values["apply"]
    assert release.addresses() == before
    release.kubectl("uncordon", *provider.ZONES)
    control.stop()
    release.ottla("topic", "alter", "control", "--set=min.insync.replicas=2")


def lose_first_volume(release: Release) -> None:
    before = release.volume("data-ottla-0")
    release.kubectl("delete", "pvc/data-ottla-0", "pod/ottla-0")
    release.wait_until_healthy(3)
    assert release.volume("data-ottla-0") != before


def grow_to_five(release: Release) -> None:
    before = release.addresses()
    release.deploy("--wait", replicas=5)
    assert before < release.addresses(), "scaling has restarted a pod"
    wait_until_balanced(release)


def refuse_to_shrink(release: Release) -> None:
    """The cluster could spare either of the last two nodes, but not both."""

    def state() -> object:
        return release.addresses(), [(node["replicas"], node["cordoned"]) for node in release.cluster()["brokers"]]

    release.ottla("topic", "create", "wide", "--replication-factor=4")
    wait_until_balanced(release)
    before = state()
    release.assert_upgrade_refused("wide-0 has more replicas than nodes would remain", replicas=3)
    release.assert_upgrade_refused("can't shrink below 3", replicas=1)
    assert state() == before
    release.ottla("topic", "replicas", "3", "wide")


def shrink_to_three(release: Release) -> None:
    """A wrong value stops the upgrade at pod 2. The repair doesn't wait for that pod."""
    config = release.values["config"]
    release.deploy(replicas=3, config={"num.partitions": "many"})
    wait_until("node 2 is down", lambda: [node["id"] for node in release.cluster()["down"]] == [2])
    release.deploy("--wait", config=config)


def grow_over_old_claims(release: Release) -> None:
    old = release.volume("data-ottla-4")
    grow_to_five(release)
    assert (old / "data.removed-1/meta.properties").exists() and (old / "data/meta.properties").exists()


def roll_back_to_the_installation(release: Release) -> None:
    """The first revision knows nothing of five pods. It has another image too, so pods restart while others leave."""
    release.helm("rollback", "ottla", "1", "--wait")
    release.values = dict(BASE_VALUES)


CHANGES = [
    (upgrade, 3),
    (evict, 3),
    (lose_first_volume, 3),
    (grow_to_five, 5),
    (refuse_to_shrink, 5),
    (shrink_to_three, 3),
    (grow_over_old_claims, 5),
    (roll_back_to_the_installation, 3),
]


def lose_first_volume_while_all_are_down(release: Release) -> None:
    """The pod that once created the cluster starts alone and empty, and must not create another one."""
    cordon_zones_of(release, ["ottla-1", "ottla-2"])
    # Pod 0 stops first, so that it isn't the last replica in sync.
    machines = [name for name in provider.ZONES if not api.call("GET", f"/api/v1/nodes/{name}")["spec"]]
    release.kubectl("cordon", *machines)
    release.kubectl("delete", "pod/ottla-0")
    release.uninstall()
    release.kubectl("delete", "pvc/data-ottla-0")
    release.kubectl("uncordon", *machines)
    release.deploy()
    wait_until("pod 0 runs", release.addresses)
    wait_until("pod 0 waits", lambda: "begins only when all of them answer" in release.kubectl("logs", "ottla-0"))
    assert (
        not any(map(is_ready, release.pods()))
        and not (release.volume("data-ottla-0") / "data/meta.properties").exists()
    )
    release.kubectl("uncordon", *provider.ZONES)


def cordon_zones_of(release: Release, pods: list[str]) -> None:
    """Keeps the successors of `pods` from starting, because their volumes stay in their zones."""
    zones = {provider.ZONES[release.get(f"pods/{pod}")["spec"]["nodeName"]] for pod in pods}
    release.kubectl("cordon", *(machine for machine, zone in provider.ZONES.items() if zone in zones))


def wait_until_balanced(release: Release) -> None:
    def is_balanced() -> bool:
        plan = json.loads(release.ottla("cluster", "balance", "--json"))
        is_idle = plan["balancer"]["state"] == "idle" and not plan["running"]
        return is_idle and len(plan["nodes"]) == 5 and all(node["replicas"] for node in plan["nodes"])

    wait_until("the new nodes have their share", is_balanced)
