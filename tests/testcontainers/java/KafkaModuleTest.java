import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.testcontainers.DockerClientFactory;
import org.testcontainers.containers.GenericContainer;
import org.testcontainers.containers.Network;
import org.testcontainers.containers.startupcheck.OneShotStartupCheckStrategy;
import org.testcontainers.kafka.ConfluentKafkaContainer;
import org.testcontainers.kafka.KafkaContainer;
import org.testcontainers.utility.DockerImageName;

/** The Kafka containers of Testcontainers for Java start the image, and Apache Kafka's client uses the broker. */
@Timeout(120)
class KafkaModuleTest {
    private static final DockerImageName IMAGE = DockerImageName.parse(System.getenv("OTTLA_IMAGE"));
    private static final DockerImageName AS_APACHE = IMAGE.asCompatibleSubstituteFor("apache/kafka");
    private static final DockerImageName AS_CONFLUENT = IMAGE.asCompatibleSubstituteFor("confluentinc/cp-kafka");

    /** Keeps the first connection to Podman out of the times that the tests print. */
    @BeforeAll
    static void connect() {
        DockerClientFactory.instance().client();
    }

    @Test
    void kafkaContainer() throws Exception {
        try (var kafka = new KafkaContainer(AS_APACHE)) {
            start(kafka);
            var created = kafka.execInContainer("ottla", "topic", "create", "orders", "--bootstrap", "localhost:9093");
            assertEquals(0, created.getExitCode(), created.getStderr());
            checkClients(kafka.getBootstrapServers());
        }
    }

    @Test
    void confluentKafkaContainer() throws Exception {
        try (var kafka = new ConfluentKafkaContainer(AS_CONFLUENT)) {
            start(kafka);
            checkClients(kafka.getBootstrapServers());
        }
    }

    @Test
    @SuppressWarnings("deprecation")
    void deprecatedKafkaContainerWithEmbeddedZooKeeper() throws Exception {
        try (var kafka = new org.testcontainers.containers.KafkaContainer(AS_CONFLUENT)) {
            start(kafka);
            checkClients(kafka.getBootstrapServers());
        }
    }

    @Test
    void anotherContainerUsesAnAddedListener() {
        try (var network = Network.newNetwork();
                var kafka = new KafkaContainer(AS_APACHE);
                var client = new GenericContainer<>(IMAGE)) {
            start(kafka.withNetwork(network).withListener("kafka:19092"));
            client.withNetwork(network)
                    .withCommand("topic", "create", "orders", "--bootstrap", "kafka:19092")
                    .withStartupCheckStrategy(new OneShotStartupCheckStrategy())
                    .start();
            assertTrue(client.getLogs().contains("orders"), client.getLogs());
        }
    }

    private static void start(GenericContainer<?> kafka) {
        var began = Instant.now();
        kafka.start();
        long millis = Duration.between(began, Instant.now()).toMillis();
        IO.println(kafka.getClass().getName() + ": ready after " + millis + " ms");
    }

    /** Checks that a group reads a committed transaction, and not the aborted one before it. */
    private static void checkClients(String bootstrap) throws Exception {
        Map<String, Object> writing = Map.of("bootstrap.servers", bootstrap, "transactional.id", "test");
        try (var producer = new KafkaProducer<>(writing, new StringSerializer(), new StringSerializer())) {
            producer.initTransactions();
            producer.beginTransaction();
            producer.send(new ProducerRecord<>("orders", 0, null, "aborted")).get();
            producer.abortTransaction();
            producer.beginTransaction();
            producer.send(new ProducerRecord<>("orders", 0, null, "committed"));
            producer.commitTransaction();
        }

        Map<String, Object> reading = Map.of(
                "bootstrap.servers", bootstrap,
                "group.id", "test",
                "auto.offset.reset", "earliest",
                "isolation.level", "read_committed");
        List<String> values = new ArrayList<>();
        try (var consumer = new KafkaConsumer<>(reading, new StringDeserializer(), new StringDeserializer())) {
            consumer.subscribe(List.of("orders"));
            consumer.poll(Duration.ofSeconds(60)).forEach(record -> values.add(record.value()));
            consumer.commitSync();
        }
        assertEquals(List.of("committed"), values);
    }
}
