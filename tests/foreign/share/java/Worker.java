import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.node.ArrayNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import org.apache.kafka.clients.consumer.AcknowledgeType;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.KafkaShareConsumer;
import org.apache.kafka.common.KafkaException;
import org.apache.kafka.common.serialization.StringDeserializer;

/** A worker of a share group with kafka-clients: `Worker HOST:PORT GROUP TOPIC`. ../../README.md describes the jobs. */
public final class Worker {
    private static final ObjectMapper JSON = new ObjectMapper();

    private final KafkaShareConsumer<String, String> consumer;
    private final List<ConsumerRecord<String, String>> held = new ArrayList<>();

    private Worker(String bootstrap, String group, String topic) {
        Map<String, Object> config =
            Map.of("bootstrap.servers", bootstrap, "group.id", group, "share.acknowledgement.mode", "explicit");
        consumer = new KafkaShareConsumer<>(config, new StringDeserializer(), new StringDeserializer());
        consumer.subscribe(List.of(topic));
    }

    public static void main(String[] args) throws IOException {
        // Libraries that print must use stderr, because stdout is for the responses.
        PrintStream out = System.out;
        System.setOut(System.err);
        Worker worker = new Worker(args[0], args[1], args[2]);
        BufferedReader in = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
        for (String line = in.readLine(); line != null; line = in.readLine()) {
            out.println(worker.answer(JSON.readTree(line)));
            out.flush();
        }
        Runtime.getRuntime().halt(0);
    }

    private ObjectNode answer(JsonNode job) {
        ObjectNode answer = JSON.createObjectNode().putNull("ok");
        try {
            switch (job.get("op").asText()) {
                case "poll" -> answer.set("ok", poll());
                case "acknowledge" -> acknowledge(job.get("types"));
                case "renew" -> renew();
                case "close" -> consumer.close();
                default -> throw new IllegalArgumentException("there is no job " + job);
            }
            return answer;
        } catch (RuntimeException error) {
            return JSON.createObjectNode().put("error", error.toString());
        }
    }

    private ArrayNode poll() {
        held.clear();
        consumer.poll(Duration.ofMillis(200)).forEach(held::add);
        ArrayNode records = JSON.createArrayNode();
        for (ConsumerRecord<String, String> record : held) {
            records.addObject().put("offset", record.offset()).put("value", record.value())
                .put("deliveries", record.deliveryCount().orElseThrow());
        }
        return records;
    }

    private void acknowledge(JsonNode types) {
        for (int at = 0; at < held.size(); at++) {
            consumer.acknowledge(held.get(at), AcknowledgeType.valueOf(types.get(at).asText().toUpperCase(Locale.ROOT)));
        }
        commit();
    }

    private void renew() {
        held.forEach(record -> consumer.acknowledge(record, AcknowledgeType.RENEW));
        commit();
        // The client returns renewed records from a poll once more, and takes their acknowledgements only then.
        ArrayNode renewed = poll();
        while (renewed.isEmpty()) {
            renewed = poll();
        }
    }

    private void commit() {
        for (Optional<KafkaException> error : consumer.commitSync().values()) {
            if (error.isPresent()) {
                throw error.get();
            }
        }
    }
}
