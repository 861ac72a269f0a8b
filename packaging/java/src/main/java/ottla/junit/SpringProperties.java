package ottla.junit;

import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.core.env.MapPropertySource;
import org.springframework.test.context.ContextConfigurationAttributes;
import org.springframework.test.context.ContextCustomizer;
import org.springframework.test.context.ContextCustomizerFactory;
import org.springframework.test.context.MergedContextConfiguration;
import org.springframework.test.context.TestContextAnnotationUtils;
import org.springframework.test.context.support.TestPropertySourceUtils;

/** Points Spring Boot at the cluster of a class with {@link Ottla}. Spring finds this in {@code spring.factories}. */
final class SpringProperties implements ContextCustomizerFactory {
    /** The clients whose own properties Spring Boot prefers to the common ones. */
    private static final List<String> CLIENTS =
            List.of("producer", "consumer", "admin", "streams", "listener.admin", "template.admin");
    /** The binders of Spring Cloud Stream, which prefer their own addresses too. */
    private static final List<String> BINDERS =
            List.of("spring.cloud.stream.kafka.binder", "spring.cloud.stream.kafka.streams.binder");
    /** Spring's own names for keys of Kafka's clients. */
    private static final Map<String, String> SHORTHANDS =
            Map.of("bootstrap.servers", "bootstrap-servers", "security.protocol", "security.protocol");

    @Override
    public ContextCustomizer createContextCustomizer(Class<?> test, List<ContextConfigurationAttributes> attributes) {
        Ottla ottla = TestContextAnnotationUtils.findMergedAnnotation(test, Ottla.class);
        return ottla == null ? null : new Customizer(SharedCluster.of(ottla));
    }

    /** A record, because Spring reuses a context only for test classes with equal customizers. */
    private record Customizer(SharedCluster cluster) implements ContextCustomizer {
        @Override
        public void customizeContext(ConfigurableApplicationContext context, MergedContextConfiguration merged) {
            var sources = context.getEnvironment().getPropertySources();
            var source = new MapPropertySource("ottla", properties(cluster.running()));
            // The cluster overrides the application's files, but not the properties that the test itself names.
            String ofTest = TestPropertySourceUtils.INLINED_PROPERTIES_PROPERTY_SOURCE_NAME;
            if (sources.contains(ofTest)) {
                sources.addAfter(ofTest, source);
            } else {
                sources.addFirst(source);
            }
        }
    }

    private static Map<String, Object> properties(OttlaCluster cluster) {
        Map<String, Object> ofClients = cluster.clientProperties();
        // An application that uses TLS in production must not use it here.
        ofClients.putIfAbsent("security.protocol", "PLAINTEXT");
        cluster.schemaRegistry().ifPresent(url -> ofClients.put("schema.registry.url", url));

        var properties = new HashMap<String, Object>();
        ofClients.forEach((key, value) -> {
            String common = put(properties, "spring.kafka", key, value);
            for (String client : CLIENTS) {
                put(properties, "spring.kafka." + client, key, reference(common));
            }
        });
        for (String binder : BINDERS) {
            properties.put(binder + ".brokers", reference("spring.kafka.bootstrap-servers"));
            properties.put(binder + ".configuration.bootstrap.servers", reference(binder + ".brokers"));
        }
        return properties;
    }

    /**
     * Sets Kafka's {@code key} under each name that Spring has for it below {@code prefix}, and returns the strongest
     * name. A stronger name only refers to the weaker one, so that a test can still set any of them.
     */
    private static String put(Map<String, Object> properties, String prefix, String key, Object value) {
        String strongest = prefix + ".properties." + key;
        String shorthand = SHORTHANDS.get(key);
        if (shorthand == null) {
            properties.put(strongest, value);
        } else {
            properties.put(prefix + "." + shorthand, value);
            properties.put(strongest, reference(prefix + "." + shorthand));
        }
        return strongest;
    }

    private static String reference(String name) {
        return "${" + name + "}";
    }
}
