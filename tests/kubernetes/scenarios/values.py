"""What the chart makes of values, without pods."""

import base64
import json
import textwrap

from cluster import machine

from .release import CHART, LARGEST_LONG, REPOSITORY, Release, assert_refused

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
    "tier.url=gs://records": "/tier/url",
    "tier.url=s3://records": "tier.url needs s3.secret",
    "tier.url=file:///archive": "that all pods share",
    "backup.url=s3://backups": "backup.url needs s3.secret",
    "backup.url=s3://backups,backup.claim=backups": "replaces backup.claim",
    "backup.url=s3://both,tier.url=s3://both/,s3.secret=keys": "must differ",
    "s3.secret=keys": "no effect without a bucket",
}
S3 = {
    "endpoint": "https://s3.test",
    "region": "north",
    "caSecret": "store-ca",
    "secret": "store-keys",
    "serviceAccount": "archivist",
    "metadataService": True,
}
# What a pod with the access of S3 has, with each run of white space as one blank.
S3_ACCESS = [
    "name: AWS_ENDPOINT_URL_S3 value: https://s3.test",
    "name: AWS_REGION value: north",
    "name: AWS_CA_BUNDLE value: /etc/ottla/s3/ca.crt",
    "mountPath: /etc/ottla/s3 name: s3-ca",
    "secretName: store-ca",
    "key: AWS_ACCESS_KEY_ID name: store-keys",
    "key: AWS_SECRET_ACCESS_KEY name: store-keys",
    'serviceAccountName: "archivist"',
    'name: OTTLA_S3_METADATA_SERVICE value: "true"',
]
# The values that no other scenario sets.
RARE = {
    "image": {"pullSecrets": ["registry"]},
    "storage": {"className": "fast"},
    "auth": {"secret": "admin", "superUsers": ["operator"]},
    "external": {"enabled": True, "allowInsecure": True, "hosts": ["a", "b", "::1"], "sourceRanges": ["10.0.0.0/8"]},
    "console": {"enabled": True, "allowInsecure": True, "ingress": {"host": "console.test", "className": "proxy"}},
    "tier": {"url": "s3://records"},
    "s3": S3,
    "backup": {"url": "s3://backups", "args": ["--without=users"]},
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
    only_the_users_of_a_bucket_get_access()
    no_number_is_rounded()
    rendered = release.helm("template", "other", CHART, "--values=-", stdin=json.dumps(RARE))
    release.kubectl("create", "--dry-run=server", "--warnings-as-errors", "--filename=-", stdin=rendered)
    for value, file in {"alertRules": "alerts.yml", "recordingRules": "recording-rules.yml"}.items():
        rendered = release.helm("template", CHART, f"--set=metrics.podMonitor=true,metrics.{value}=true")
        rules = textwrap.indent((REPOSITORY / "packaging/monitoring" / file).read_text().strip(), "  ", lambda _: True)
        assert "kind: PodMonitor" in rendered and rules in rendered, f"the chart's copy of {file} differs"
    assert "--set=ottla.metrics.show.names" not in release.helm("template", CHART, "--set=auth.secret=admin")


def no_number_is_rounded() -> None:
    command = ["helm", "template", CHART, "--values=-"]

    def in_topic(number: object) -> dict[str, object]:
        return {"apply": {"content": {"topics": [{"name": "ledger", "configs": {"retention.ms": number}}]}}}

    for number in [LARGEST_LONG, -LARGEST_LONG - 1, 2**53 - 1, 604800000, 0.5, str(2**53 + 1)]:
        rendered = machine.run(*command, stdin=json.dumps({"config": {"log.retention.ms": number}} | in_topic(number)))
        assert f'"--set=log.retention.ms={number}"' in rendered, number
        applied = base64.b64decode(rendered.split('cluster.yaml: "')[1].split('"')[0]).decode()
        assert f"retention.ms: {json.dumps(number)}\n" in applied, applied
    rounded = 2**53 + 1
    assert_refused("config.log.roll.ms: Helm rounds", *command, stdin=json.dumps({"config": {"log.roll.ms": rounded}}))
    assert_refused("topics[0].configs.retention.ms: Helm rounds", *command, stdin=json.dumps(in_topic(rounded)))


def only_the_users_of_a_bucket_get_access() -> None:
    for key, kind, argument in [
        ("tier", "StatefulSet", "--set=ottla.tier.url=s3://bucket/prefix"),
        ("backup", "CronJob", "- backup - s3://bucket/prefix"),
    ]:
        values = RARE | {"tier": {}, "backup": {"claim": "backups"}} | {key: {"url": "s3://bucket/prefix"}}
        rendered = machine.run("helm", "template", CHART, "--values=-", stdin=json.dumps(values))
        objects = [" ".join(text.split()) for text in rendered.split("\n---\n")]
        [user] = [text for text in objects if f"kind: {kind} " in text]
        for part in [argument, *S3_ACCESS]:
            assert [text for text in objects if part in text] == [user], f"only the {kind} must have `{part}`"
