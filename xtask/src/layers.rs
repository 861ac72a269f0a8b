//! The rule of layers: a crate depends only on the crates that the table of crates allows it to use.

use std::collections::BTreeMap;

use serde_json::Value;

use crate::{Violation, Workspace};

const PAGE: &str = "docs/internals/crates.md";

/// The beginning of the first line of the table of crates.
const TABLE_HEAD: &str = "| crate |";

/// The folders of `crates/`, each with the beginnings of the crates that it may use, whatever the table says. A change
/// of the node's logs or coordinators must not rebuild the tools.
const FOLDERS: &[(&str, &[&str])] = &[
    ("base/", &["base/"]),
    ("core/", &["base/", "core/"]),
    ("node/", &["base/", "core/", "node/"]),
    ("tools/", &["base/", "core/metadata", "core/schema", "tools/"]),
];

/// External crates that only some crates of the workspace may use: the name, the beginnings of the crates that may use
/// it, and the reason.
const RESTRICTED: &[(&str, &[&str], &str)] = &[
    ("anyhow", &["bench", "xtask"], "a library returns error types: use thiserror"),
    (
        "tokio",
        &["base/net", "base/store", "node/", "tools/", "links", "cli", "bench"],
        "this crate does not wait for events",
    ),
];

/// Returns every dependency that the table of crates does not allow, and every difference between the table
/// and the crates of the workspace.
pub fn layers(workspace: &Workspace) -> Vec<Violation> {
    let allowed = allowed(&workspace.crate_table);
    let crates = crates(workspace);
    let missing = allowed.iter().filter(|(name, _)| !crates.iter().any(|(folder, _)| folder == *name));
    let missing = missing.map(|(name, row)| Violation {
        path: PAGE.to_owned(),
        line: row.line,
        what: format!("the workspace has no crate `{name}`"),
    });
    crates.iter().flat_map(|(folder, package)| violations(folder, package, &allowed, &crates)).chain(missing).collect()
}

/// A row of the table of crates, with its line number and the crates that the crate of this row may use.
struct Row<'a> {
    line: usize,
    may_use: Vec<&'a str>,
}

/// Returns the rows of the table of crates, by the name in their first column.
fn allowed(page: &str) -> BTreeMap<&str, Row<'_>> {
    let lines = page.lines().enumerate().skip_while(|(_, line)| !line.starts_with(TABLE_HEAD)).skip(2);
    let rows = lines.take_while(|(_, line)| line.starts_with('|')).filter_map(|(index, line)| {
        let mut columns = line.trim_matches('|').split(" | ").map(str::trim);
        let name = columns.next()?.trim_matches('`');
        let may_use = columns.nth(1).unwrap_or_default().split([' ', '|']).filter(|word| !word.is_empty()).collect();
        Some((name, Row { line: index + 1, may_use }))
    });
    rows.collect()
}

/// Returns the packages of the workspace from `cargo metadata`, each with its folder, without the leading `crates/`.
fn crates(workspace: &Workspace) -> Vec<(String, &Value)> {
    let root = workspace.metadata["workspace_root"].as_str().unwrap_or_default();
    let packages = workspace.metadata["packages"].as_array().map(Vec::as_slice).unwrap_or_default();
    let folder = |package: &Value| {
        let path = package["manifest_path"].as_str().unwrap_or_default();
        let path = path.strip_prefix(root).unwrap_or(path).trim_start_matches('/');
        let folder = path.strip_suffix("/Cargo.toml").unwrap_or(path);
        folder.strip_prefix("crates/").unwrap_or(folder).to_owned()
    };
    packages.iter().map(|package| (folder(package), package)).collect()
}

fn violations(
    folder: &str,
    package: &Value,
    allowed: &BTreeMap<&str, Row<'_>>,
    crates: &[(String, &Value)],
) -> Vec<Violation> {
    let violation = |what: String| Violation { path: format!("{folder}/Cargo.toml"), line: 1, what };
    let Some(row) = allowed.get(folder) else {
        return vec![violation(format!("the table of crates in {PAGE} has no row for `{folder}`"))];
    };
    let check = |name: &str| match crates.iter().find(|(_, package)| package["name"] == name) {
        Some((used, _)) if !is_downwards(folder, used) => {
            Some(format!("the folder of `{folder}` may not use `{used}`"))
        }
        Some((used, _)) if used.rsplit('/').next().is_some_and(|name| row.may_use.contains(&name)) => None,
        Some((used, _)) => Some(format!("{PAGE} does not allow `{folder}` to use `{used}`")),
        None => restriction(folder, name),
    };
    normal_dependencies(package).filter_map(check).map(violation).collect()
}

fn is_downwards(user: &str, used: &str) -> bool {
    FOLDERS.iter().all(|(folder, allowed)| !user.starts_with(folder) || is_among(used, allowed))
}

fn is_among(folder: &str, beginnings: &[&str]) -> bool {
    beginnings.iter().any(|beginning| folder.starts_with(beginning))
}

fn restriction(folder: &str, name: &str) -> Option<String> {
    let (_, _, reason) = RESTRICTED.iter().find(|(foreign, users, _)| *foreign == name && !is_among(folder, users))?;
    Some(format!("`{folder}` may not use {name}: {reason}"))
}

/// Returns the names of the crates that `package` needs to run. Dependencies of tests and build scripts are left out.
fn normal_dependencies(package: &Value) -> impl Iterator<Item = &str> {
    let all = package["dependencies"].as_array().map(Vec::as_slice).unwrap_or_default();
    all.iter().filter(|dependency| dependency["kind"].is_null()).filter_map(|dependency| dependency["name"].as_str())
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn dependencies_run_downwards_and_tools_use_no_logs() {
        assert!(is_downwards("node/api", "core/storage") && is_downwards("cli", "node/broker"));
        for (user, used) in
            [("base/config", "core/share"), ("tools/admin", "core/storage"), ("tools/admin", "node/api")]
        {
            assert!(!is_downwards(user, used), "{user} uses {used}");
        }
    }

    #[test]
    fn dependencies_and_crates_that_the_table_lacks_are_found() {
        let dependencies = json!([
            { "name": "ottla-host", "kind": null },
            { "name": "ottla-net", "kind": null },
            { "name": "ottla-storage", "kind": "dev" },
            { "name": "tokio", "kind": null },
        ]);
        let package = |name: &str, dependencies: &Value| {
            let manifest_path = format!("/r/crates/{name}/Cargo.toml");
            json!({ "name": format!("ottla-{name}"), "manifest_path": manifest_path, "dependencies": dependencies })
        };
        let none = json!([]);
        let packages =
            [package("storage", &dependencies), package("odd", &none), package("host", &none), package("net", &none)];
        let crate_table = "| crate | purpose | may use |\n|---|---|---|\n| `host` | files | |\n| `net` | sockets | host |\n\
                            | `storage` | logs | host |\n| `gone` | nothing | |\n\ntext\n";
        let workspace = Workspace {
            metadata: json!({ "workspace_root": "/r", "packages": packages }),
            crate_table: crate_table.to_owned(),
            ..Workspace::default()
        };
        let found: Vec<String> = layers(&workspace).iter().map(Violation::to_string).collect();
        assert_eq!(
            found,
            [
                "storage/Cargo.toml:1: docs/internals/crates.md does not allow `storage` to use `net`",
                "storage/Cargo.toml:1: `storage` may not use tokio: this crate does not wait for events",
                "odd/Cargo.toml:1: the table of crates in docs/internals/crates.md has no row for `odd`",
                "docs/internals/crates.md:6: the workspace has no crate `gone`",
            ]
        );
    }
}
