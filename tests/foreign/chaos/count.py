"""Counts with librdkafka, as ../README.md describes."""

import os
import time

from confluent_kafka import Consumer, KafkaError, KafkaException, Producer

COUNT, STEP, WORK_SECONDS = 300, 10, 0.05
CLUSTER = {"bootstrap.servers": os.environ["OTTLA_BOOTSTRAP"]}
# A request for offsets gets these while its group moves to another node. They are not marked as retriable.
MOVING = {KafkaError.NOT_COORDINATOR, KafkaError.COORDINATOR_NOT_AVAILABLE, KafkaError.COORDINATOR_LOAD_IN_PROGRESS}


def write_numbers():
    errors = []
    producer = Producer(CLUSTER | {"enable.idempotence": True, "on_delivery": lambda error, _: errors.append(error)})
    for number in range(COUNT):
        producer.produce("numbers", str(number), partition=number % 3)
        if number % STEP == 0:
            time.sleep(WORK_SECONDS)
    producer.flush()
    assert errors == [None] * COUNT, errors


def repeated(call, *arguments):
    """Repeats a call for as long as its error says so."""
    while True:
        try:
            return call(*arguments)
        except KafkaException as failure:
            if not failure.args[0].retriable() and failure.args[0].code() not in MOVING:
                raise


def next_records(consumer):
    events = consumer.consume(STEP, timeout=0.2)
    if any(event.error() and event.error().code() in MOVING for event in events):
        # librdkafka 2.16 never asks again for the offsets of a new assignment.
        consumer.unsubscribe()
        consumer.subscribe(["numbers"])
        return []
    return [event for event in events if not event.error()]


def copy_numbers():
    group = {"group.id": "copier", "enable.auto.commit": False, "auto.offset.reset": "earliest"}
    consumer = Consumer(CLUSTER | group | {"heartbeat.interval.ms": 300, "session.timeout.ms": 6000})
    producer = Producer(CLUSTER | {"transactional.id": "copier"})
    consumer.subscribe(["numbers"])
    repeated(producer.init_transactions)
    copied = set()
    while len(copied) < COUNT:
        records = next_records(consumer)
        if not records:
            continue
        positions, member = consumer.position(consumer.assignment()), consumer.consumer_group_metadata()
        producer.begin_transaction()
        try:
            for record in records:
                producer.produce("copies", record.value(), partition=record.partition())
            time.sleep(WORK_SECONDS)
            # The abort of librdkafka 2.16 hangs if it loses the connection with a batch under way.
            producer.flush()
            repeated(producer.send_offsets_to_transaction, positions, member)
            repeated(producer.commit_transaction)
            copied.update(record.value() for record in records)
        except KafkaException as failure:
            if not failure.args[0].txn_requires_abort():
                raise
            repeated(producer.abort_transaction)
            for partition in repeated(consumer.committed, consumer.assignment()):
                # Not OFFSET_BEGINNING: if librdkafka 2.16 loses the partition while it looks that up, it fetches
                # although it has stopped, and so returns records twice after the next assignment.
                partition.offset = max(partition.offset, 0)
                consumer.seek(partition)
    consumer.close()


write_numbers()
copy_numbers()
