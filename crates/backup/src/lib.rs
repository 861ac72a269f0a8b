//! Backups of a running cluster in a directory, and their restore.
