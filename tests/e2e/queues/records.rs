//! Tests of ShareFetch and ShareAcknowledge.
