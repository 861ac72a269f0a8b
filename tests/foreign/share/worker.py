"""A worker of a share group with confluent-kafka: `worker.py HOST:PORT GROUP TOPIC`. ../README.md lists the jobs."""

import json
import sys
from typing import Any

from confluent_kafka import AcknowledgeType, KafkaException, Message, ShareConsumer


class Worker:
    def __init__(self, bootstrap: str, group: str, topic: str) -> None:
        config = {"bootstrap.servers": bootstrap, "group.id": group, "share.acknowledgement.mode": "explicit"}
        self.consumer = ShareConsumer(config)
        self.consumer.subscribe([topic])
        self.held: list[Message] = []

    def poll(self) -> list[dict[str, Any]]:
        self.held = list(self.consumer.poll(0.2))
        return [described(message) for message in self.held]

    def acknowledge(self, types: list[str]) -> None:
        for message, name in zip(self.held, types, strict=True):
            self.consumer.acknowledge(message, AcknowledgeType[name.upper()])
        for error in self.consumer.commit_sync().values():
            if error is not None:
                raise error

    def close(self) -> None:
        self.consumer.close()

    def answer(self, job: dict[str, Any]) -> dict[str, Any]:
        op = job.pop("op")
        if op == "renew":
            return {"unsupported": "librdkafka has no type for it"}
        try:
            return {"ok": getattr(self, op)(**job)}
        except Exception as error:
            return {"error": repr(error)}


def described(message: Message) -> dict[str, Any]:
    if message.error() is not None:
        raise KafkaException(message.error())
    value = (message.value() or b"").decode()
    return {"offset": message.offset(), "value": value, "deliveries": message.delivery_count()}


if __name__ == "__main__":
    worker = Worker(*sys.argv[1:])
    for line in sys.stdin:
        print(json.dumps(worker.answer(json.loads(line))), flush=True)
