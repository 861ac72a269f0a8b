"""The fixtures for pytest, which finds this module through the wheel's entry point."""

from collections.abc import Iterator

import pytest

from ottla import Cluster, Options


def pytest_configure(config: pytest.Config) -> None:
    config.addinivalue_line("markers", "ottla(**options): give the test a cluster of its own, with these options")


@pytest.fixture(scope="session")
def ottla_options() -> Options:
    """The options of all clusters. Override this fixture in `conftest.py`."""
    return {}


@pytest.fixture(scope="session")
def ottla_session(ottla_options: Options) -> Iterator[Cluster]:
    """The cluster that the tests share, for fixtures with a wider scope than one test."""
    with Cluster(**ottla_options) as cluster:
        yield cluster


@pytest.fixture
def ottla(request: pytest.FixtureRequest, ottla_options: Options) -> Iterator[Cluster]:
    """The shared cluster, whose faults are cleared after the test. With the mark `ottla`, a new cluster."""
    if mark := request.node.get_closest_marker("ottla"):
        # Without any option, the test would get the shared cluster of `ottla run --chaos`.
        with Cluster(*mark.args, **{"nodes": 1, **ottla_options, **mark.kwargs}) as cluster:
            yield cluster
    else:
        shared: Cluster = request.getfixturevalue("ottla_session")
        yield shared
        shared.faults.clear()
