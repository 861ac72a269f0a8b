import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.net.InetAddress;
import java.nio.charset.StandardCharsets;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.apache.kafka.common.Uuid;
import org.apache.kafka.common.acl.AclOperation;
import org.apache.kafka.common.acl.AclPermissionType;
import org.apache.kafka.common.metrics.Metrics;
import org.apache.kafka.common.metrics.internals.PluginMetricsImpl;
import org.apache.kafka.common.resource.PatternType;
import org.apache.kafka.common.resource.ResourcePattern;
import org.apache.kafka.common.resource.ResourceType;
import org.apache.kafka.common.security.auth.KafkaPrincipal;
import org.apache.kafka.common.security.auth.SecurityProtocol;
import org.apache.kafka.common.utils.SecurityUtils;
import org.apache.kafka.metadata.authorizer.StandardAcl;
import org.apache.kafka.metadata.authorizer.StandardAuthorizer;
import org.apache.kafka.server.authorizer.Action;
import org.apache.kafka.server.authorizer.AuthorizableRequestContext;
import org.apache.kafka.server.authorizer.AuthorizationResult;

/**
 * Lets Apache Kafka's authorizer decide. The lines of stdin have fields with tabs between them, and Kafka's numbers for words:
 *
 * "new", whether everybody may use resources without rules, and the super users: an authorizer without rules;
 * "acl", resource type, pattern type, resource name, principal, host, operation, permission: one more rule;
 * "ask", principal, host, operation, resource type, and the resource name unless any will do: a question.
 *
 * Prints "true" or "false" for each question.
 */
public final class AuthorizerOracle {
    private record Client(KafkaPrincipal principal, InetAddress clientAddress) implements AuthorizableRequestContext {
        @Override
        public String listenerName() {
            return "PLAINTEXT";
        }

        @Override
        public SecurityProtocol securityProtocol() {
            return SecurityProtocol.PLAINTEXT;
        }

        @Override
        public int requestType() {
            return 0;
        }

        @Override
        public int requestVersion() {
            return 0;
        }

        @Override
        public String clientId() {
            return "";
        }

        @Override
        public int correlationId() {
            return 0;
        }
    }

    public static void main(String[] arguments) throws IOException {
        BufferedReader lines = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
        StandardAuthorizer authorizer = null;
        Set<StandardAcl> known = new HashSet<>();
        for (String line = lines.readLine(); line != null; line = lines.readLine()) {
            String[] field = line.split("\t", -1);
            switch (field[0]) {
                case "new" -> {
                    authorizer = new StandardAuthorizer();
                    authorizer.withPluginMetrics(new PluginMetricsImpl(new Metrics(), Map.of()));
                    authorizer.configure(Map.of("allow.everyone.if.no.acl.found", field[1], "super.users", field[2]));
                    authorizer.completeInitialLoad();
                    known.clear();
                }
                case "acl" -> {
                    StandardAcl acl = new StandardAcl(
                            ResourceType.fromCode(code(field[1])), field[3], PatternType.fromCode(code(field[2])),
                            field[4], host(field[5]), AclOperation.fromCode(code(field[6])),
                            AclPermissionType.fromCode(code(field[7])));
                    // Kafka's controller stores each rule once, and its authorizer relies on that.
                    if (known.add(acl)) {
                        authorizer.addAcl(Uuid.randomUuid(), acl);
                    }
                }
                case "ask" -> System.out.println(ask(authorizer, field) == AuthorizationResult.ALLOWED);
                default -> throw new IllegalArgumentException(line);
            }
        }
    }

    private static AuthorizationResult ask(StandardAuthorizer authorizer, String[] field) throws IOException {
        Client client = new Client(SecurityUtils.parseKafkaPrincipal(field[1]), InetAddress.getByName(field[2]));
        AclOperation operation = AclOperation.fromCode(code(field[3]));
        ResourceType type = ResourceType.fromCode(code(field[4]));
        if (field.length == 5) {
            return authorizer.authorizeByResourceType(client, operation, type);
        }
        ResourcePattern resource = new ResourcePattern(type, field[5], PatternType.LITERAL);
        return authorizer.authorize(client, List.of(new Action(operation, resource, 1, false, false))).get(0);
    }

    /** Kafka compares texts, and writes the addresses of clients in full: 0:0:0:0:0:0:0:1. Ottla takes all spellings. */
    private static String host(String text) throws IOException {
        return text.equals("*") ? text : InetAddress.getByName(text).getHostAddress();
    }

    private static byte code(String text) {
        return Byte.parseByte(text);
    }
}
