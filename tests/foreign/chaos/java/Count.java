import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Future;
import org.apache.kafka.clients.consumer.ConsumerRecords;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.KafkaException;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

/** Counts with Apache Kafka's own client, as ../../README.md describes. The argument is the group's protocol. */
class Count {
    static final int COUNT = 300;
    static final int STEP = 10;
    static final Duration WORK = Duration.ofMillis(50);

    void main(String[] arguments) throws Exception {
        writeNumbers();
        copyNumbers(arguments[0]);
    }

    Map<String, Object> with(Map<String, Object> settings) {
        var all = new HashMap<>(settings);
        all.put("bootstrap.servers", System.getenv("OTTLA_BOOTSTRAP"));
        return all;
    }

    KafkaProducer<String, String> producer(Map<String, Object> settings) {
        return new KafkaProducer<>(with(settings), new StringSerializer(), new StringSerializer());
    }

    void writeNumbers() throws Exception {
        try (var producer = producer(Map.of())) {
            List<Future<?>> deliveries = new ArrayList<>();
            for (int number = 0; number < COUNT; number++) {
                deliveries.add(producer.send(new ProducerRecord<>("numbers", number % 3, null, "" + number)));
                if (number % STEP == 0) {
                    Thread.sleep(WORK);
                }
            }
            for (var delivery : deliveries) {
                delivery.get();
            }
        }
    }

    void copyNumbers(String protocol) throws Exception {
        var group = with(Map.of("group.id", "copier", "group.protocol", protocol, "enable.auto.commit", false));
        group.putAll(Map.of("auto.offset.reset", "earliest", "max.poll.records", STEP));
        if (protocol.equals("classic")) {
            group.putAll(Map.of("heartbeat.interval.ms", 300, "session.timeout.ms", 6000));
        }
        try (var consumer = new KafkaConsumer<>(group, new StringDeserializer(), new StringDeserializer());
                var producer = producer(Map.of("transactional.id", "copier"))) {
            consumer.subscribe(List.of("numbers"));
            producer.initTransactions();
            var copied = new HashSet<String>();
            while (copied.size() < COUNT) {
                var records = consumer.poll(Duration.ofMillis(200));
                if (records.isEmpty()) {
                    continue;
                }
                producer.beginTransaction();
                try {
                    for (var one : records) {
                        producer.send(new ProducerRecord<>("copies", one.partition(), null, one.value()));
                    }
                    Thread.sleep(WORK);
                    producer.sendOffsetsToTransaction(records.nextOffsets(), consumer.groupMetadata());
                    producer.commitTransaction();
                    records.forEach(one -> copied.add(one.value()));
                } catch (KafkaException _) {
                    // After a fatal error this throws too.
                    producer.abortTransaction();
                    rewind(consumer, records);
                }
            }
        }
    }

    void rewind(KafkaConsumer<String, String> consumer, ConsumerRecords<String, String> records) {
        for (var partition : records.partitions()) {
            try {
                consumer.seek(partition, records.records(partition).getFirst().offset());
            } catch (IllegalStateException _) {
                // The partition is lost, and its next owner begins at the committed offset.
            }
        }
    }
}
