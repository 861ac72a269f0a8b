"""What the chart makes of values, without pods."""

import json
import textwrap

from cluster import machine

from .release import CHART, REPOSITORY, Release, assert_refused

OPEN = "external.enabled=true,external.allowInsecure=true"
REFUSALS = {
    "replica=5": "'replica' not allowed",
    "replicas=2": "two nodes survive no failure",
    "storage.size=20GB": "/storage/size",
    "config.node\\.id=7": "node.id follows from",
    "console.enabled=true": "needs tls.secret and auth.secret",
    "console.ingress.host=console.test": "needs console.enabled",
    "external.enabled=true,external.domain=kafka.test": "needs tls.secret and auth.secret",
    OPEN: "needs external.domain or external.hosts",
    OPEN + ",external.hosts={a,b}": "a host for each pod",
}
# The values that no other scenario sets.
RARE = {
    "image": {"pullSecrets": ["registry"]},
    "storage": {"className": "fast"},
    "auth": {"secret": "admin", "superUsers": ["operator"]},
    "external": {"enabled": True, "allowInsecure": True, "hosts": ["a", "b", "c"], "sourceRanges": ["10.0.0.0/8"]},
    "console": {"enabled": True, "allowInsecure": True, "ingress": {"host": "console.test", "className": "proxy"}},
    "backup": {"claim": "backups", "args": ["--without=users"]},
    "apply": {"file": "topics: []", "setPasswords": True, "allow": ["weaker-durability", "lockout"]},
    "resources": {"limits": {"memory": "512Mi"}},
    "jobs": {"alwaysDrain": True},
    "nodeSelector": {"disk": "ssd"},
    "tolerations": [{"key": "dedicated", "operator": "Exists"}],
    "podLabels": {"team": "data"},
    "podAnnotations": {"owner": "data"},
    "priorityClassName": "high",
    "affinity": {"nodeAffinity": {}},
    "topologySpreadConstraints": [
        {"topologyKey": "room", "maxSkew": 1, "whenUnsatisfiable": "DoNotSchedule", "labelSelector": {}}
    ],
    "extraEnv": [{"name": "OTTLA_LOG", "value": "debug"}],
    "extraVolumes": [{"name": "audit", "emptyDir": {}}],
    "extraVolumeMounts": [{"name": "audit", "mountPath": "/audit"}],
}


def run() -> None:
    release = Release("values")
    release.helm("lint", "--strict", CHART)
    version = machine.run("ottla", "--version").split()[1]
    described = release.helm("show", "chart", CHART).splitlines()
    assert {f"version: {version}", f"appVersion: {version}"} <= set(described), f"Chart.yaml lacks version {version}"
    for values, reason in REFUSALS.items():
        assert_refused(reason, "helm", "template", CHART, f"--set={values}")
    rendered = release.helm("template", "other", CHART, "--values=-", stdin=json.dumps(RARE))
    release.kubectl("create", "--dry-run=server", "--warnings-as-errors", "--filename=-", stdin=rendered)
    rendered = release.helm("template", CHART, "--set=metrics.podMonitor=true,metrics.alertRules=true")
    rules = textwrap.indent((REPOSITORY / "packaging/monitoring/alerts.yml").read_text().strip(), "  ", lambda _: True)
    assert "kind: PodMonitor" in rendered and rules in rendered
