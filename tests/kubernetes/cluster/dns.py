"""Stands in for cluster DNS and for ExternalDNS, with the records that follow from Services and EndpointSlices."""

import socket
import struct
from collections.abc import Callable, Iterator

from . import api
from .api import Object
from .machine import ADDRESS, FAMILY, IS_IPV6, in_background

HOSTNAME_ANNOTATION = "external-dns.alpha.kubernetes.io/hostname"
# The type of the records, AAAA or A.
TYPE = 28 if IS_IPV6 else 1
NO_ERROR, NO_SUCH_NAME = 0x8580, 0x8583

# A name and an address.
Record = tuple[str, str]


def start() -> None:
    records: dict[str, list[Record]] = {}

    def follow(path: str, read: Callable[[Object], Iterator[Record]]) -> None:
        def store(item: Object, is_gone: bool) -> None:
            records[item["metadata"]["uid"]] = [] if is_gone else list(read(item))

        api.watch(path, store)

    follow("/api/v1/services", service_records)
    follow("/apis/discovery.k8s.io/v1/endpointslices", pod_records)
    in_background(serve, records)


def service_records(service: Object) -> Iterator[Record]:
    metadata = service["metadata"]
    if (address := service["spec"].get("clusterIP", "None")) != "None":
        yield f"{metadata['name']}.{metadata['namespace']}.svc.cluster.local", address
    if name := metadata.get("annotations", {}).get(HOSTNAME_ANNOTATION):
        yield from ((name, ingress["ip"]) for ingress in service["status"]["loadBalancer"].get("ingress", []))


def pod_records(endpoints: Object) -> Iterator[Record]:
    labels, namespace = endpoints["metadata"].get("labels", {}), endpoints["metadata"]["namespace"]
    if "service.kubernetes.io/headless" not in labels:
        return
    domain = f"{labels['kubernetes.io/service-name']}.{namespace}.svc.cluster.local"
    for endpoint in endpoints.get("endpoints") or []:
        if endpoint["conditions"]["ready"]:
            yield domain, endpoint["addresses"][0]
            if "hostname" in endpoint:
                yield f"{endpoint['hostname']}.{domain}", endpoint["addresses"][0]


def serve(records: dict[str, list[Record]]) -> None:
    with socket.socket(FAMILY, socket.SOCK_DGRAM) as server:
        server.bind((ADDRESS, 53))
        while True:
            query, client = server.recvfrom(512)
            server.sendto(answer(query, [record for some in list(records.values()) for record in some]), client)


def answer(query: bytes, records: list[Record]) -> bytes:
    """Returns the response to a query with one question (RFC 1035, section 4.1)."""
    labels, at = [], 12
    while length := query[at]:
        labels.append(query[at + 1 : at + 1 + length].decode("latin-1").lower())
        at += 1 + length
    known = [address for name, address in records if name == ".".join(labels)]
    is_asked = query[at + 1 : at + 3] == struct.pack("!H", TYPE)
    found = [socket.inet_pton(FAMILY, address) for address in known if is_asked]
    header = query[:2] + struct.pack("!5H", NO_ERROR if known else NO_SUCH_NAME, 1, len(found), 0, 0)
    # Each answer points to the name in the question, and has the class IN and no lifetime.
    answers = (struct.pack("!3HIH", 0xC00C, TYPE, 1, 0, len(address)) + address for address in found)
    return header + query[12 : at + 5] + b"".join(answers)
