import java.io.PrintStream;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.Scanner;
import java.util.concurrent.locks.LockSupport;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.ByteBufferDeserializer;
import org.apache.kafka.common.serialization.ByteArraySerializer;
import org.apache.kafka.common.serialization.IntegerSerializer;

/**
 * A producer and a consumer of Apache Kafka, which java.rs starts with the size of a value and linger.ms.
 *
 * <p>Each line of the input is a step: address, topic, records a second, and the number of records. The program writes
 * one byte when the first record is due, and at the end the latency of each record as 8 bytes of nanoseconds. It exits
 * if a record is refused, missing or doubled.
 */
public final class Steps {
    /** The producer wakes once for all records of a millisecond, so that it leaves the cores to the server. */
    private static final long TICK_NS = 1_000_000;
    private static final long PATIENCE_NS = 60_000_000_000L;
    private static final PrintStream RESULTS = System.out;

    private record Step(String bootstrap, String topic, long perSecond, int records) {
        long dueNs(int number) {
            return number * 1_000_000_000L / perSecond / TICK_NS * TICK_NS;
        }
    }

    public static void main(String[] arguments) throws Exception {
        // The clients log to the standard output.
        System.setOut(System.err);
        Thread.setDefaultUncaughtExceptionHandler((thread, error) -> exitOn(error));
        byte[] value = new byte[Integer.parseInt(arguments[0])];
        new Random(0).nextBytes(value);
        for (var input = new Scanner(System.in); input.hasNext(); ) {
            RESULTS.write(run(new Step(input.next(), input.next(), input.nextLong(), input.nextInt()), value,
                    arguments[1]));
            RESULTS.flush();
        }
    }

    private static byte[] run(Step step, byte[] value, String lingerMs) throws InterruptedException {
        // Batches of the default size would be full long before the linger ends.
        Map<String, Object> writing =
                Map.of("bootstrap.servers", step.bootstrap, "linger.ms", lingerMs, "batch.size", 128 << 10);
        // A consumer that closes waits for its last fetch.
        Map<String, Object> reading = Map.of("bootstrap.servers", step.bootstrap, "group.id", step.topic,
                "auto.offset.reset", "earliest", "fetch.max.wait.ms", 50);
        var producer = new KafkaProducer<>(writing, new IntegerSerializer(), new ByteArraySerializer());
        var consumer = new KafkaConsumer<>(reading, new ByteBufferDeserializer(), new ByteBufferDeserializer());
        long deadline = System.nanoTime() + PATIENCE_NS;
        producer.partitionsFor(step.topic);
        consumer.subscribe(List.of(step.topic));
        while (consumer.assignment().isEmpty()) {
            check(System.nanoTime() < deadline, "the consumer got no partitions");
            consumer.poll(Duration.ofMillis(10));
        }
        consumer.assignment().forEach(consumer::position);
        RESULTS.write(0);
        RESULTS.flush();
        long begin = System.nanoTime();
        var sender = new Thread(() -> produce(producer, step, value, begin));
        sender.start();
        byte[] latencies = consume(consumer, step, begin);
        sender.join();
        producer.close();
        consumer.close();
        return latencies;
    }

    /** Sends each record when it is due, with its number as the key. */
    private static void produce(KafkaProducer<Integer, byte[]> producer, Step step, byte[] value, long begin) {
        for (int number = 0; number < step.records; number++) {
            for (long early; (early = begin + step.dueNs(number) - System.nanoTime()) > 0; ) {
                LockSupport.parkNanos(early);
            }
            producer.send(new ProducerRecord<>(step.topic, number, value), (metadata, error) -> exitOn(error));
        }
    }

    private static byte[] consume(KafkaConsumer<ByteBuffer, ByteBuffer> consumer, Step step, long begin) {
        var latencies = ByteBuffer.allocate(Long.BYTES * step.records);
        for (int missing = step.records; missing > 0; ) {
            var records = consumer.poll(Duration.ofMillis(100));
            long now = System.nanoTime() - begin;
            check(now < PATIENCE_NS, "a record did not arrive");
            for (var record : records) {
                int number = record.key().getInt();
                check(latencies.getLong(Long.BYTES * number) == 0, "a record arrived twice");
                latencies.putLong(Long.BYTES * number, now - step.dueNs(number));
            }
            missing -= records.count();
        }
        return latencies.array();
    }

    private static void check(boolean holds, String otherwise) {
        if (!holds) {
            throw new IllegalStateException(otherwise);
        }
    }

    private static void exitOn(Throwable error) {
        if (error != null) {
            error.printStackTrace();
            Runtime.getRuntime().halt(1);
        }
    }
}
