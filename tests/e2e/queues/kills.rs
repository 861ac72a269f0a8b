//! Tests of share groups while workers and nodes are killed.
