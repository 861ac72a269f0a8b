//! [`RenewedKeys`]: the keys that sign requests, and their renewal from the source that was chosen at the start.

use std::fmt;
use std::sync::Arc;

use host::Disk;
use object_store::CredentialProvider;
use object_store::aws::{AwsCredential, AwsCredentialProvider};
use parking_lot::Mutex;

use super::attempts::for_library;
use super::credentials::keys_of_profile;
use super::profile::{Profile, environment};
use crate::error::StoreError;

/// The place from which the present keys come.
pub enum KeySource {
    /// The files of AWS, in which agents such as Vault's replace short-lived keys.
    Profile(Disk),
    /// The library, which has fixed keys, or asks a service for new ones before the old ones expire.
    Library(AwsCredentialProvider),
}

/// The keys of the latest renewal that has succeeded.
pub struct RenewedKeys {
    source: KeySource,
    latest: Mutex<Option<Arc<AwsCredential>>>,
}

impl RenewedKeys {
    pub fn new(source: KeySource) -> RenewedKeys {
        RenewedKeys { source, latest: Mutex::default() }
    }

    /// Returns the keys without asking their source; `None` before the first renewal.
    pub fn latest(&self) -> Option<Arc<AwsCredential>> {
        self.latest.lock().clone()
    }

    /// Takes the present keys of the source, and returns them.
    pub async fn renew(&self) -> object_store::Result<Arc<AwsCredential>> {
        let keys = match &self.source {
            KeySource::Profile(disk) => Arc::new(read_profile(disk).map_err(for_library)?),
            KeySource::Library(provider) => provider.get_credential().await?,
        };
        Ok(Arc::clone(self.latest.lock().insert(keys)))
    }
}

fn read_profile(disk: &Disk) -> Result<AwsCredential, StoreError> {
    let profile = Profile::read(disk, &environment)?;
    // The agent may be writing the file right now.
    keys_of_profile(&profile)?.ok_or_else(|| StoreError::Unavailable(format!("profile {:?} has no keys", profile.name)))
}

#[async_trait::async_trait]
impl CredentialProvider for RenewedKeys {
    type Credential = AwsCredential;

    async fn get_credential(&self) -> object_store::Result<Arc<AwsCredential>> {
        Ok(self.latest().expect("each request begins with a renewal"))
    }
}

impl fmt::Debug for RenewedKeys {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("RenewedKeys").finish_non_exhaustive()
    }
}
