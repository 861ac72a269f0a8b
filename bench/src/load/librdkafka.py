"""A producer and a consumer of librdkafka, which librdkafka.rs starts and controls.

Each value begins with the number of its record and the time at which the record was due. Both programs print `ready`,
run until their standard input ends, and then write the latency of each record as 8 bytes of nanoseconds.
"""

import argparse
import os
import random
import struct
import sys
import threading
import time
from array import array
from concurrent.futures import Future
from typing import NamedTuple

from confluent_kafka import Consumer, KafkaError, KafkaException, Message, Producer

HEAD = struct.Struct("=qq")
# The producer wakes once for all records of a millisecond, so that it leaves the cores to the servers.
TICK_NS = 1_000_000
KEYS = 100_000
PATIENCE_SECONDS = 60


class Latencies:
    """The time from the moment at which each record was due until it was first seen, by the number of the record."""

    def __init__(self) -> None:
        self.by_number: dict[int, int] = {}

    def add(self, error: KafkaError | None, message: Message) -> None:
        if error is not None:
            raise KafkaException(error)
        number, due = HEAD.unpack_from(message.value())
        self.by_number.setdefault(number, time.monotonic_ns() - due)

    def write(self, total: int) -> None:
        missing = sum(number not in self.by_number for number in range(total))
        if missing:
            sys.exit(f"{missing} of {total} records did not arrive")
        sys.stdout.buffer.write(array("q", (self.by_number[number] for number in range(total))).tobytes())


class Input(NamedTuple):
    """The standard input, and the time of its end."""

    text: bytes
    time_ns: int


def whole_input() -> Future[Input]:
    """Returns the standard input, which is complete when the measurement ends or its process dies."""
    whole: Future[Input] = Future()
    # A thread that holds the lock of `sys.stdin` would make Python abort at its exit.
    chunks = iter(lambda: os.read(0, 64), b"")
    threading.Thread(target=lambda: whole.set_result(Input(b"".join(chunks), time.monotonic_ns())), daemon=True).start()
    return whole


def produce(options: argparse.Namespace) -> None:
    latencies = Latencies()
    producer = Producer(
        {
            "bootstrap.servers": options.bootstrap,
            "acks": "all",
            "linger.ms": options.linger_ms,
            "on_delivery": latencies.add,
        }
    )
    producer.list_topics(options.topic, timeout=PATIENCE_SECONDS)
    keys = [b"key-%d" % number for number in range(KEYS)]
    padding = random.Random(0).randbytes(options.value_bytes - HEAD.size)
    end = whole_input()
    begin, ticks, sent = time.monotonic_ns(), 0, 0
    print("ready", flush=True)
    # A producer that is late still sends all records that were due before the end.
    while not end.done() or begin + ticks * TICK_NS <= end.result().time_ns:
        due = begin + ticks * TICK_NS
        if (early := due - time.monotonic_ns()) > 0:
            time.sleep(early / 1e9)
        ticks += 1
        while sent < ticks * TICK_NS * options.per_second // 10**9:
            try:
                producer.produce(options.topic, HEAD.pack(sent, due) + padding, keys[sent % KEYS])
                sent += 1
            except BufferError:
                producer.poll(0.1)
        producer.poll(0)
    producer.flush(PATIENCE_SECONDS)
    latencies.write(sent)


def consume(options: argparse.Namespace) -> None:
    """Reads the topic as the only member of a group. The standard input has the number of records to expect."""
    latencies = Latencies()
    consumer = Consumer(
        {"bootstrap.servers": options.bootstrap, "group.id": options.topic, "auto.offset.reset": "earliest"}
    )

    def take() -> None:
        if (message := consumer.poll(0.1)) is not None:
            latencies.add(message.error(), message)

    consumer.subscribe([options.topic])
    deadline = time.monotonic() + PATIENCE_SECONDS
    while not consumer.assignment():
        if time.monotonic() > deadline:
            sys.exit("the consumer got no partitions")
        take()
    end = whole_input()
    print("ready", flush=True)
    while not end.done():
        take()
    total, deadline = int(end.result().text), time.monotonic() + PATIENCE_SECONDS
    while len(latencies.by_number) < total and time.monotonic() < deadline:
        take()
    consumer.close()
    latencies.write(total)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("role", choices=["produce", "consume"])
    parser.add_argument("bootstrap")
    parser.add_argument("topic")
    for name in ["per_second", "value_bytes", "linger_ms"]:
        parser.add_argument(name, type=int)
    options = parser.parse_args()
    (produce if options.role == "produce" else consume)(options)


if __name__ == "__main__":
    main()
