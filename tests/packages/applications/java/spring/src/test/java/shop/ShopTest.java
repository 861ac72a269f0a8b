package shop;

import static java.util.concurrent.TimeUnit.SECONDS;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import org.junit.jupiter.api.Test;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.boot.test.context.SpringBootTest;
import org.springframework.kafka.core.KafkaTemplate;
import ottla.junit.Ottla;
import ottla.junit.OttlaCluster;
import ottla.junit.Requests;

@SpringBootTest
@Ottla(login = true, apply = "../shop.yaml")
class ShopTest {
    @Autowired KafkaTemplate<String, String> kafka;
    @Autowired Shop shop;

    @Test
    void anOrderArrivesAlthoughTheBrokerRefusesItTwice(OttlaCluster ottla) throws Exception {
        var fault = ottla.faults().error("NOT_ENOUGH_REPLICAS", Requests.next(2).named("Produce"));
        kafka.send("orders", "order-2");
        assertEquals("order-2", shop.orders.poll(60, SECONDS));
        assertTrue(fault.wasMet());
    }
}
