//! Tests of the members and offsets of share groups.
