package ottla.junit;

import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/** A running temporary cluster. It stops at the latest when the JVM ends. */
public final class OttlaCluster implements AutoCloseable {
    private static final String CHAOS_VARIABLE = "OTTLA_CHAOS_CLUSTER";

    private final Map<String, String> ready;
    private final Runnable stop;
    private final Faults faults;

    private OttlaCluster(Map<String, String> ready, Runnable stop) {
        this.ready = ready;
        this.stop = stop;
        faults = new Faults(ready.get("faults"));
    }

    /**
     * Starts a cluster that no other test shares. Under {@code ottla run --chaos}, a call without options returns the
     * cluster of that run, which {@link #close} leaves running.
     *
     * @param options further options of {@code ottla serve --temporary}, such as {@code "--nodes=3"}
     * @throws OttlaException with the broker's reason, if the cluster does not start
     */
    public static OttlaCluster start(String... options) {
        String ofChaos = System.getenv().getOrDefault(CHAOS_VARIABLE, "");
        if (options.length == 0 && !ofChaos.isEmpty()) {
            return new OttlaCluster(FlatJson.read(ofChaos), () -> {});
        }
        try (var binary = Binary.extract()) {
            var process = new BrokerProcess(binary, List.of(options));
            return new OttlaCluster(process.awaitReady(), process::stop);
        }
    }

    /** Returns the addresses of the nodes, separated by commas. */
    public String bootstrap() {
        return ready.get("bootstrap");
    }

    /** Returns the user of the clients, if they must log in: that of {@link Ottla#user}, or else a super user. */
    public Optional<String> user() {
        return Optional.ofNullable(ready.get("user"));
    }

    public Optional<String> password() {
        return Optional.ofNullable(ready.get("password"));
    }

    /** Returns the name of a super user, if clients must log in. */
    public Optional<String> adminUser() {
        return Optional.ofNullable(ready.get("admin_user"));
    }

    public Optional<String> adminPassword() {
        return Optional.ofNullable(ready.get("admin_password"));
    }

    public Optional<String> console() {
        return Optional.ofNullable(ready.get("console"));
    }

    public Optional<String> schemaRegistry() {
        return Optional.ofNullable(ready.get("schema_registry"));
    }

    public long pid() {
        return Long.parseLong(ready.get("pid"));
    }

    public Faults faults() {
        return faults;
    }

    /** Returns a new map with the address and the login of {@link #user}, as properties of Kafka's clients. */
    public Map<String, Object> clientProperties() {
        return user().map(user -> clientProperties(user, password().orElseThrow()))
                .orElseGet(() -> new HashMap<>(Map.of("bootstrap.servers", bootstrap())));
    }

    /** Returns a new map with the address and this login, as properties of Kafka's clients. */
    public Map<String, Object> clientProperties(String user, String password) {
        String login = "org.apache.kafka.common.security.scram.ScramLoginModule required username=%s password=%s;";
        return new HashMap<>(Map.of(
                "bootstrap.servers", bootstrap(),
                "security.protocol", "SASL_PLAINTEXT",
                "sasl.mechanism", "SCRAM-SHA-512",
                "sasl.jaas.config", login.formatted(quoted(user), quoted(password))));
    }

    /** Removes the cluster with its data, and returns when the process has ended. */
    @Override
    public void close() {
        stop.run();
    }

    @Override
    public String toString() {
        return "Ottla at " + bootstrap();
    }

    private static String quoted(String text) {
        return '"' + text.replace("\\", "\\\\").replace("\"", "\\\"") + '"';
    }
}
