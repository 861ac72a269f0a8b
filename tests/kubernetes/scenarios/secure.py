"""A cluster with TLS, logins, racks, outside addresses, the console, backups, and topics and users from values."""

import base64
import json
import ssl
import urllib.error
import urllib.request

from cluster import certificates, dns, machine, provider
from cluster.machine import STATE, wait_until

from .release import Release, assert_refused, step, succeeds

FILES = STATE / "secure"
NAMES = ["DNS:*.ottla-nodes.secure.svc.cluster.local", "DNS:ottla.secure.svc.cluster.local", "DNS:*.kafka.test"]
PASSWORDS = {"admin": 'a "$(POD_NAME)" \\ ${env:HOME}', "alice": "wonderland"}
CONTENT = {
    "topics": [{"name": "orders", "partitions": 6, "configs": {"retention.ms": 1209600000}}],
    "users": [{"name": "alice", "password": {"file": "/etc/ottla/secrets/alice/password"}}],
}
VALUES = {
    "replicas": 4,
    "tls": {"secret": "tls"},
    "auth": {"secret": "admin"},
    "racks": {"fromZones": True},
    "external": {"enabled": True, "domain": "kafka.test", "annotations": {dns.HOSTNAME_ANNOTATION: "{host}"}},
    "console": {"enabled": True, "ingress": {"host": "console.test", "tlsSecret": "tls"}},
    "backup": {"claim": "backups", "directory": "second", "schedule": "* * * * *"},
    "apply": {"content": CONTENT, "secrets": ["alice"]},
}


def run() -> None:
    release = Release("secure")
    release.connection += login("admin")
    create_inputs(release)
    step("install")
    release.deploy(**VALUES)
    racks = [broker["rack"] for broker in release.wait_until_healthy(4)["brokers"]]
    assert racks == [provider.ZONES[pod["spec"]["nodeName"]] for pod in release.pods()], racks
    assert "1209600000" in release.kubectl("exec", "ottla-0", "--", "ottla", "config", "describe", "--topic=orders")
    for check in (connect_from_outside, use_console, renew_certificate, shrink_and_apply, back_up):
        step(check.__name__.replace("_", " "))
        check(release)
    release.assert_upgrade_refused("the nodes use SASL_SSL", auth={}, external={}, console={})
    release.uninstall()


def login(user: str) -> list[str]:
    return [f"--ca={FILES}/ca.crt", f"--as={user}", f"--password-file={FILES}/{user}"]


def create_inputs(release: Release) -> None:
    store_new_certificate(release)
    for user, password in PASSWORDS.items():
        (FILES / user).write_text(password + "\n")
        release.kubectl("create", "secret", "generic", user, f"--from-file=password={FILES}/{user}")
    spec = {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}}
    claim = {"apiVersion": "v1", "kind": "PersistentVolumeClaim", "metadata": {"name": "backups"}, "spec": spec}
    release.kubectl("create", "--filename=-", stdin=json.dumps(claim))


def store_new_certificate(release: Release) -> None:
    certificates.issue(FILES, NAMES)
    files = {name: (FILES / name).read_text() for name in ("ca.crt", "tls.crt", "tls.key")}
    secret = {"apiVersion": "v1", "kind": "Secret", "metadata": {"name": "tls"}, "stringData": files}
    release.kubectl("apply", "--filename=-", stdin=json.dumps(secret))


def connect_from_outside(release: Release) -> None:
    outside = ["--bootstrap=ottla-1.kafka.test:9094"]
    brokers = json.loads(machine.run("ottla", "cluster", "--json", *outside, *login("admin")))["brokers"]
    assert [broker["address"] for broker in brokers] == [f"ottla-{index}.kafka.test:9094" for index in range(4)]
    assert_refused("--as", "ottla", "topic", "list", *outside, f"--ca={FILES}/ca.crt")
    outside += login("alice")
    assert "orders" not in machine.run("ottla", "topic", "list", *outside)
    release.ottla("acl", "add", "--user=alice", "--do=write", "--topic=orders")
    wait_until("the ACL is in force", lambda: "orders" in machine.run("ottla", "topic", "list", *outside))
    for partition in range(6):
        machine.run("ottla", "produce", "orders", f"--partition={partition}", *outside, stdin=f"{partition}\n")


def use_console(release: Release) -> None:
    """Sends what an ingress controller would send to the backend of the Ingress."""
    rule = json.loads(release.kubectl("get", "ingress/ottla", "--output=json"))["spec"]["rules"][0]
    backend = rule["http"]["paths"][0]["backend"]["service"]
    url = f"https://{backend['name']}.secure.svc.cluster.local:{backend['port']['number']}/api/v1/topics"

    def get(**headers: str) -> tuple[int, bytes]:
        request = urllib.request.Request(url, headers={"Host": rule["host"], **headers})
        try:
            with urllib.request.urlopen(request, context=ssl.create_default_context(cafile=FILES / "ca.crt")) as page:
                return page.status, page.read()
        except urllib.error.HTTPError as error:
            return error.code, error.read()

    assert get()[0] == 401
    status, body = get(Authorization="Basic " + base64.b64encode(f"admin:{PASSWORDS['admin']}".encode()).decode())
    assert status == 200 and b"orders" in body, (status, body)


def renew_certificate(release: Release) -> None:
    addresses = release.addresses()
    store_new_certificate(release)
    new = {(FILES / "tls.crt").read_text()}
    wait_until("all pods present it", lambda: {ssl.get_server_certificate((one, 9092)) for one in addresses} == new)


def shrink_and_apply(release: Release) -> None:
    """All hooks log in, and the one that applies the file passes `allow` on."""
    file = "topics:\r\n  - {name: orders, partitions: 7}\r\n"
    release.deploy(replicas=3, apply={"file": file, "allow": ["more-partitions"]})
    release.wait_until_healthy(3)
    assert len(json.loads(release.ottla("topic", "describe", "orders", "--json"))["partitions"]) == 7
    assert not release.get("services/ottla-3-external")


def back_up(release: Release) -> None:
    def has_all_records() -> bool:
        listing = ["ottla", "backup", "list", str(directory), "--json"]
        return succeeds(*listing) and '"records":6' in machine.run(*listing)

    wait_until("the CronJob runs", lambda: "volumeName" in release.get("persistentvolumeclaims/backups")["spec"])
    directory = release.volume("backups") / "second"
    wait_until("the backup has all records", has_all_records)
    wait_until("the backup is valid", lambda: succeeds("ottla", "backup", "verify", str(directory)))
