package ottla.junit;

import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.ArrayList;
import java.util.List;

/** A temporary copy of the binary in this jar. A process that runs the copy goes on when the file is removed. */
record Binary(Path path) implements AutoCloseable {
    private static final String ELSEWHERE =
            "On other systems, run Ottla's container image, for example with Testcontainers.";

    /** Linux refuses to run a file that is open for writing, and a new process briefly has all our open files. */
    private static final Object WRITING_OR_STARTING = new Object();

    static Binary extract() {
        try (InputStream content = open()) {
            var binary = new Binary(Files.createTempDirectory("ottla-junit-").resolve("ottla"));
            try {
                synchronized (WRITING_OR_STARTING) {
                    Files.copy(content, binary.path);
                }
                Files.setPosixFilePermissions(binary.path, PosixFilePermissions.fromString("rwx------"));
            } catch (IOException error) {
                binary.close();
                throw error;
            }
            return binary;
        } catch (IOException error) {
            throw new OttlaException("cannot copy Ottla to java.io.tmpdir", error);
        }
    }

    Process start(List<String> arguments) {
        var command = new ArrayList<>(arguments);
        command.addFirst(path.toString());
        try {
            synchronized (WRITING_OR_STARTING) {
                return new ProcessBuilder(command).start();
            }
        } catch (IOException error) {
            String needs = "Ottla needs Linux with glibc, and a java.io.tmpdir in which programs may run. ";
            throw new OttlaException(needs + ELSEWHERE + " The system reports", error);
        }
    }

    @Override
    public void close() {
        try {
            Files.deleteIfExists(path);
            Files.delete(path.getParent());
        } catch (IOException error) {
            throw new OttlaException("cannot remove " + path, error);
        }
    }

    private static InputStream open() {
        String system = System.getProperty("os.name");
        if (!system.equals("Linux")) {
            throw new OttlaException("Ottla needs Linux, but this is " + system + ". " + ELSEWHERE);
        }
        String machine = System.getProperty("os.arch").replace("amd64", "x86_64");
        InputStream content = Binary.class.getResourceAsStream("ottla-" + machine);
        if (content == null) {
            throw new OttlaException(
                    "this jar of Ottla has no binary for " + machine + "; install the jar for that processor");
        }
        return content;
    }
}
