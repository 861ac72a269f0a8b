"""The Kafka module of Testcontainers for Python starts the image, and confluent-kafka uses the broker."""

import os
import time

from confluent_kafka import Consumer, Producer
from testcontainers.community.kafka import KafkaContainer

TIMEOUT_SECONDS = 60


def test_the_default_mode() -> None:
    check(KafkaContainer(os.environ["OTTLA_IMAGE"]))


def test_kraft_with_a_high_tag() -> None:
    check(KafkaContainer(os.environ["OTTLA_KRAFT_IMAGE"]).with_kraft())


def check(container: KafkaContainer) -> None:
    began = time.monotonic()
    with container as kafka:
        print(f"ready after {(time.monotonic() - began) * 1000:.0f} ms")
        created = kafka.exec(["ottla", "topic", "create", "orders"])
        assert created.exit_code == 0, created.output
        abort_and_commit(kafka.get_bootstrap_server())
        assert first_value_of_group(kafka.get_bootstrap_server()) == b"committed"
        errors = kafka.get_logs()[1].decode().splitlines()
        assert [line for line in errors if not line.startswith("{")] == [], "a script has complained"


def abort_and_commit(bootstrap: str) -> None:
    producer = Producer({"bootstrap.servers": bootstrap, "transactional.id": "test"})
    producer.init_transactions(TIMEOUT_SECONDS)
    producer.begin_transaction()
    producer.produce("orders", "aborted", partition=0)
    assert producer.flush(TIMEOUT_SECONDS) == 0
    producer.abort_transaction(TIMEOUT_SECONDS)
    producer.begin_transaction()
    producer.produce("orders", "committed", partition=0)
    producer.commit_transaction(TIMEOUT_SECONDS)


def first_value_of_group(bootstrap: str) -> bytes | None:
    with Consumer({"bootstrap.servers": bootstrap, "group.id": "test", "auto.offset.reset": "earliest"}) as consumer:
        consumer.subscribe(["orders"])
        record = consumer.poll(TIMEOUT_SECONDS)
        assert record is not None
        consumer.commit(message=record, asynchronous=False)
        return record.value()
