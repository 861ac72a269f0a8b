import java.io.IOException;
import java.lang.reflect.InvocationTargetException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.nio.file.Files;
import java.nio.file.Path;
import kafka.server.KafkaConfig;
import kafka.server.KafkaRaftServer;
import org.apache.kafka.common.utils.Exit;
import org.apache.kafka.common.utils.Time;
import org.apache.kafka.common.utils.Utils;

/**
 * Does once what the tests do with Apache Kafka: formats a directory, starts a node in it, and runs tools and clients.
 * `setup.sh` puts the classes that this loads into an archive, with which every JVM of the tests starts faster.
 * The argument is an empty directory.
 */
public final class Rehearsal {
    private static final String TOOLS = "org.apache.kafka.tools.";

    /** Ends a tool that calls exit, without ending the process. */
    private static final class Left extends Error {
        private static final long serialVersionUID = 1;
    }

    public static void main(String[] args) {
        int status = 0;
        try {
            rehearse(Path.of(args[0]));
        } catch (Exception failure) {
            failure.printStackTrace();
            status = 1;
        }
        // The threads of the node would keep the process alive.
        Runtime.getRuntime().halt(status);
    }

    private static void rehearse(Path home) throws Exception {
        // A tool that fails prints why, and only leaves some classes out of the archive.
        Exit.setExitProcedure((status, message) -> {
            throw new Left();
        });
        String server = startNode(home);
        ask(server, TOOLS + "TopicCommand", "--create --topic t");
        ask(server, "kafka.admin.ConfigCommand", "--describe --topic t");
        ask(server, TOOLS + "ProducerPerformance",
            "--topic t --num-records 1 --record-size 1 --throughput -1 --transactional-id t");
        for (String protocol : new String[] {"classic", "consumer"}) {
            ask(server, TOOLS + "consumer.ConsoleConsumer",
                "--topic t --from-beginning --max-messages 1 --command-property group.protocol=" + protocol);
        }
        ask(server, TOOLS + "consumer.group.ConsumerGroupCommand", "--list");
    }

    /** Starts a node that is broker and controller, and returns its address. */
    private static String startNode(Path home) throws Exception {
        String broker;
        String controller;
        try (ServerSocket first = freePort(); ServerSocket second = freePort()) {
            broker = "127.0.0.1:" + first.getLocalPort();
            controller = "127.0.0.1:" + second.getLocalPort();
        }
        Path file = Files.writeString(home.resolve("server.properties"), String.join("\n",
            "process.roles=broker,controller",
            "node.id=1",
            "controller.quorum.voters=1@" + controller,
            "controller.listener.names=CONTROLLER",
            "listeners=PLAINTEXT://" + broker + ",CONTROLLER://" + controller,
            "log.dirs=" + home.resolve("data"),
            "group.initial.rebalance.delay.ms=0",
            "offsets.topic.num.partitions=1",
            "offsets.topic.replication.factor=1",
            "transaction.state.log.num.partitions=1",
            "transaction.state.log.replication.factor=1",
            "transaction.state.log.min.isr=1"));
        run("kafka.tools.StorageTool", "format", "--cluster-id", "wordswordswordswordsAA", "--config", file.toString());
        new KafkaRaftServer(KafkaConfig.fromProps(Utils.loadProps(file.toString())), Time.SYSTEM).startup();
        return broker;
    }

    private static ServerSocket freePort() throws IOException {
        return new ServerSocket(0, 1, InetAddress.getLoopbackAddress());
    }

    private static void ask(String server, String tool, String line) throws ReflectiveOperationException {
        run(tool, ("--bootstrap-server " + server + " " + line).split(" "));
    }

    private static void run(String tool, String... words) throws ReflectiveOperationException {
        try {
            Class.forName(tool).getMethod("main", String[].class).invoke(null, (Object) words);
        } catch (InvocationTargetException ended) {
            if (!(ended.getCause() instanceof Left)) {
                throw ended;
            }
        }
    }
}
