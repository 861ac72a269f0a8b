//! Applies all rules of the crate `xtask` to the workspace.

use xtask::{Violation, Workspace};

type Rule = fn(&Workspace) -> Vec<Violation>;

/// Applies every rule to the workspace, and fails with a list of all lines that break one. There is one test for all
/// rules, because reading the workspace takes longer than checking it.
#[test]
fn the_workspace_keeps_all_rules() {
    let workspace = Workspace::read().expect("the workspace can be read");
    assert_was_read(&workspace);

    let rules: [(&str, Rule); _] = [
        ("a crate uses only the crates that its folder and the table of crates allow", xtask::layers),
        ("no file imports itself through other files", xtask::circles),
        ("no folder imports itself through other folders", xtask::folder_circles),
        ("a folder has at most 25 modules side by side", xtask::folder_sizes),
        ("files and functions are short", xtask::sizes),
        ("every file begins with its purpose", xtask::docs),
        ("public types have doc comments", xtask::item_docs),
        ("a doc comment begins with a noun or a verb", xtask::wording),
        ("comments and documents are at most 120 columns wide", xtask::line_widths),
        ("a cell of a table has at most 40 words", xtask::table_cells),
        ("links and paths in documents exist", xtask::links),
        ("only host and net have unsafe code, each time with its reason", xtask::unsafe_code),
        ("no test is skipped or sleeps, and no library code unwraps", xtask::banned),
        ("there is one way to delete", xtask::deletions),
        ("an error is no bare String", xtask::string_errors),
        ("every API has a row in the table and a file for its handler", xtask::api_table),
        ("every row of docs/internals/bugs.md names an existing test", xtask::bugs),
    ];
    let mut report = String::new();
    for (rule, check) in rules {
        let violations = check(&workspace);
        if !violations.is_empty() {
            report += &format!("\n{rule}: {} violations\n", violations.len());
            violations.iter().for_each(|violation| report += &format!("  {violation}\n"));
        }
    }
    assert!(report.is_empty(), "{report}");
}

/// Fails if the workspace was not found, because no rule finds a violation in no files.
fn assert_was_read(workspace: &Workspace) {
    for path in ["crates/base/host/src/lib.rs", "crates/base/wire/derive/src/lib.rs", "xtask/tests/rules.rs"] {
        assert!(workspace.files.iter().any(|file| file.path == path), "{path} was not read");
    }
    assert!(workspace.documents.iter().any(|document| document.path == "README.md"), "README.md was not read");
    assert!(workspace.metadata["packages"].as_array().is_some_and(|packages| packages.len() > 5));
}
