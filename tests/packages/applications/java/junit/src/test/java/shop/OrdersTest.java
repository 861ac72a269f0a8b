package shop;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.StringSerializer;
import org.junit.jupiter.api.Test;
import ottla.junit.Ottla;
import ottla.junit.OttlaCluster;
import ottla.junit.Requests;

@Ottla(seed = "../seed.json")
class OrdersTest {
    @Test
    void anOrderIsStoredOnceAlthoughItsAcknowledgementIsLost(OttlaCluster ottla) throws Exception {
        var fault = ottla.faults().loseResponse(Requests.next().named("Produce").topic("orders"));
        var text = new StringSerializer();
        try (var producer = new KafkaProducer<>(ottla.clientProperties(), text, text)) {
            assertEquals(1, producer.send(new ProducerRecord<>("orders", "{\"total\":7}")).get().offset());
        }
        assertTrue(fault.wasMet());
    }
}
