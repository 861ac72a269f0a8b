"""A temporary cluster, and its options."""

import json
import os
from collections.abc import Mapping, Sequence
from typing import Self, TypedDict, Unpack

from ottla._faults import Faults
from ottla._process import Process

CHAOS_VARIABLE = "OTTLA_CHAOS_CLUSTER"

type File = str | os.PathLike[str]


class Options(TypedDict, total=False):
    """The options of `ottla serve --temporary`. Paths are relative to the working directory."""

    nodes: int
    seed: File
    """A file with topics and records."""
    apply: File | Sequence[File]
    """Files of `ottla apply`, with topics, users, ACLs and quotas."""
    login: bool
    """Whether clients must log in, and ACLs are enforced."""
    user: str
    """The user of `apply` whose login the clients get, in place of a super user. Implies `login`."""
    console: bool
    """Whether the web console and the schema registry are served."""
    settings: Mapping[str, str | int | float | bool]
    """Configuration keys of the nodes."""


class Cluster:
    """A cluster that serves once it is constructed. `stop`, or the end of a `with` block, removes it with its data.

    Under `ottla run --chaos`, an instance without options stands for the cluster of that run, and never stops it.

    Raises `OttlaError` if the cluster does not start.
    """

    def __init__(self, **options: Unpack[Options]) -> None:
        of_chaos = "" if options else os.environ.get(CHAOS_VARIABLE, "")
        self._process = None if of_chaos else Process(_arguments(options))
        ready = self._process.ready if self._process else json.loads(of_chaos)
        self.bootstrap: str = ready["bootstrap"]
        """The addresses of the nodes, separated by commas."""
        self.user: str | None = ready["user"]
        """The user of the clients: that of the option `user`, or with `login` alone a super user."""
        self.password: str | None = ready["password"]
        self.admin_user: str | None = ready["admin_user"]
        """The name of a super user, if clients must log in."""
        self.admin_password: str | None = ready["admin_password"]
        self.console: str | None = ready["console"]
        self.schema_registry: str | None = ready["schema_registry"]
        self.pid: int = ready["pid"]
        self.faults = Faults(ready["faults"])

    def client_config(self, user: str | None = None, password: str | None = None) -> dict[str, str]:
        """Returns the address and the login as settings of confluent-kafka. The default user is `self.user`."""
        if (user is None) != (password is None):
            raise TypeError("pass both a user and a password, or neither")
        if user is None:
            user, password = self.user, self.password
        config = {"bootstrap.servers": self.bootstrap}
        if user is not None and password is not None:
            config |= {
                "security.protocol": "SASL_PLAINTEXT",
                "sasl.mechanism": "SCRAM-SHA-512",
                "sasl.username": user,
                "sasl.password": password,
            }
        return config

    def stop(self) -> None:
        """Returns when the process has ended. Does nothing the second time."""
        if self._process:
            self._process.stop()

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.stop()

    def __repr__(self) -> str:
        return f"<ottla.Cluster at {self.bootstrap}>"


def _arguments(options: Options) -> list[str]:
    if unknown := options.keys() - Options.__optional_keys__:
        raise TypeError(f"unknown option {min(unknown)!r}; the options are {', '.join(Options.__annotations__)}")
    arguments = [f"--nodes={options.get('nodes', 1)}"]
    if seed := options.get("seed"):
        arguments.append(f"--seed={os.fspath(seed)}")
    files = options.get("apply", [])
    for file in [files] if isinstance(files, str | os.PathLike) else files:
        arguments.append(f"--apply={os.fspath(file)}")
    if options.get("login") or "user" in options:
        arguments.append("--login")
    if "user" in options:
        arguments.append(f"--client-user={options['user']}")
    if options.get("console"):
        arguments.append("--console=0")
    for key, value in options.get("settings", {}).items():
        arguments.append(f"--set={key}={str(value).lower() if isinstance(value, bool) else value}")
    return arguments
