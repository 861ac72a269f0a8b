//! Tests of the share consumers of other libraries.
