"""A test with confluent-kafka."""

from confluent_kafka import Consumer, Producer


def test_a_group_reads_the_seed_and_a_new_order(bootstrap: str) -> None:
    producer = Producer({"bootstrap.servers": bootstrap})
    producer.produce("orders", key="order-2", value='{"total":7}')
    assert producer.flush(30) == 0

    consumer = Consumer({"bootstrap.servers": bootstrap, "group.id": "test", "auto.offset.reset": "earliest"})
    consumer.subscribe(["orders"])
    values = [record.value() for record in consumer.consume(2, timeout=30)]
    consumer.close()
    assert values == [b'{"total":12}', b'{"total":7}']
