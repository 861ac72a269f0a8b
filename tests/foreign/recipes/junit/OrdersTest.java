import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNotNull;

import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** A test with Apache Kafka's own client, and one broker for all tests of the class. */
class OrdersTest {
    private static Process broker;
    private static String bootstrap;

    @BeforeAll
    static void startBroker() throws Exception {
        broker = new ProcessBuilder("ottla", "serve", "--temporary", "--stop-with-stdin", "--seed", "../seed.json")
                .redirectError(ProcessBuilder.Redirect.INHERIT)
                .start();
        String ready = broker.inputReader().readLine();
        assertNotNull(ready, "the broker did not start; its stderr has the reason");
        bootstrap = ready.replaceFirst(".*\"bootstrap\":\"([^\"]+)\".*", "$1");
    }

    @AfterAll
    static void stopBroker() throws Exception {
        broker.getOutputStream().close();
        broker.waitFor();
    }

    @Test
    @Timeout(50)
    void aGroupReadsTheSeedAndANewOrder() throws Exception {
        Map<String, Object> writing = Map.of("bootstrap.servers", bootstrap);
        try (var producer = new KafkaProducer<>(writing, new StringSerializer(), new StringSerializer())) {
            producer.send(new ProducerRecord<>("orders", "order-2", "{\"total\":7}")).get();
        }

        Map<String, Object> reading =
                Map.of("bootstrap.servers", bootstrap, "group.id", "test", "auto.offset.reset", "earliest");
        List<String> values = new ArrayList<>();
        try (var consumer = new KafkaConsumer<>(reading, new StringDeserializer(), new StringDeserializer())) {
            consumer.subscribe(List.of("orders"));
            while (values.size() < 2) {
                consumer.poll(Duration.ofSeconds(1)).forEach(record -> values.add(record.value()));
            }
        }
        assertEquals(List.of("{\"total\":12}", "{\"total\":7}"), values);
    }
}
