//! Reads the files of the workspace that the rules check.
#![expect(clippy::disallowed_methods, reason = "a build tool reads source files and is no part of the broker")]

use std::env;
use std::fs;
use std::path::Path;
use std::process::Command;

use anyhow::{Context as _, Result, ensure};
use serde_json::Value;

use crate::source::SourceFile;

/// The files of the workspace that the rules for the source code check, which is the input of every rule.
#[derive(Default)]
pub struct Workspace {
    /// Every Rust file of the workspace, sorted by path. Build results and downloads are left out.
    pub files: Vec<SourceFile>,
    /// The output of `cargo metadata --no-deps` as JSON: the packages of the workspace with their dependencies.
    pub metadata: Value,
    /// The text of `ARCHITECTURE.md`, which has the table of allowed dependencies.
    pub architecture: String,
    /// The text of `docs/bugs.md`, which names tests that must exist.
    pub bugs: String,
}

impl Workspace {
    /// Reads the workspace that contains the current directory.
    ///
    /// # Errors
    /// A file cannot be read or is not valid Rust, or `cargo metadata` fails.
    pub fn read() -> Result<Workspace> {
        // Not the directory of the build: checkouts that share a target directory may share this program.
        let current = env::current_dir()?;
        let root = current.ancestors().find(|folder| folder.join("xtask/Cargo.toml").is_file());
        let root = root.context("the current directory is not in the workspace")?;
        let mut files = Vec::new();
        for folder in SOURCE_FOLDERS {
            let path = root.join(folder);
            if path.is_dir() {
                read_folder(&path, folder, &mut files)?;
            }
        }
        files.sort_by(|a, b| a.path.cmp(&b.path));
        Ok(Workspace {
            files,
            metadata: metadata(root)?,
            architecture: fs::read_to_string(root.join("ARCHITECTURE.md"))?,
            bugs: fs::read_to_string(root.join("docs/bugs.md"))?,
        })
    }
}

const SOURCE_FOLDERS: &[&str] = &["bench", "crates", "tests", "xtask"];

fn read_folder(folder: &Path, name: &str, files: &mut Vec<SourceFile>) -> Result<()> {
    for entry in fs::read_dir(folder)? {
        let path = entry?.path();
        let last = path.file_name().and_then(|name| name.to_str()).context("file names are UTF-8")?;
        let name = format!("{name}/{last}");
        if path.is_dir() {
            if !SKIPPED_FOLDERS.contains(&last) {
                read_folder(&path, &name, files)?;
            }
        } else if path.extension().is_some_and(|extension| extension == "rs") {
            files.push(SourceFile::parse(&name, &fs::read_to_string(&path)?)?);
        }
    }
    Ok(())
}

/// The names of folders with build results and downloads, which no rule checks.
const SKIPPED_FOLDERS: &[&str] = &["target", "node_modules", ".venv", "venv"];

fn metadata(root: &Path) -> Result<Value> {
    let cargo = env::var_os("CARGO").unwrap_or("cargo".into());
    let arguments = ["metadata", "--format-version", "1", "--no-deps", "--offline"];
    let output = Command::new(cargo).args(arguments).current_dir(root).output()?;
    ensure!(output.status.success(), "cargo metadata: {}", String::from_utf8_lossy(&output.stderr));
    Ok(serde_json::from_slice(&output.stdout)?)
}
