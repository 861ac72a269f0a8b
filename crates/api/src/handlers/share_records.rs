//! The records that members of share groups fetch and acknowledge (KIP-932).
