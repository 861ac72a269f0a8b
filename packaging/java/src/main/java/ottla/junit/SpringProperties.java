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
        var properties = new HashMap<String, Object>();
        // An application that uses TLS in production must not use it here.
        properties.put("spring.kafka.security.protocol", "PLAINTEXT");
        cluster.clientProperties().forEach((key, value) -> properties.put(nameInSpring(key), value));
        cluster.schemaRegistry().ifPresent(url -> properties.put(nameInSpring("schema.registry.url"), url));
        return properties;
    }

    private static String nameInSpring(String key) {
        return switch (key) {
            case "bootstrap.servers" -> "spring.kafka.bootstrap-servers";
            case "security.protocol" -> "spring.kafka.security.protocol";
            default -> "spring.kafka.properties." + key;
        };
    }
}
