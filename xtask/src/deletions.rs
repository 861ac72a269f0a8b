//! The rule that files and objects are removed, cut or replaced only through the crate `deletion` (ADR 34).

use proc_macro2::{Delimiter, TokenTree};

use crate::tokens::{is_mark, is_word, line, windows};
use crate::{SourceFile, Violation, Workspace};

/// The code that may call all of [`CALLS`].
const EXEMPT: [&str; 2] = ["crates/base/host/", "crates/base/deletion/"];

/// The functions that remove or cut a file, that remove an object, or that store a log start offset.
const CALLS: [&str; 14] = [
    "delete",
    "remove_object",
    "delete_stream",
    "remove_file",
    "remove_dir",
    "remove_dir_all",
    "unlink",
    "unlinkat",
    "rmdir",
    "set_len",
    "ftruncate",
    "renameat",
    "note_log_start_offset",
    "raise_log_start_offset",
];

/// The calls that delete no records by themselves, as file in `crates/`, function, and number of calls.
const HARMLESS: &[(&str, &str, usize)] = &[
    // These empty or shorten a file without records, or an unfinished one, to write it again.
    ("core/storage/src/compaction/segment_writer.rs", "set_len", 1),
    ("core/storage/src/files.rs", "set_len", 2),
    ("core/storage/src/files/inventory.rs", "set_len", 1),
    ("core/storage/src/log/bulk_operations.rs", "set_len", 1),
    ("core/storage/src/log_dir/replica_durability.rs", "set_len", 1),
    ("core/storage/src/log_dir_move.rs", "set_len", 1),
    ("core/storage/src/segment/index.rs", "set_len", 2),
    ("core/storage/src/transactions/aborted_index.rs", "set_len", 3),
    // These free the space that was reserved behind the end of a file.
    ("core/quorum/src/storage/legacy_format_v1.rs", "set_len", 1),
    ("core/storage/src/segment/active.rs", "set_len", 1),
    // These rename to a free name, or give a finished file its name.
    ("node/broker/src/start/removed_node.rs", "rename", 1),
    ("node/controller-runtime/src/events/files.rs", "rename", 1),
    ("core/controller/src/metadata_log/load.rs", "rename", 1),
    ("core/quorum/src/startup/open.rs", "rename", 1),
    ("core/storage/src/files.rs", "rename", 2),
    ("core/storage/src/log/set_aside_segments.rs", "rename", 1),
    ("core/storage/src/log_dir/leftover_dirs.rs", "rename", 2),
    ("core/storage/src/log_dir/staged_logs.rs", "rename", 1),
    ("core/storage/src/log_dir_move.rs", "rename", 1),
    ("core/storage/src/recovery/quarantine.rs", "rename", 1),
    ("core/storage/src/recovery/runtime_damage.rs", "rename", 1),
    ("core/storage/src/segment/removed_batches.rs", "rename", 1),
    // These put a compacted or repaired segment in place. The log cleaner and the scrubber log that.
    ("core/storage/src/compaction/segment_swap.rs", "rename", 1),
    ("core/storage/src/recovery/unfinished_files.rs", "rename", 1),
    // These are steps of `LogDeletion`, which logs the offsets.
    ("node/replica-runtime/src/partition/log_bounds.rs", "raise_log_start_offset", 1),
    ("core/storage/src/log/start_offset.rs", "note_log_start_offset", 2),
    ("core/storage/src/log/start_offset.rs", "raise_log_start_offset", 1),
    ("core/storage/src/log/truncate.rs", "note_log_start_offset", 1),
    ("core/storage/src/log/truncate.rs", "set_len", 1),
    ("core/storage/src/segment/rename_for_deletion.rs", "rename", 1),
    // These put a downloaded segment in front of a log, and lower its start.
    ("core/storage/src/log/prepend.rs", "rename", 1),
    ("core/storage/src/log/prepend.rs", "note_log_start_offset", 1),
    // These give a log the start that it had in another directory.
    ("core/storage/src/log_dir/moved_by_hand.rs", "raise_log_start_offset", 1),
    ("core/storage/src/log_dir/staged_logs.rs", "note_log_start_offset", 1),
    ("core/storage/src/log_dir_move.rs", "note_log_start_offset", 1),
    // This replaces the older one of the audit log's two files, at the size that the operator has set.
    ("node/security/src/audit/file.rs", "rename", 1),
    // These are the request that `deletion::delete_object` sends after its check.
    ("base/store/src/s3.rs", "delete", 1),
    ("base/store/src/store.rs", "remove_object", 1),
    // This gives a former stray the start that an earlier deletion has set, and logged.
    ("core/storage/src/log_dir/stray_start.rs", "raise_log_start_offset", 1),
];

