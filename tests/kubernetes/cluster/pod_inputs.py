"""Resolves the variables and the volumes of a pod."""

import base64
import hashlib
import os
import re
from pathlib import Path
from typing import Any

from . import api
from .api import Object
from .machine import VOLUMES, run


class InputError(Exception):
    """A pod needs something that is missing, or that the stand-in lacks. The pod waits."""


def expand(text: str, variables: dict[str, str]) -> str:
    """Replaces `$(NAME)` and `$$` as the kubelet does."""
    return re.sub(r"\$\$|\$\(([^)]*)\)", lambda at: "$" if at[0] == "$$" else variables.get(at[1], at[0]), text)


def environment(pod: Object, container: Object) -> dict[str, str]:
    variables: dict[str, str] = {}
    for entry in container.get("env", []):
        match entry.get("valueFrom"):
            case None:
                value = expand(entry.get("value", ""), variables)
            case {"fieldRef": reference}:
                value = field(pod, reference["fieldPath"])
            case {"secretKeyRef": {"name": name, "key": key}}:
                value = contents(pod, "secrets", name, [key])[key].decode()
            case {"configMapKeyRef": {"name": name, "key": key}}:
                value = contents(pod, "configmaps", name, [key])[key].decode()
            case other:
                raise InputError(f"the stand-in lacks {other}")
        variables[entry["name"]] = value
    return variables


def field(pod: Object, path: str) -> str:
    if entry := re.fullmatch(r"metadata\.(\w+)\['(.*)'\]", path):
        return pod["metadata"].get(entry[1], {}).get(entry[2], "")
    value: Any = pod
    for name in path.split("."):
        value = value[name]
    return value


def contents(pod: Object, kind: str, name: str, needed: list[str]) -> dict[str, bytes]:
    found = api.call("GET", api.path_of(kind, pod, name))
    if not found:
        raise InputError(f"{kind}/{name} is missing")
    encoded = found.get("data" if kind == "secrets" else "binaryData", {})
    values = {key: text.encode() for key, text in found.get("data", {}).items()}
    values |= {key: base64.b64decode(text) for key, text in encoded.items()}
    if missing := set(needed) - set(values):
        raise InputError(f"{kind}/{name} lacks {missing}")
    return values


def prepare_volume(pod: Object, volume: Object, directory: Path) -> Path:
    """Creates or updates a volume, and returns its path. That is `directory`, except for a claim."""
    group = pod["spec"].get("securityContext", {}).get("fsGroup")
    directory.mkdir(parents=True, exist_ok=True)
    match volume:
        case {"persistentVolumeClaim": {"claimName": name}}:
            claim = api.call("GET", api.path_of("persistentvolumeclaims", pod, name))
            if not claim:
                raise InputError(f"the claim {name} is missing")
            directory = VOLUMES / f"pvc-{claim['metadata']['uid']}"
            if group is not None and directory.stat().st_gid != group:
                run("chgrp", "-R", str(group), directory)
                run("chmod", "-R", "g+rwXs", directory)
        case {"secret": source}:
            project(pod, ("secrets", source["secretName"]), source, directory, group)
        case {"configMap": source}:
            project(pod, ("configmaps", source["name"]), source, directory, group)
        # The volume with a service account's token stays empty.
        case {"emptyDir": _} | {"projected": {"sources": [{"serviceAccountToken": _}, *_]}}:
            directory.chmod(0o777)
        case _:
            raise InputError(f"the stand-in lacks {volume}")
    return directory


def project(pod: Object, origin: tuple[str, str], source: Object, directory: Path, group: int | None) -> None:
    """Writes files as the kubelet does: each is a link through `..data`, and an update replaces only that link."""
    paths = {item["key"]: item["path"] for item in source.get("items", [])}
    kind, name = origin
    is_left_out = source.get("optional") and not api.call("GET", api.path_of(kind, pod, name))
    values = {} if is_left_out else contents(pod, kind, name, list(paths))
    version = directory / f"..{hashlib.sha256(repr(values).encode()).hexdigest()[:16]}"
    if not version.exists():
        version.mkdir()
        for key in values.keys() & (paths or values):
            file = version / paths.get(key, key)
            file.parent.mkdir(parents=True, exist_ok=True)
            file.write_bytes(values[key])
            file.chmod(source["defaultMode"] | (0 if group is None else 0o440))
            os.chown(file, 0, group or 0)
    (directory / "..next").symlink_to(version.name)
    (directory / "..next").replace(directory / "..data")
    for name in set(os.listdir(version)) - set(os.listdir(directory)):
        (directory / name).symlink_to(f"..data/{name}")
