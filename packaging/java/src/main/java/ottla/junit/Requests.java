package ottla.junit;

import java.util.HashMap;
import java.util.Map;

/**
 * The next requests that a fault applies to, such as {@code Requests.next(2).named("Produce").topic("orders")}. At
 * least one of the name, the topic and the group is needed.
 */
public final class Requests {
    private final Map<String, Object> fields;

    private Requests(Map<String, Object> fields) {
        this.fields = fields;
    }

    public static Requests next() {
        return next(1);
    }

    public static Requests next(int count) {
        return new Requests(Map.of("count", count));
    }

    /** Selects requests by Kafka's name for them, such as {@code Produce}. */
    public Requests named(String request) {
        return with("request", request);
    }

    public Requests topic(String topic) {
        return with("topic", topic);
    }

    public Requests group(String group) {
        return with("group", group);
    }

    Requests with(String name, Object value) {
        var more = new HashMap<>(fields);
        more.put(name, value);
        return new Requests(more);
    }

    Map<String, Object> fields() {
        return fields;
    }
}
