package ottla.junit;

import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;

/**
 * The identity of a cluster that test classes share.
 *
 * <p>Nothing stops these clusters before the JVM's end closes their stdin. Spring keeps its contexts until its shutdown
 * hook, and their clients would wait there for a broker that is gone.
 */
record SharedCluster(String name, List<String> options) {
    private static final Map<SharedCluster, OttlaCluster> RUNNING = new ConcurrentHashMap<>();

    static SharedCluster of(Ottla ottla) {
        var options = new ArrayList<String>();
        // A name counts as an option, because it sets the cluster apart.
        if (ottla.nodes() != 1 || !ottla.name().isEmpty()) {
            options.add("--nodes=" + ottla.nodes());
        }
        if (!ottla.seed().isEmpty()) {
            options.add("--seed=" + ottla.seed());
        }
        for (String file : ottla.apply()) {
            options.add("--apply=" + file);
        }
        if (ottla.login() || !ottla.user().isEmpty()) {
            options.add("--login");
        }
        if (!ottla.user().isEmpty()) {
            options.add("--client-user=" + ottla.user());
        }
        if (ottla.console()) {
            options.add("--console=0");
        }
        for (String setting : ottla.settings()) {
            options.add("--set=" + setting);
        }
        return new SharedCluster(ottla.name(), List.copyOf(options));
    }

    /** Returns the cluster, which the first call starts. */
    OttlaCluster running() {
        return RUNNING.computeIfAbsent(this, _ -> OttlaCluster.start(options.toArray(String[]::new)));
    }
}
