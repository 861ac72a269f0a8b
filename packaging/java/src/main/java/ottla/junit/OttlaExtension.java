package ottla.junit;

import java.util.Optional;
import org.junit.jupiter.api.extension.AfterEachCallback;
import org.junit.jupiter.api.extension.BeforeAllCallback;
import org.junit.jupiter.api.extension.ExtensionContext;
import org.junit.jupiter.api.extension.ParameterContext;
import org.junit.jupiter.api.extension.ParameterResolver;
import org.junit.platform.commons.support.AnnotationSupport;

/** The extension behind {@link Ottla}. */
final class OttlaExtension implements BeforeAllCallback, AfterEachCallback, ParameterResolver {
    /** Starts the cluster early, so that a failed start is reported once for the class, and with its own message. */
    @Override
    public void beforeAll(ExtensionContext context) {
        cluster(context);
    }

    @Override
    public void afterEach(ExtensionContext context) {
        cluster(context).faults().clear();
    }

    @Override
    public boolean supportsParameter(ParameterContext parameter, ExtensionContext context) {
        return parameter.getParameter().getType() == OttlaCluster.class;
    }

    @Override
    public OttlaCluster resolveParameter(ParameterContext parameter, ExtensionContext context) {
        return cluster(context);
    }

    private static OttlaCluster cluster(ExtensionContext context) {
        return SharedCluster.of(annotation(context).orElseThrow()).running();
    }

    /** Returns the annotation of the test class, or else that of the class around a nested one. */
    private static Optional<Ottla> annotation(ExtensionContext context) {
        return AnnotationSupport.findAnnotation(context.getTestClass(), Ottla.class)
                .or(() -> context.getParent().flatMap(OttlaExtension::annotation));
    }
}
