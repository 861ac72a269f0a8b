"""A small client of the API server."""

import functools
import json
import secrets
import ssl
import time
import urllib.error
import urllib.request
from collections.abc import Callable
from http.client import HTTPResponse
from typing import Any

from .machine import ADDRESS, STATE, in_background, with_port

Object = dict[str, Any]

URL = f"https://{with_port(ADDRESS, 6443)}"
TOKEN = secrets.token_hex()
PKI = STATE / "pki"


def call(method: str, path: str, body: Object | None = None) -> Object:
    """Returns the response; an empty one if the object is missing, exists already, or was replaced."""
    try:
        with send(method, path, body) as response:
            return json.load(response)
    except urllib.error.HTTPError as error:
        text = error.read().decode()
        if error.code in (404, 409) or (error.code == 422 and "metadata.uid" in text):
            return {}
        raise OSError(f"{method} {path}: {text}") from None


def path_of(kind: str, item: Object, name: str | None = None) -> str:
    """Returns the path of `item`, or of the object `name` in its namespace."""
    return f"/api/v1/namespaces/{item['metadata']['namespace']}/{kind}/{name or item['metadata']['name']}"


def watch(path: str, handle: Callable[[Object, bool], None]) -> None:
    """Calls `handle` in a thread with each object and each change. Its second argument says that the object is gone."""

    def follow() -> None:
        while True:
            try:
                # Without a version the server waits until its cache is current, which this etcd never tells it.
                events = send("GET", f"{path}?watch=true&resourceVersion=0&timeoutSeconds=86400", None)
            except urllib.error.HTTPError as error:
                # The server's cache of this kind is not filled yet.
                if error.code != 429:
                    raise
                time.sleep(1)
                continue
            for event in map(json.loads, events):
                if event["type"] != "ERROR":
                    handle(event["object"], event["type"] == "DELETED")

    in_background(follow)


def now() -> str:
    return time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime())


def send(method: str, path: str, body: Object | None) -> HTTPResponse:
    kind = "strategic-merge-patch+json" if method == "PATCH" else "json"
    headers = {"Authorization": f"Bearer {TOKEN}", "Content-Type": f"application/{kind}"}
    data = None if body is None else json.dumps(body).encode()
    return urllib.request.urlopen(urllib.request.Request(URL + path, data, headers, method=method), context=trust())


@functools.cache
def trust() -> ssl.SSLContext:
    return ssl.create_default_context(cafile=PKI / "ca.crt")
