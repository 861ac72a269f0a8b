//! The work of share groups that needs other partitions and nodes.
