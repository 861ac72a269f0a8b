package ottla.junit;

import java.lang.annotation.Documented;
import java.lang.annotation.ElementType;
import java.lang.annotation.Inherited;
import java.lang.annotation.Retention;
import java.lang.annotation.RetentionPolicy;
import java.lang.annotation.Target;
import org.junit.jupiter.api.extension.ExtendWith;

/**
 * Gives a test class a temporary cluster, as a parameter of the type {@link OttlaCluster} and in Spring Boot's
 * properties.
 *
 * <p>Classes with equal options share one cluster, which runs until the JVM ends. Its faults are cleared after each
 * test. Paths are relative to the working directory.
 *
 * <p>Under {@code ottla run --chaos}, a class without options gets the cluster of that run.
 */
@Documented
@Inherited
@Target(ElementType.TYPE)
@Retention(RetentionPolicy.RUNTIME)
@ExtendWith(OttlaExtension.class)
public @interface Ottla {
    int nodes() default 1;

    /** A file with topics and records. */
    String seed() default "";

    /** Files of {@code ottla apply}, with topics, users, ACLs and quotas. */
    String[] apply() default {};

    /** Whether clients must log in, and ACLs are enforced. */
    boolean login() default false;

    /** The user of {@link #apply} whose login the clients get, in place of a super user. Implies {@link #login}. */
    String user() default "";

    /** Whether the web console and the schema registry are served. */
    boolean console() default false;

    /** Configuration keys of the nodes, each as {@code KEY=VALUE}. */
    String[] settings() default {};

    /** A name that sets this cluster apart from those of other classes with the same options. */
    String name() default "";
}
