"""A producer with acks=all that remembers the fate of each record."""

import itertools
import threading
from collections import Counter

from cluster.machine import wait_until
from confluent_kafka import KafkaError, Message, Producer

from .release import Release

PARTITIONS = 10


class Load:
    """Produces to all partitions of a new topic. Without `retries`, the client reports each lack of replicas."""

    def __init__(self, release: Release, topic: str, *options: str, retries: bool) -> None:
        release.ottla("topic", "create", topic, f"--partitions={PARTITIONS}", *options)
        self.release, self.topic, self.is_idempotent = release, topic, retries
        self.acknowledged: list[set[str]] = [set() for _ in range(PARTITIONS)]
        self.errors: Counter[str] = Counter()
        self.longest_wait = 0.0
        config = {"bootstrap.servers": f"{release.host}:9092", "acks": "all", "log_level": 0}
        # The old address of a pod answers nothing.
        config |= {"socket.connection.setup.timeout.ms": 3000, "reconnect.backoff.max.ms": 1000}
        config |= {"enable.idempotence": retries, "retries": 2**31 - 1 if retries else 0}
        self.producer = Producer(config)
        self.stopped = threading.Event()
        self.thread = threading.Thread(target=self.produce, daemon=True)
        self.thread.start()

    def produce(self) -> None:
        for number in itertools.count():
            self.producer.produce(self.topic, str(number), partition=number % PARTITIONS, on_delivery=self.note)
            self.producer.poll(0)
            if self.stopped.wait(0.04):
                return

    def note(self, error: KafkaError | None, message: Message) -> None:
        if error:
            self.errors[error.name()] += 1
        else:
            self.acknowledged[message.partition()].add(message.value().decode())
            self.longest_wait = max(self.longest_wait, message.latency() or 0)

    def refused_for_lack_of_replicas(self) -> int:
        return self.errors["NOT_ENOUGH_REPLICAS"] + self.errors["NOT_ENOUGH_REPLICAS_AFTER_APPEND"]

    def wait_for_progress(self) -> None:
        before = [len(values) for values in self.acknowledged]
        wait_until("each partition takes records", lambda: all(len(v) > n for v, n in zip(self.acknowledged, before)))

    def stop(self) -> None:
        self.stopped.set()
        self.thread.join()
        assert self.producer.flush(120) == 0, "records are still on their way"

    def verify(self) -> int:
        """Checks that the topic has each acknowledged record, and returns their number."""
        stored = Counter(self.release.ottla("consume", self.topic).split())
        acknowledged = [value for values in self.acknowledged for value in values]
        lost = [value for value in acknowledged if value not in stored]
        assert acknowledged and not lost, f"lost in {self.topic}: {lost}"
        # After a change of the leader, librdkafka sends a batch again even without retries.
        assert not self.is_idempotent or max(stored.values()) == 1, f"repeated: {stored.most_common(5)}"
        return len(acknowledged)
