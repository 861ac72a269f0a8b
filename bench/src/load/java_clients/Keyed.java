import java.io.PrintStream;
import java.util.HashMap;
import java.util.Map;
import java.util.Random;
import java.util.Scanner;
import java.util.concurrent.locks.LockSupport;
import org.HdrHistogram.Histogram;
import org.HdrHistogram.Recorder;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.ByteArraySerializer;
import org.apache.kafka.common.serialization.LongSerializer;

/**
 * A producer of keyed records at a fixed rate, because kafka-producer-perf-test sends no keys. Its arguments are the
 * topic, the records a second, the size of a value, and configs as KEY=VALUE.
 *
 * <p>The input line "reset" forgets the latencies so far. Any other line prints their p50, p99, p99.9 and maximum in
 * microseconds. A latency lasts from the time at which a record was due until its acknowledgement. The program ends
 * with its input, and fails if a record is refused.
 */
public final class Keyed {
    /** The producer wakes once for all records of a millisecond, so that it leaves the cores to the server. */
    private static final long TICK_NS = 1_000_000;
    private static final Recorder LATENCIES = new Recorder(3);
    private static volatile boolean hasEnded;

    public static void main(String[] arguments) {
        PrintStream results = System.out;
        // The client logs to the standard output.
        System.setOut(System.err);
        Map<String, Object> configs = new HashMap<>();
        for (int index = 3; index < arguments.length; index++) {
            String[] config = arguments[index].split("=", 2);
            configs.put(config[0], config[1]);
        }
        byte[] value = new byte[Integer.parseInt(arguments[2])];
        new Random(0).nextBytes(value);
        Thread.ofPlatform().daemon().start(() -> report(results));
        long perSecond = Long.parseLong(arguments[1]);
        try (var producer = new KafkaProducer<>(configs, new LongSerializer(), new ByteArraySerializer())) {
            producer.partitionsFor(arguments[0]);
            long begin = System.nanoTime();
            for (long number = 0; !hasEnded; number++) {
                long due = begin + number * 1_000_000_000L / perSecond / TICK_NS * TICK_NS;
                for (long early; (early = due - System.nanoTime()) > 0; ) {
                    LockSupport.parkNanos(early);
                }
                producer.send(new ProducerRecord<>(arguments[0], number, value), (_, error) -> note(due, error));
            }
        }
    }

    private static void note(long due, Exception error) {
        if (error != null) {
            error.printStackTrace();
            Runtime.getRuntime().halt(1);
        }
        LATENCIES.recordValue((System.nanoTime() - due) / 1000);
    }

    private static void report(PrintStream results) {
        var all = new Histogram(3);
        for (var input = new Scanner(System.in); input.hasNextLine(); ) {
            String line = input.nextLine();
            all.add(LATENCIES.getIntervalHistogram());
            if (line.equals("reset")) {
                all.reset();
            } else {
                results.println(all.getValueAtPercentile(50) + " " + all.getValueAtPercentile(99) + " "
                        + all.getValueAtPercentile(99.9) + " " + all.getMaxValue());
            }
        }
        hasEnded = true;
    }
}
