package shop;

import ottla.junit.OttlaCluster;

/** A test process that is killed while its cluster runs. */
final class Killed {
    void main() throws Exception {
        IO.println("started " + OttlaCluster.start());
        new ProcessBuilder("sh", "-c", "kill -9 " + ProcessHandle.current().pid()).start().waitFor();
        Thread.currentThread().join();
    }
}
