package ottla.junit;

/** A cluster did not start, or it refused a fault. The message has the broker's reason. */
public final class OttlaException extends RuntimeException {
    private static final long serialVersionUID = 1;

    OttlaException(String message) {
        super(message);
    }

    OttlaException(String message, Exception cause) {
        super(message + ": " + cause, cause);
        if (cause instanceof InterruptedException) {
            Thread.currentThread().interrupt();
        }
    }
}
