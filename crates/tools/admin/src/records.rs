//! Records as text: their JSON, hexadecimal digits, guessed formats, expressions, and where reading starts. Also
//! the deletion of keys.

pub mod erasure;
pub mod expression;
pub mod guess;
pub mod hex;
pub mod json;
pub mod json_input;
pub mod key_deletion;
pub mod latest;
pub mod split_keys;
pub mod start_position;
pub mod undecodable;
