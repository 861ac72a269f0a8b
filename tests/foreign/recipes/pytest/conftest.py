"""A broker for all tests of a session."""

import json
import subprocess
from collections.abc import Iterator

import pytest


@pytest.fixture(scope="session")
def bootstrap() -> Iterator[str]:
    command = ["ottla", "serve", "--temporary", "--stop-with-stdin", "--seed", "../seed.json"]
    # The end of the block closes the broker's stdin, and waits until the broker has stopped.
    with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE) as broker:
        ready = broker.stdout.readline()
        assert ready, "the broker did not start; its stderr has the reason"
        yield json.loads(ready)["bootstrap"]
