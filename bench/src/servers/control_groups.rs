//! Starts each node in a control group of its own, with a memory limit.

use std::fs::{self, Permissions};
use std::os::unix::fs::PermissionsExt as _;
use std::path::{Path, PathBuf};

use anyhow::{Context as _, Result};
use tempfile::TempDir;

use super::broker_process::Setup;

/// Enters a new group before the node starts, because the node reads its limit only then.
const LAUNCHER: &str = r#"#!/bin/sh -e
group=$GROUP_PREFIX$$
mkdir "$group"
if [ -e "$group/memory.max" ]; then file=memory.max; else file=memory.limit_in_bytes; fi
echo "$GROUP_BYTES" > "$group/$file"
echo $$ > "$group/cgroup.procs"
exec "$GROUP_BINARY" "$@"
"#;

/// The groups of the nodes that are started with [`ControlGroups::setup`]. Drop the nodes first.
pub struct ControlGroups {
    pub setup: Setup,
    parent: PathBuf,
    _launcher: TempDir,
}

impl ControlGroups {
    /// Prepares groups of `bytes` each in the group `parent`.
    pub fn below(parent: &Path, bytes: u64, setup: &Setup) -> Result<ControlGroups> {
        fs::read(parent.join("cgroup.procs")).with_context(|| format!("{} is no control group", parent.display()))?;
        let dir = tempfile::tempdir_in(setup.dir.canonicalize()?)?;
        let mut limited = Setup { ottla: dir.path().join("ottla"), ..setup.clone() };
        fs::write(&limited.ottla, LAUNCHER)?;
        fs::set_permissions(&limited.ottla, Permissions::from_mode(0o755))?;
        limited.variables.extend([
            ("GROUP_PREFIX", parent.join(prefix()).display().to_string()),
            ("GROUP_BYTES", bytes.to_string()),
            ("GROUP_BINARY", setup.ottla.display().to_string()),
        ]);
        Ok(ControlGroups { setup: limited, parent: parent.to_owned(), _launcher: dir })
    }
}

impl Drop for ControlGroups {
    fn drop(&mut self) {
        let entries = fs::read_dir(&self.parent).into_iter().flatten().flatten();
        for group in entries.filter(|entry| entry.file_name().to_string_lossy().starts_with(&prefix())) {
            if let Err(error) = fs::remove_dir(group.path()) {
                eprintln!("{} stays: {error}", group.path().display());
            }
        }
    }
}

fn prefix() -> String {
    format!("ottla-bench-{}-", std::process::id())
}
