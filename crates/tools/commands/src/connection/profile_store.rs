//! [`ProfileStore`]: the user's directory with one private file for each profile.

use std::io;
use std::path::{Path, PathBuf};

use deletion::{DirKind, Reason, delete_file};
use host::Disk;

use crate::command_error::{CommandError, CommandFailureKind};
use crate::connection::profile::Profile;

const SUFFIX: &str = ".json";
/// The length of the longest name of a profile, in bytes.
const NAME_LEN_MAX: usize = 64;

/// The directory `ottla/profiles` below `XDG_CONFIG_HOME`, or below `~/.config`.
pub struct ProfileStore {
    disk: Disk,
    dir: PathBuf,
}

impl ProfileStore {
    /// Returns the store of the user who runs the command. Its directory need not exist.
    pub fn of_user() -> Result<ProfileStore, CommandError> {
        // The specification of XDG says to ignore a path that isn't absolute.
        let variable = |name| std::env::var_os(name).map(PathBuf::from).filter(|path| path.is_absolute());
        let config = variable("XDG_CONFIG_HOME").or_else(|| Some(variable("HOME")?.join(".config")));
        let config =
            config.ok_or_else(|| CommandError::failed("profiles need the variable HOME or XDG_CONFIG_HOME"))?;
        Ok(ProfileStore::in_dir(&config.join("ottla/profiles")))
    }

    /// Returns the store with the profiles in `dir`.
    pub fn in_dir(dir: &Path) -> ProfileStore {
        ProfileStore { disk: Disk::real().private(), dir: dir.to_owned() }
    }

    /// Returns the path of the file of the profile `name`. Refuses a name that isn't a plain name of a file.
    pub fn path(&self, name: &str) -> Result<PathBuf, CommandError> {
        match is_name(name) {
            true => Ok(self.dir.join(format!("{name}{SUFFIX}"))),
            false => Err(CommandError::usage(format!(
                "`{name}` is no name for a profile: use up to {NAME_LEN_MAX} letters, digits, `.`, `_` and `-`, and \
                 begin with a letter or digit"
            ))),
        }
    }

    /// Returns the names of all profiles, sorted.
    pub fn names(&self) -> Result<Vec<String>, CommandError> {
        let entries = match self.disk.read_dir(&self.dir) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => Vec::new(),
            entries => entries.map_err(|error| cannot("read", &self.dir, error))?,
        };
        let names = entries.iter().filter_map(|entry| entry.name.strip_suffix(SUFFIX));
        Ok(names.filter(|name| is_name(name)).map(str::to_owned).collect())
    }

    /// Returns whether the profile `name` exists.
    pub fn has(&self, name: &str) -> Result<bool, CommandError> {
        let path = self.path(name)?;
        self.disk.exists(&path).map_err(|error| cannot("read", &path, error))
    }

    /// Fails with the exit code for missing things unless the profile `name` exists.
    pub fn require(&self, name: &str) -> Result<(), CommandError> {
        if self.has(name)? {
            return Ok(());
        }
        let message = format!("there is no profile `{name}` in {}", self.dir.display());
        Err(CommandError::of(CommandFailureKind::Existence, message).with_hint(Some("`ottla profile list` lists them")))
    }

    /// Reads the profile `name`. Warns if other users may read its passwords.
    pub fn read(&self, name: &str) -> Result<Profile, CommandError> {
        self.require(name)?;
        let path = self.path(name)?;
        let bytes = self.disk.read(&path).map_err(|error| cannot("read", &path, error))?;
        let text = ::config::text_encoding::decode(&bytes).map_err(|error| cannot("read", &path, error))?;
        let profile = Profile::decode(&text).map_err(|error| cannot("read", &path, error))?;
        let has_password = profile.login.password.is_some() || profile.login.cert_password.is_some();
        if has_password && rustix::fs::stat(&path).is_ok_and(|stat| stat.st_mode & 0o077 != 0) {
            tracing::warn!("other users may read the password in {}: `chmod 600` prevents that", path.display());
        }
        Ok(profile)
    }

    /// Creates or replaces the profile `name` atomically, in a file that only its owner can open.
    pub fn write(&self, name: &str, profile: &Profile) -> Result<(), CommandError> {
        let path = self.path(name)?;
        self.disk.create_dir_all(&self.dir).map_err(|error| cannot("create", &self.dir, error))?;
        self.disk.write_private(&path, profile.encode().as_bytes()).map_err(|error| cannot("write", &path, error))
    }

    /// Removes the file of the profile `name`.
    pub fn remove(&self, name: &str) -> Result<(), CommandError> {
        let path = self.path(name)?;
        delete_file(&self.disk, DirKind::Profiles, &path, &Reason::ProfileRemoved)
            .map_err(|error| cannot("remove", &path, error))
    }
}

fn is_name(name: &str) -> bool {
    name.len() <= NAME_LEN_MAX
        && name.starts_with(|first: char| first.is_ascii_alphanumeric())
        && name.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"._-".contains(&byte))
}

fn cannot(verb: &str, path: &Path, error: impl std::fmt::Display) -> CommandError {
    CommandError::failed(format!("cannot {verb} {}: {error}", path.display()))
}
