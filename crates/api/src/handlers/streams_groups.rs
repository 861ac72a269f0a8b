//! The members and tasks of streams groups (KIP-1071).
