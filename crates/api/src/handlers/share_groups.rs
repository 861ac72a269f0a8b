//! The members and offsets of share groups (KIP-932).
