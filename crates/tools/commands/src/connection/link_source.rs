//! The client with which a broker reaches the source of a link.

use std::path::Path;

use client::{Client, ClientConfig};
use host::Disk;

use crate::command_error::CommandError;
use crate::connection::client_properties::ClientProperties;
use crate::connection::options::ConnectionArgs;
use crate::connection::profile::{Profile, ProfileLogin};
use crate::connection::profile_store::ProfileStore;

/// Returns an unconnected client for the file `NAME.properties` or `NAME.json` in `dir`. Uses no variable and no
/// default address: those of the broker's process are meant for its own cluster.
pub fn client(dir: &Path, name: &str, config: ClientConfig) -> Result<Client, CommandError> {
    let store = ProfileStore::in_dir(dir);
    let properties = store.path(name)?.with_extension("properties");
    let has_properties = Disk::real().exists(&properties);
    let has_properties =
        has_properties.map_err(|error| CommandError::failed(format!("{}: {error}", properties.display())))?;
    let wrong = |files: String| Err(CommandError::failed(format!("{} has {files}", dir.display())));
    let profile = match (has_properties, store.has(name)?) {
        (true, false) => of_properties(&properties, dir)?,
        (false, true) => store.read(name)?,
        (true, true) => return wrong(format!("both {name}.properties and {name}.json: remove one")),
        (false, false) => return wrong(format!("neither {name}.properties nor {name}.json")),
    };
    if profile.login.user.is_some() && profile.login.password.is_none() {
        return Err(CommandError::failed(format!("the profile `{name}` has a user without a password")));
    }
    ConnectionArgs::client_of_profile(name, profile, config)
}

fn of_properties(file: &Path, dir: &Path) -> Result<Profile, CommandError> {
    let missing = || CommandError::failed(format!("{} lacks bootstrap.servers", file.display()));
    let bootstrap = ClientProperties::read(file, dir)?.bootstrap()?.ok_or_else(missing)?;
    let login = ProfileLogin { command_config: Some(file.to_owned()), ..ProfileLogin::default() };
    Ok(Profile { bootstrap, login, ..Profile::default() })
}
