package ottla.junit;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;

/** A running {@code ottla serve --temporary}, whose log goes to {@code System.err}. */
final class BrokerProcess {
    private static final Duration STOP_TIME_MAX = Duration.ofSeconds(30);

    private final Process process;
    private final Thread logCopier;
    private final StringBuffer startLog = new StringBuffer();
    private volatile boolean isStarting = true;

    BrokerProcess(Binary binary, List<String> options) {
        // The kernel closes the pipe to stdin even if the JVM is killed, and the broker then stops.
        var arguments = new ArrayList<>(List.of("serve", "--temporary", "--stop-with-stdin", "--faults"));
        arguments.addAll(options);
        process = binary.start(arguments);
        logCopier = Thread.ofPlatform().daemon().name("ottla-log").start(this::copyLog);
    }

    /** Returns the fields of the line that the broker prints when it serves. */
    Map<String, String> awaitReady() {
        try {
            String line = process.inputReader(UTF_8).readLine();
            if (line != null) {
                isStarting = false;
                return FlatJson.read(line);
            }
            logCopier.join();
            String reason = startLog.toString().strip();
            throw new OttlaException("Ottla did not start (exit code " + process.waitFor() + "): " + reason);
        } catch (IOException | InterruptedException error) {
            process.destroy();
            throw new OttlaException("Ottla did not start", error);
        }
    }

    void stop() {
        try {
            process.getOutputStream().close();
            if (!process.waitFor(STOP_TIME_MAX)) {
                process.destroyForcibly().waitFor();
            }
        } catch (IOException | InterruptedException error) {
            throw new OttlaException("cannot wait for Ottla to stop", error);
        }
    }

    private void copyLog() {
        try (var log = process.errorReader(UTF_8)) {
            for (String line; (line = log.readLine()) != null; ) {
                if (isStarting) {
                    startLog.append(line).append('\n');
                }
                System.err.println(line);
            }
        } catch (IOException _) {
            // Destroying a process closes its streams.
        }
    }
}
