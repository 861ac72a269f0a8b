//! Reads one profile from `~/.aws/config` and `~/.aws/credentials`.

use std::collections::HashMap;
use std::io::ErrorKind;
use std::path::{Path, PathBuf};

use config::text_encoding;
use host::Disk;

use crate::error::StoreError;

const FILE_BYTES_MAX: u64 = 16 << 20;

/// A function that returns the value of an environment variable.
pub type Variables<'a> = &'a dyn Fn(&str) -> Option<String>;

/// Returns the value of a variable of this process.
pub fn environment(name: &str) -> Option<String> {
    trimmed(&std::env::var(name).ok()?)
}

/// Returns `value` unless it is empty. A secret that was made from a file often ends with a line break.
pub fn trimmed(value: &str) -> Option<String> {
    Some(value.trim().to_owned()).filter(|value| !value.is_empty())
}

/// The values of a section by key. An indented key below `s3 =` is `s3.KEY`.
type Section = HashMap<String, String>;

/// The profile that `AWS_PROFILE` names, or the default one. Without `Debug`, because it has secrets.
pub struct Profile {
    pub name: String,
    values: Section,
}

impl Profile {
    pub fn read(disk: &Disk, variable: Variables<'_>) -> Result<Profile, StoreError> {
        let text_of = |name: &str, usual: &str| {
            let usual = || Some(Path::new(&variable("HOME")?).join(usual));
            variable(name).map(PathBuf::from).or_else(usual).map_or(Ok(String::new()), |path| read_text(disk, &path))
        };
        let config = text_of("AWS_CONFIG_FILE", ".aws/config")?;
        let credentials = text_of("AWS_SHARED_CREDENTIALS_FILE", ".aws/credentials")?;
        let name = variable("AWS_PROFILE").or_else(|| variable("AWS_DEFAULT_PROFILE")).unwrap_or("default".to_owned());
        let sections =
            [section(&config, &name), section(&config, &format!("profile {name}")), section(&credentials, &name)];
        if name != "default" && sections.iter().all(Option::is_none) {
            return Err(StoreError::Settings(format!("the files of AWS have no profile {name:?} (AWS_PROFILE)")));
        }
        let mut values: Section = sections.into_iter().flatten().flatten().collect();
        if let Some(services) = values.get("services").map(|name| format!("services {name}")) {
            let missing = || StoreError::Settings(format!("the config file of AWS has no section {services:?}"));
            values.extend(section(&config, &services).ok_or_else(missing)?);
        }
        Ok(Profile { name, values })
    }

    pub fn value(&self, key: &str) -> Option<String> {
        self.values.get(key).cloned()
    }
}

/// Returns the text of a file; an empty one if the file is missing.
fn read_text(disk: &Disk, path: &Path) -> Result<String, StoreError> {
    let invalid = |reason: String| StoreError::Settings(format!("{}: {reason}", path.display()));
    let bytes = match disk.metadata_len(path) {
        Err(error) if matches!(error.kind(), ErrorKind::NotFound | ErrorKind::NotADirectory) => Vec::new(),
        Ok(len) if len > FILE_BYTES_MAX => return Err(invalid("the file is too large".to_owned())),
        _ => disk.read(path).map_err(|error| invalid(error.to_string()))?,
    };
    let text = text_encoding::decode_with_comments(&bytes, |line| is_comment(line) || comment_start(line).is_some());
    Ok(text.map_err(|error| invalid(error.to_string()))?.into_owned())
}

fn is_comment(line: &str) -> bool {
    line.trim_start().starts_with(['#', ';'])
}

/// Returns the index in `text` at which a comment follows a value.
fn comment_start(text: &str) -> Option<usize> {
    [" #", " ;", "\t#", "\t;"].iter().filter_map(|mark| text.find(mark)).min()
}

/// Returns the section `[name]` of `text`; `None` if there is none.
fn section(text: &str, name: &str) -> Option<Section> {
    let (mut found, mut is_inside, mut parent) = (None::<Section>, false, None::<(usize, String)>);
    for line in text_encoding::lines(text).filter(|line| !is_comment(line)) {
        let indent = line.len() - line.trim_start().len();
        if let Some((head, _)) = line.trim().strip_prefix('[').and_then(|rest| rest.split_once(']')) {
            (is_inside, parent) = (head.replace('"', "").split_whitespace().eq(name.split_whitespace()), None);
            found = found.or(is_inside.then(Section::new));
        } else if let Some(((key, value), values)) = line.split_once('=').zip(found.as_mut()).filter(|_| is_inside) {
            let comment = comment_start(value);
            let (key, value) = (key.trim().to_ascii_lowercase(), value[..comment.unwrap_or(value.len())].trim());
            parent = parent.filter(|(outer, _)| indent > *outer);
            let key = parent.as_ref().map_or(key.clone(), |(_, outer)| format!("{outer}.{key}"));
            if value.is_empty() {
                parent.get_or_insert((indent, key));
            } else {
                values.insert(key, value.to_owned());
            }
        }
    }
    found
}
