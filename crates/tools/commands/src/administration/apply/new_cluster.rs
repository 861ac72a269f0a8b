//! [`FilesToApply`]: the files of `ottla apply` with which a temporary cluster begins.

use std::collections::HashMap;
use std::path::PathBuf;

use apply::execution::{Execution, Status};
use apply::plan::{ExistingPasswords, Plan};
use apply::propagation;
use apply::state::ClusterState;
use apply::wanted::Wanted;
use client::{Client, Password};

use super::{fail_with, inputs};
use crate::command_error::CommandError;

/// The checked content of files for a new cluster; `None` without files.
pub struct FilesToApply(Option<Wanted>);

impl FilesToApply {
    /// Reads the files for a cluster of `nodes`. Topics get at most that many replicas, so that the files of a larger
    /// cluster work.
    pub fn read(paths: &[PathBuf], nodes: usize) -> Result<FilesToApply, CommandError> {
        let mut wanted = inputs::read_files(paths)?;
        wanted.limit_replicas(i16::try_from(nodes).unwrap_or(i16::MAX));
        Ok(FilesToApply((!paths.is_empty()).then_some(wanted)))
    }

    /// Returns whether the files name any ACL.
    pub fn has_acls(&self) -> bool {
        self.0.as_ref().is_some_and(Wanted::has_acls)
    }

    /// Makes all changes, and waits until all nodes show them. A new cluster has nothing to lose, so none is a risk.
    /// Returns the passwords of the new users.
    pub async fn apply_to(&self, client: &Client) -> Result<HashMap<String, Password>, CommandError> {
        let Some(wanted) = &self.0 else { return Ok(HashMap::new()) };
        let admin = &client.admin();
        let plan = Plan::new(wanted, &ClusterState::read(admin, wanted).await?, ExistingPasswords::Keep);
        CommandError::of_all(plan.conflicts.iter().map(CommandError::failed))?;

        let passwords = inputs::read_passwords(&plan.changes)?;
        let execution = Execution::prepare(admin, &plan.changes, passwords.clone()).await?;
        fail_with(execution.run(&mut vec![Status::Planned; plan.changes.len()], || ()).await)?;
        propagation::wait(admin, wanted, &execution.replacing_passwords()).await.map_err(CommandError::failed)?;
        Ok(passwords)
    }
}