/// Returns every call in the product that removes, cuts or renames a file, or stores a log start offset, unless
/// it is known to be harmless.
pub fn deletions(workspace: &Workspace) -> Vec<Violation> {
    workspace.files.iter().flat_map(file_violations).collect()
}

fn file_violations(file: &SourceFile) -> Vec<Violation> {
    let Some(path) = file.path.strip_prefix("crates/") else { return Vec::new() };
    if path.contains("/examples/") || EXEMPT.iter().any(|exempt| file.path.starts_with(exempt)) {
        return Vec::new();
    }
    let mut calls = Vec::new();
    windows(&file.tokens, &mut |tokens| calls.extend(call(tokens).filter(|(_, line)| !file.is_test_line(*line))));
    // Elsewhere the word has other meanings, and no other crate has a client of S3.
    calls.retain(|(name, _)| *name != "delete" || path.starts_with("base/store/"));
    let is_harmless = |name: &str| {
        let count = calls.iter().filter(|(other, _)| *other == name).count();
        HARMLESS.contains(&(path, name, count))
    };
    let violation = |(name, line): &(&str, usize)| {
        let what = format!("`{name}`: use the crate `deletion`, or count a call that deletes no records in `HARMLESS`");
        Violation { path: file.path.clone(), line: *line, what }
    };
    calls.iter().filter(|(name, _)| !is_harmless(name)).map(violation).collect()
}

/// Returns the name and the line of the function that the last of three `tokens` names, if the rule applies to it.
fn call(tokens: &[TokenTree]) -> Option<(&'static str, usize)> {
    let [first, second, name] = tokens else { return None };
    if is_word(second, "fn") {
        return None;
    }
    // Members of groups are renamed too, so only a disk and a path count: `disk.`, `disk().` and `::`.
    let is_result = matches!(first, TokenTree::Group(group) if group.delimiter() == Delimiter::Parenthesis);
    let is_of_files = is_mark(first, ':') || is_mark(second, '.') && (is_result || is_word(first, "disk"));
    let mut names = CALLS.into_iter().chain(is_of_files.then_some("rename"));
    names.find(|word| is_word(name, word)).map(|word| (word, line(name)))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn lines(path: &str, text: &str) -> Vec<usize> {
        let mut lines: Vec<_> =
            file_violations(&SourceFile::parse(path, text).unwrap()).iter().map(|v| v.line).collect();
        lines.sort_unstable();
        lines
    }

    #[test]
    fn other_ways_to_delete_are_found_in_the_product() {
        let text = "fn a() {\n disk.remove_file(b);\n m!(std::fs::remove_dir_all(b));\n file.set_len(0);\n\
                    dir.disk().rename(b, c);\n paths.map(Disk::remove_dir);\n dir.checkpoints().raise_log_start_offset(b, c);\n\
                    members.rename(b, c);\n delete_file(b);\n}\n#[cfg(test)]\nfn d() { disk.remove_file(b); }\n";
        assert_eq!(lines("crates/core/storage/src/a.rs", text), [2, 3, 4, 5, 6, 7]);
        for allowed in ["crates/base/deletion/src/a.rs", "crates/core/storage/src/a/tests.rs", "bench/src/a.rs"] {
            assert_eq!(lines(allowed, text), [0; 0], "{allowed}");
        }
    }

    #[test]
    fn other_ways_to_remove_an_object_are_found() {
        let text = "fn a() { client.delete(b);\nclient.delete_stream(b);\nbucket.remove_object(b); }";
        assert_eq!(lines("crates/base/store/src/a.rs", text), [1, 2, 3]);
    }

    #[test]
    fn a_file_with_a_harmless_call_gets_no_second_one() {
        let path = "crates/core/storage/src/segment/active.rs";
        assert_eq!(lines(path, "fn a() { log.set_len(b); }"), [0; 0]);
        assert_eq!(lines(path, "fn a() { log.set_len(b);\nlog.set_len(0); }"), [1, 2]);
    }
}
