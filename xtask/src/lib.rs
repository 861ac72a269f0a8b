//! Rules for the source code that clippy and rustc cannot check. `cargo test -p xtask` applies them to this workspace.
//!
//! Each rule is a function from the [`Workspace`] to its [`Violation`]s, so that the tests of a rule can pass code that breaks it.

mod api_table;
mod banned;
mod bugs;
mod circles;
mod docs;
mod folder_sizes;
mod imports;
mod layers;
mod sizes;
mod source;
mod string_errors;
mod tokens;
mod unsafe_code;
mod violation;
mod wording;
mod workspace;

pub use api_table::api_table;
pub use banned::banned;
pub use bugs::bugs;
pub use circles::{circles, folder_circles};
pub use docs::docs;
pub use folder_sizes::folder_sizes;
pub use layers::layers;
pub use sizes::sizes;
pub use source::SourceFile;
pub use string_errors::string_errors;
pub use unsafe_code::unsafe_code;
pub use violation::Violation;
pub use wording::wording;
pub use workspace::Workspace;
