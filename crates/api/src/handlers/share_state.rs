//! The state of share partitions, which the share coordinator stores (KIP-932).
