"""Charges each order, and then commits it."""

import os

from confluent_kafka import Consumer, KafkaException

settings = {"group.id": "billing", "enable.auto.commit": False, "auto.offset.reset": "earliest"}
consumer = Consumer(settings | {"bootstrap.servers": os.environ["OTTLA_BOOTSTRAP"]})
consumer.subscribe(["orders"])
charged, committed = [], None
while committed != b"order-3":
    order = consumer.poll()
    if order.error():
        continue
    charged.append(order.key().decode())
    try:
        consumer.commit(order, asynchronous=False)
        committed = order.key()
    except KafkaException:
        print("no commit; the next one will cover this order too")
consumer.close()
assert charged == ["order-1", "order-2", "order-3"], charged
