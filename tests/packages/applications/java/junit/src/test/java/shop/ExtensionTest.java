package shop;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertInstanceOf;
import static org.junit.jupiter.api.Assertions.assertNotSame;
import static org.junit.jupiter.api.Assertions.assertSame;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ExecutionException;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.InvalidRecordException;
import org.apache.kafka.common.errors.RecordTooLargeException;
import org.apache.kafka.common.errors.TopicAuthorizationException;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;
import org.junit.jupiter.api.Nested;
import org.junit.jupiter.api.RepeatedTest;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.function.Executable;
import ottla.junit.Ottla;
import ottla.junit.OttlaCluster;
import ottla.junit.OttlaException;
import ottla.junit.Requests;

/** The options, the sharing of clusters, and each kind of fault. */
@Ottla(login = true, apply = "../shop.yaml")
@Timeout(120)
class ExtensionTest {
    private final OttlaCluster ottla;

    ExtensionTest(OttlaCluster ottla) {
        this.ottla = ottla;
    }

    @Test
    void aUserHasOnlyTheRightsOfItsAcls() throws Exception {
        var shop = ottla.clientProperties("shop", System.getenv("SHOP_PASSWORD"));
        send(shop, "orders");
        assertSendFails(TopicAuthorizationException.class, shop, "payments");
        send(ottla.clientProperties(), "payments");
    }

    @RepeatedTest(2)
    void noFaultOutlivesItsTest() throws Exception {
        send(ottla.clientProperties(), "orders");
        var fault = ottla.faults().error("INVALID_RECORD", Requests.next(2).named("Produce"));
        assertSendFails(InvalidRecordException.class, ottla.clientProperties(), "orders");
        assertEquals(1, fault.timesMet());
        assertFalse(fault.wasMet());
    }

    @Test
    void aDelayWaitsForARequest() throws Exception {
        var fault = ottla.faults().delay(Duration.ofMillis(200), Requests.next().named("Produce"));
        send(ottla.clientProperties(), "orders");
        assertTrue(fault.wasMet());
    }

    @Test
    void aRefusedFaultHasTheReason() {
        assertRefused("NO \"SUCH\" é\\", () -> ottla.faults().error("NO \"SUCH\" é\\", Requests.next().group("g")));
    }

    @Test
    void aFailedStartHasTheReason() {
        assertRefused("missing.json", () -> OttlaCluster.start("--seed=missing.json"));
    }

    @Test
    void faultsChangeAClusterThatEndsWithItsBlock() {
        long pid;
        try (var own = OttlaCluster.start("--nodes=3", "--seed=../seed.json")) {
            pid = own.pid();
            var properties = own.clientProperties();
            properties.putAll(Map.of("group.id", "test", "auto.offset.reset", "earliest"));
            try (var consumer = new KafkaConsumer<>(properties, new StringDeserializer(), new StringDeserializer())) {
                consumer.subscribe(List.of("orders"));
                assertEquals(1, consumer.poll(Duration.ofSeconds(60)).count());
                assertTrue(own.faults().rebalance("test").wasMet());
            }
            assertTrue(own.faults().moveLeader("orders", 0).wasMet());
            assertRefused("77", () -> own.faults().moveLeader("orders", 0, 77));
            assertTrue(own.faults().cutConnections().wasMet());
            assertTrue(own.faults().cutConnections(1).wasMet());
            assertTrue(own.faults().stopNode(2).wasMet());
            assertTrue(own.faults().startNode(2).wasMet());
        }
        assertTrue(ProcessHandle.of(pid).isEmpty());
    }

    @Nested
    class WithoutAnAnnotation {
        @Test
        void hasTheClusterOfTheOuterClass(OttlaCluster inner) {
            assertSame(ottla, inner);
        }
    }

    @Nested
    @Ottla(login = true, apply = "../shop.yaml", name = "another")
    class WithAName {
        @Test
        void hasAnotherCluster(OttlaCluster inner) {
            assertNotSame(ottla, inner);
        }
    }

    @Nested
    @Ottla(nodes = 2, console = true, settings = "message.max.bytes=100")
    class WithOtherOptions {
        @Test
        void theOptionsReachTheBroker(OttlaCluster inner) {
            assertEquals(2, inner.bootstrap().split(",").length);
            assertTrue(inner.console().isPresent() && inner.schemaRegistry().isPresent() && inner.user().isEmpty());
            assertSendFails(RecordTooLargeException.class, inner.clientProperties(), "new");
        }
    }

    private static void send(Map<String, Object> properties, String topic) throws Exception {
        try (var producer = new KafkaProducer<>(properties, new StringSerializer(), new StringSerializer())) {
            producer.send(new ProducerRecord<>(topic, "value".repeat(100))).get();
        }
    }

    private static void assertSendFails(Class<?> reason, Map<String, Object> properties, String topic) {
        assertInstanceOf(reason, assertThrows(ExecutionException.class, () -> send(properties, topic)).getCause());
    }

    private static void assertRefused(String reason, Executable call) {
        String message = assertThrows(OttlaException.class, call).getMessage();
        assertTrue(message.contains(reason), message);
    }
}
