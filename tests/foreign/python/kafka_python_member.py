"""A group member with kafka-python."""

import time

from kafka import ConsumerRebalanceListener, KafkaConsumer, OffsetAndMetadata, TopicPartition
from kafka.coordinator.assignors.cooperative_sticky import CooperativeStickyAssignor
from kafka.coordinator.assignors.range import RangePartitionAssignor
from kafka.coordinator.assignors.roundrobin import RoundRobinPartitionAssignor
from kafka.coordinator.assignors.sticky.sticky_assignor import StickyPartitionAssignor
from kafka.coordinator.consumer import ConsumerCoordinator
from kafka.errors import KafkaError

from events import Positions, next_word, places, say, words, work

ASSIGNORS = {
    "range": RangePartitionAssignor,
    "roundrobin": RoundRobinPartitionAssignor,
    "sticky": StickyPartitionAssignor,
    "cooperative-sticky": CooperativeStickyAssignor,
}


class Listener(ConsumerRebalanceListener):
    def __init__(self, read):
        self.read = read
        self.consumer = None

    def on_partitions_assigned(self, assigned):
        generation = self.consumer._coordinator.generation()
        # The client calls this method before the generation is stable, and generation() returns None until then.
        generation = generation or self.consumer._coordinator._generation
        say("assigned", partitions=places(assigned), generation=generation.generation_id, member=generation.member_id)

    def on_partitions_revoked(self, revoked):
        self.read.forget(places(revoked))
        say("revoked", partitions=places(revoked))

    def on_partitions_lost(self, lost):
        self.read.forget(places(lost))
        say("lost", partitions=places(lost))


def run(asked):
    given, read = words(), Positions()
    listener = Listener(read)
    consumer = listener.consumer = KafkaConsumer(
        bootstrap_servers=asked["bootstrap"],
        group_id=asked["group"],
        group_instance_id=asked["instance"] or None,
        partition_assignment_strategy=[ASSIGNORS[asked["assignor"]]],
        session_timeout_ms=asked["session_ms"],
        heartbeat_interval_ms=asked["session_ms"] // 10,
        enable_auto_commit=False,
        auto_offset_reset="earliest",
        max_poll_records=asked["max_records"],
    )
    finish_joins(consumer._coordinator)
    consumer.subscribe(asked["topics"], listener=listener)
    # A leader that assigns before it has the metadata of its topics asks for another rebalance when that arrives.
    for topic in asked["topics"]:
        consumer.partitions_for_topic(topic)
    while (word := next_word(given)) != "close":
        if word == "commit":
            commit(consumer, read)
        polled = consumer.poll(timeout_ms=100)
        for records in polled.values():
            for record in records:
                read.record(record.topic, record.partition, record.offset, record.value)
        if polled:
            work(asked)
            if asked["commit"] == "each":
                commit(consumer, read)
    consumer.close()


def finish_joins(coordinator: ConsumerCoordinator) -> None:
    """Works around two faults of kafka-python 3.0.13 with a join that outlasts a poll. If it ends between two polls, the
    client drops its result and causes another rebalance. If changed metadata has caused it, the client forgets it: it
    never reads its assignment, and sends no heartbeats. So no join ends with the timeout of its poll."""
    join = coordinator.join_group_async
    coordinator.join_group_async = lambda timeout_ms=None: join(timeout_ms=None)


def commit(consumer, read):
    taken, began = read.take(), time.monotonic_ns()
    offsets = {TopicPartition(*place): OffsetAndMetadata(offset, "", -1) for place, offset in taken.items()}
    try:
        if offsets:
            consumer.commit(offsets)
        say("committed", offsets=read.said(taken), began=began)
    except KafkaError as error:
        say("refused", message=f"{type(error).__name__}: {error}")
