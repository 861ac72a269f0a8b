"""Faults on request: the client of a temporary cluster's route `/faults`."""

import json
from contextlib import closing
from http.client import HTTPConnection, HTTPException
from typing import Any, TypedDict, Unpack
from urllib.parse import urlsplit

from ottla._errors import OttlaError

RESPONSE_SECONDS_MAX = 120


class Requests(TypedDict, total=False):
    """The next requests that a fault applies to. At least one of `request`, `topic` and `group` is needed."""

    request: str
    """Kafka's name of the request, such as `Produce`."""
    topic: str
    group: str
    count: int
    """The number of requests; 1 by default."""


class Fault:
    """A fault that the cluster has accepted. It is known until `Faults.clear`."""

    def __init__(self, url: str, description: str, count: int) -> None:
        self._url = url
        self.description = description
        self.count = count

    def times_met(self) -> int:
        """Returns how often the fault has happened until now."""
        return int(_exchange("GET", self._url)["met"])

    def was_met(self) -> bool:
        """Returns whether the fault has happened `count` times."""
        return self.times_met() == self.count

    def __repr__(self) -> str:
        return f"<ottla.Fault: {self.description}>"


class Faults:
    """The faults of a cluster. The first three kinds wait for requests, and the others are done when the call returns.

    Each method raises `OttlaError` if the cluster refuses the fault.
    """

    def __init__(self, url: str) -> None:
        self.url = url

    def error(self, error: str, **requests: Unpack[Requests]) -> Fault:
        """Answers requests with one of Kafka's errors, such as `NOT_ENOUGH_REPLICAS`."""
        return self._add("error", error=error, **requests)

    def delay(self, ms: int, **requests: Unpack[Requests]) -> Fault:
        """Answers requests late."""
        return self._add("delay", ms=ms, **requests)

    def lose_response(self, **requests: Unpack[Requests]) -> Fault:
        """Carries requests out, and closes the connection in place of the response."""
        return self._add("lose-response", **requests)

    def cut_connections(self, node: int | None = None) -> Fault:
        """Closes the connections of clients to one node, or to all."""
        return self._add("cut-connections", node=node)

    def stop_node(self, node: int) -> Fault:
        return self._add("stop-node", node=node)

    def start_node(self, node: int) -> Fault:
        return self._add("start-node", node=node)

    def move_leader(self, topic: str, partition: int = 0, *, node: int | None = None) -> Fault:
        """Makes `node` the leader of a partition. Without `node`, the cluster chooses one."""
        return self._add("move-leader", topic=topic, partition=partition, node=node)

    def rebalance(self, group: str) -> Fault:
        return self._add("rebalance", group=group)

    def clear(self) -> None:
        """Forgets all faults, and starts the nodes that are stopped."""
        _exchange("DELETE", self.url)

    def _add(self, kind: str, **fields: object) -> Fault:
        added = _exchange("POST", self.url, json.dumps({"kind": kind, **fields}))
        return Fault(f"{self.url}/{added['id']}", added["description"], added["count"])


def _exchange(method: str, url: str, body: str | None = None) -> Any:
    parts = urlsplit(url)
    try:
        # Unlike urllib, this class takes no proxy from the environment.
        with closing(HTTPConnection(parts.netloc, timeout=RESPONSE_SECONDS_MAX)) as connection:
            connection.request(method, parts.path, body, {"Content-Type": "application/json"})
            response = connection.getresponse()
            result = json.load(response)
    except (OSError, HTTPException, ValueError) as error:
        raise OttlaError(f"the cluster did not answer at {url}: {error}") from error
    if response.status != 200:
        raise OttlaError(result["error"])
    return result
