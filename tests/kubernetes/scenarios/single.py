"""A trial with one node behind a NodePort: a failed installation is repaired, and the cluster grows to three."""

from cluster.machine import in_family, wait_until, with_port

from .release import LARGEST_LONG, Release, step


def run() -> None:
    release = Release("single")
    step("repair an installation with a wrong config")
    external = {"enabled": True, "type": "NodePort", "allowInsecure": True}
    release.deploy(replicas=1, external=external, config={"num.partitions": "$(POD_NAME)$$"})
    wait_until("the pod runs", release.addresses)
    wait_until("the node reports the value as it is", lambda: "$(POD_NAME)$$" in release.kubectl("logs", "ottla-0"))
    unlimited = {"topics": [{"name": "ledger", "configs": {"retention.bytes": LARGEST_LONG}}]}
    release.deploy("--wait", config={"log.flush.interval.messages": LARGEST_LONG}, apply={"content": unlimited})
    release.connection = [f"--bootstrap={with_port(in_family('10.0.0.11'), 30090)}"]
    cluster_id = release.wait_until_healthy(1)["cluster"]
    assert str(LARGEST_LONG) in release.ottla("export")
    release.ottla("topic", "create", "trial")
    release.ottla("produce", "trial", stdin="kept\n")

    step("grow to three")
    release.deploy("--wait", replicas=3)
    release.ottla("cluster", "wait", "--allow-outage")
    release.ottla("topic", "replicas", "3", "--all")
    cluster = release.wait_until_healthy(3)
    expected = [with_port(pod["status"]["hostIP"], port) for port, pod in enumerate(release.pods(), 30090)]
    assert cluster["cluster"] == cluster_id and [broker["address"] for broker in cluster["brokers"]] == expected
    release.ottla("cluster", "wait")

    step("refuse a rollback to one node, and another size of volumes")
    release.assert_rollback_refused("the quorum would end")
    release.assert_upgrade_refused("storage must stay", storage={"size": "30Gi"})
    release.wait_until_healthy(3)
    assert release.ottla("consume", "trial") == "kept\n"
    release.uninstall()
