package shop;

import ottla.junit.OttlaCluster;

/** Prints the address of a cluster without options, after it has cleared its faults and closed it. */
final class UnderChaos {
    static void main() {
        try (var cluster = OttlaCluster.start()) {
            cluster.faults().clear();
            System.out.println(cluster.bootstrap());
        }
    }
}
