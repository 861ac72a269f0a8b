//! Records in JSON, as `ottla produce --input json` and seed files have them, and the layout of JSON values.

mod encoding;
pub mod fields;
pub mod layout;
pub mod record;
pub mod splitter;
