"""The fixtures, the options, and each kind of fault."""

import json
import multiprocessing
import os
import time
from http.client import HTTPConnection
from pathlib import Path

import pytest
from confluent_kafka import Consumer, KafkaError, Producer
from confluent_kafka.admin import AdminClient
from ottla import Cluster, OttlaError

pytest_plugins = ["pytester"]


def send(config, topic):
    """Returns the error code of one record, or None."""
    errors = []
    producer = Producer(config | {"retries": 0})
    producer.produce(topic, b"value", on_delivery=lambda error, _: errors.append(error and error.code()))
    producer.flush(30)
    [error] = errors
    return error


def test_tests_share_a_cluster_with_the_options_of_conftest_but_not_its_faults(pytester):
    pytester.makeconftest("""
        import pytest

        @pytest.fixture(scope="session")
        def ottla_options():
            return {"nodes": 2}
    """)
    pytester.makepyfile("""
        import pytest
        from confluent_kafka import Producer

        def test_leaves_a_fault(ottla):
            ottla.faults.error("INVALID_RECORD", request="Produce")

        def test_meets_no_fault(ottla, ottla_session):
            assert ottla is ottla_session
            errors = []
            producer = Producer(ottla.client_config())
            producer.produce("new", on_delivery=lambda error, _: errors.append(error))
            producer.flush(30)
            assert errors == [None]

        @pytest.mark.ottla(console=True)
        def test_has_its_own(ottla, ottla_session):
            assert ottla is not ottla_session and ottla.console and ottla.bootstrap.count(",") == 1
    """)
    pytester.runpytest_subprocess("--strict-markers").assert_outcomes(passed=3)


@pytest.mark.ottla(login=True, apply=Path("../shop.yaml"))
def test_a_user_has_only_the_rights_of_its_acls(ottla):
    shop = ottla.client_config("shop", os.environ["SHOP_PASSWORD"])
    assert send(shop, "orders") is None
    assert send(shop, "payments") == KafkaError.TOPIC_AUTHORIZATION_FAILED
    assert send(ottla.client_config(), "payments") is None


@pytest.mark.ottla(user="shop", apply="../shop.yaml")
def test_the_option_user_takes_the_place_of_the_super_user(ottla):
    assert send(ottla.client_config(), "orders") is None
    assert send(ottla.client_config(), "payments") == KafkaError.TOPIC_AUTHORIZATION_FAILED
    assert send(ottla.client_config(ottla.admin_user, ottla.admin_password), "payments") is None


@pytest.mark.ottla(console=True, settings={"auto.create.topics.enable": False})
def test_settings_and_the_console_reach_the_broker(ottla):
    admin = AdminClient(ottla.client_config() | {"allow.auto.create.topics": True})
    assert admin.list_topics("new", timeout=30).topics["new"].error.code() == KafkaError.UNKNOWN_TOPIC_OR_PART
    address, _, path = ottla.schema_registry.removeprefix("http://").partition("/")
    registry = HTTPConnection(address)
    registry.request("GET", f"/{path}/subjects".replace("//", "/"))
    assert json.load(registry.getresponse()) == []
    registry.close()


@pytest.mark.ottla(seed="../seed.json")
def test_faults_wait_for_requests(ottla):
    error = ottla.faults.error("INVALID_RECORD", request="Produce", topic="orders", count=2)
    assert send(ottla.client_config(), "orders") == KafkaError.INVALID_RECORD
    assert (error.times_met(), error.was_met()) == (1, False)
    assert send(ottla.client_config(), "orders") == KafkaError.INVALID_RECORD
    assert error.was_met()

    delay = ottla.faults.delay(1500, request="Produce")
    start = time.monotonic()
    assert send(ottla.client_config(), "orders") is None
    assert time.monotonic() - start >= 1.5 and delay.was_met()


@pytest.mark.ottla(nodes=3, seed="../seed.json")
def test_faults_change_the_cluster(ottla):
    def leader():
        return AdminClient(ottla.client_config()).list_topics("orders", 30).topics["orders"].partitions[0].leader

    node = leader() % 3 + 1
    assert ottla.faults.move_leader("orders", node=node).was_met()
    assert leader() == node
    with Consumer(ottla.client_config() | {"group.id": "test", "auto.offset.reset": "earliest"}) as consumer:
        consumer.subscribe(["orders"])
        assert consumer.poll(30).key() == b"order-1"
        assert ottla.faults.rebalance("test").was_met()
    assert ottla.faults.cut_connections().was_met()
    assert ottla.faults.stop_node(2).was_met()
    assert ottla.faults.start_node(2).was_met()


def test_a_refused_fault_has_the_reason(ottla):
    with pytest.raises(OttlaError, match="NO_SUCH_ERROR"):
        ottla.faults.error("NO_SUCH_ERROR", request="Produce")


def test_a_failed_start_has_the_reason():
    with pytest.raises(OttlaError, match="did not start.*missing.json"):
        Cluster(seed="missing.json")
    with pytest.raises(TypeError, match="unknown option 'node'"):
        Cluster(node=3)


@pytest.mark.filterwarnings("ignore:.*use of fork:DeprecationWarning")
def test_a_cluster_stops_cleanly_although_a_fork_holds_its_pipe():
    with Cluster() as cluster, multiprocessing.get_context("fork").Pool(1):
        start = time.monotonic()
        cluster.stop()
        assert time.monotonic() - start < 20 and not Path(f"/proc/{cluster.pid}").exists()
    with pytest.raises(OttlaError, match="did not answer"):
        cluster.faults.clear()
