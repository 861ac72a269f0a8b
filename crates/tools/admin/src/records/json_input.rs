//! Records in JSON, as `ottla produce --input json` and seed files have them.

mod encoding;
pub mod fields;
pub mod record;
pub mod splitter;
