//! Builds the binary of an earlier revision.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use crate::binary::ottla_binary;
use crate::repository::repository_path;
use crate::tools::output_of;

/// The earlier releases, one in each line: the version and its commit.
const RELEASES: &str = include_str!("../../golden/releases.txt");

/// Returns the path of the `ottla` binary of the version or Git revision that `OTTLA_UPGRADE_FROM` names, or of the
/// present one if the variable is not set. Builds the binary if it does not exist yet, which takes minutes.
pub fn program() -> PathBuf {
    match std::env::var("OTTLA_UPGRADE_FROM") {
        Ok(name) => built(commit_of_release(&name).unwrap_or(&name)),
        Err(_) => PathBuf::from(ottla_binary()),
    }
}

/// Returns the path of the `ottla` binary of an earlier release, and builds it like [`program`].
pub fn release(version: &str) -> PathBuf {
    built(commit_of_release(version).expect("releases.txt has the version"))
}

/// Returns the versions of the releases, the oldest first.
pub fn releases() -> impl Iterator<Item = &'static str> {
    RELEASES.lines().filter(|line| !line.starts_with('#')).filter_map(|line| line.split(' ').next())
}

/// Returns the version of the last release.
pub fn last() -> &'static str {
    releases().last().expect("releases.txt has a release")
}

fn commit_of_release(version: &str) -> Option<&'static str> {
    RELEASES.lines().find_map(|line| line.strip_prefix(version)?.strip_prefix(' '))
}

fn built(revision: &str) -> PathBuf {
    let checkout = repository_path("");
    let git = |args: &[&str]| output_of(Command::new("git").current_dir(&checkout).args(args), b"");
    let commit = git(&["rev-parse", "--verify", &format!("{revision}^{{commit}}")]);
    let commit = String::from_utf8(commit).unwrap().trim().to_owned();
    // All revisions share one target directory, because they have most dependencies in common.
    let upgrade = Path::new(ottla_binary()).ancestors().nth(2).unwrap().join("upgrade");
    let (source, target) = (upgrade.join(&commit), upgrade.join("target"));
    let program = source.join("ottla");
    if program.exists() {
        return program;
    }
    fs::create_dir_all(&source).unwrap();
    let archive = git(&["archive", "--format=tar", &commit]);
    output_of(Command::new("tar").current_dir(&source).args(["-x", "-f", "-"]), &archive);
    eprintln!("building {revision} in {}", source.display());
    let mut build = Command::new(env!("CARGO"));
    build.args(["build", "--release", "--locked", "-p", "ottla", "--bin", "ottla", "--target-dir"]).arg(&target);
    assert!(build.current_dir(&source).status().unwrap().success(), "{revision} does not build");
    // The name is complete only when the file is, so an interrupted copy is not taken for a binary.
    fs::copy(target.join("release/ottla"), source.join("ottla.tmp")).unwrap();
    fs::rename(source.join("ottla.tmp"), &program).unwrap();
    program
}
