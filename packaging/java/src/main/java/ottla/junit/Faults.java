package ottla.junit;

import java.time.Duration;
import java.util.HashMap;
import java.util.Map;

/**
 * The faults of a cluster. The first three kinds wait for requests, and the others are done when the call returns.
 * Each method throws an {@link OttlaException} if the cluster refuses the fault.
 */
public final class Faults {
    private final String url;

    Faults(String url) {
        this.url = url;
    }

    public String url() {
        return url;
    }

    /** Answers requests with one of Kafka's errors, such as {@code NOT_ENOUGH_REPLICAS}. */
    public Fault error(String error, Requests requests) {
        return add("error", requests.with("error", error).fields());
    }

    /** Answers requests late. */
    public Fault delay(Duration delay, Requests requests) {
        return add("delay", requests.with("ms", delay.toMillis()).fields());
    }

    /** Carries requests out, and closes the connection in place of the response. */
    public Fault loseResponse(Requests requests) {
        return add("lose-response", requests.fields());
    }

    /** Closes the connections of clients to all nodes. */
    public Fault cutConnections() {
        return add("cut-connections", Map.of());
    }

    public Fault cutConnections(int node) {
        return add("cut-connections", Map.of("node", node));
    }

    public Fault stopNode(int node) {
        return add("stop-node", Map.of("node", node));
    }

    public Fault startNode(int node) {
        return add("start-node", Map.of("node", node));
    }

    /** Moves the leadership of a partition to a node that the cluster chooses. */
    public Fault moveLeader(String topic, int partition) {
        return add("move-leader", Map.of("topic", topic, "partition", partition));
    }

    public Fault moveLeader(String topic, int partition, int node) {
        return add("move-leader", Map.of("topic", topic, "partition", partition, "node", node));
    }

    public Fault rebalance(String group) {
        return add("rebalance", Map.of("group", group));
    }

    /** Forgets all faults, and starts the nodes that are stopped. */
    public void clear() {
        Http.exchange("DELETE", url, "");
    }

    private Fault add(String kind, Map<String, Object> fields) {
        var fault = new HashMap<>(fields);
        fault.put("kind", kind);
        Map<String, String> added = Http.exchange("POST", url, FlatJson.write(fault));
        return new Fault(url + "/" + added.get("id"), added.get("description"), Integer.parseInt(added.get("count")));
    }
}
