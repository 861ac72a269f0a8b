//! Rules for the source code that clippy and rustc cannot check. `cargo test -p xtask` applies them to this workspace.
//!
//! Each rule is a function from the [`Workspace`] to its [`Violation`]s, so that the tests of a rule can pass code that
//! breaks it.

mod api_table;
mod banned_code;
mod bug_table;
mod deletions;
mod doc_wording;
mod document_links;
mod folder_sizes;
mod import_circles;
mod imports;
mod item_docs;
mod layers;
mod line_widths;
mod markdown;
mod module_docs;
mod size_limits;
mod source_file;
mod string_errors;
mod table_cells;
mod tokens;
mod unsafe_code;
mod violation;
mod workspace;

pub use api_table::api_table;
pub use banned_code::banned;
pub use bug_table::bugs;
pub use deletions::deletions;
pub use doc_wording::wording;
pub use document_links::links;
pub use folder_sizes::folder_sizes;
pub use import_circles::{circles, folder_circles};
pub use item_docs::item_docs;
pub use layers::layers;
pub use line_widths::line_widths;
pub use markdown::Document;
pub use module_docs::docs;
pub use size_limits::sizes;
pub use source_file::SourceFile;
pub use string_errors::string_errors;
pub use table_cells::table_cells;
pub use unsafe_code::unsafe_code;
pub use violation::Violation;
pub use workspace::Workspace;
