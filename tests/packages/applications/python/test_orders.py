import pytest
from confluent_kafka import Consumer, Producer


@pytest.mark.ottla(seed="../seed.json")
def test_an_order_is_stored_once_although_its_acknowledgement_is_lost(ottla):
    fault = ottla.faults.lose_response(request="Produce", topic="orders")
    producer = Producer(ottla.client_config() | {"enable.idempotence": True})
    producer.produce("orders", key="order-2")
    producer.produce("orders", key="order-3")
    assert producer.flush(30) == 0
    assert fault.was_met()

    with Consumer(ottla.client_config() | {"group.id": "test", "auto.offset.reset": "earliest"}) as consumer:
        consumer.subscribe(["orders"])
        keys = [record.key() for record in consumer.consume(3, timeout=30)]
    assert keys == [b"order-1", b"order-2", b"order-3"]
