package ottla.junit;

/** A fault that the cluster has accepted. It is known until {@link Faults#clear}. */
public final class Fault {
    private final String url;
    private final String description;
    private final int count;

    Fault(String url, String description, int count) {
        this.url = url;
        this.description = description;
        this.count = count;
    }

    public String description() {
        return description;
    }

    public int count() {
        return count;
    }

    /** Returns how often the fault has happened until now. */
    public int timesMet() {
        return Integer.parseInt(Http.exchange("GET", url, "").get("met"));
    }

    /** Returns whether the fault has happened {@link #count} times. */
    public boolean wasMet() {
        return timesMet() == count;
    }

    @Override
    public String toString() {
        return description;
    }
}
