//! [`Registry`]: the requests of Confluent's API, to the cluster's own registry or to another one.

use std::collections::HashSet;

use client::{BoxedFuture, Client, RegistryResponse};
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};
use schema::{REFERENCES_MAX, Schema, SchemaId, Source, TOTAL_BYTES_MAX};
use serde_json::{Value, json};

use super::error::RegistryError;
use super::remote::Remote;
use super::schema_text::{SchemaText, Version, number};

/// The names of all compatibility levels.
pub const LEVELS: [&str; 7] =
    ["BACKWARD", "BACKWARD_TRANSITIVE", "FORWARD", "FORWARD_TRANSITIVE", "FULL", "FULL_TRANSITIVE", "NONE"];
/// The names of all modes.
pub const MODES: [&str; 3] = ["READWRITE", "READONLY", "IMPORT"];

/// The characters of a subject that are escaped in a path.
const ESCAPED: &AsciiSet = &NON_ALPHANUMERIC.remove(b'-').remove(b'_').remove(b'.');
/// The `error_code` for a subject without versions.
const SUBJECT_NOT_FOUND: u32 = 40401;
/// The `error_code`s for a permanent deletion of a subject and of a version that are not soft-deleted.
const NOT_SOFT_DELETED: [u32; 2] = [40405, 40407];

/// A schema registry. Clones are cheap. Each method fails with the registry's refusal, or if no registry responds.
#[derive(Clone)]
pub struct Registry(Place);

#[derive(Clone)]
enum Place {
    Cluster(Client),
    Remote(Remote),
}

/// The compatibility level or the mode of a subject or of the whole registry.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Setting {
    /// The name of the level or the mode.
    pub value: String,
    /// `false` for a subject that has the setting of the whole registry.
    pub is_own: bool,
}

/// A future whose type doesn't grow into the futures of its callers.
type Pending<'a, T> = BoxedFuture<'a, Result<T, RegistryError>>;

impl Registry {
    /// Returns `remote`, or without one the registry of the cluster of `client`.
    pub fn of(client: &Client, remote: Option<&Remote>) -> Registry {
        remote.map_or_else(|| Registry(Place::Cluster(client.clone())), Registry::at)
    }

    /// Returns the registry `remote`, which needs no broker.
    pub fn at(remote: &Remote) -> Registry {
        Registry(Place::Remote(remote.clone()))
    }

    /// Returns the URLs of another registry, without a password; `None` for the registry of the cluster.
    pub fn url(&self) -> Option<&str> {
        match &self.0 {
            Place::Cluster(_) => None,
            Place::Remote(remote) => Some(remote.url()),
        }
    }

    /// Sends one request, and returns the response whatever its status. `target` is the encoded path and query.
    pub async fn send(&self, method: &str, target: &str, body: &[u8]) -> Result<RegistryResponse, RegistryError> {
        match &self.0 {
            Place::Cluster(client) => Ok(client.schema_registry(method, target, body).await?),
            Place::Remote(remote) => remote.send(method, target, body).await,
        }
    }

    /// Returns the names of the subjects in alphabetical order.
    pub async fn subjects(&self, with_deleted: bool) -> Result<Vec<String>, RegistryError> {
        let response = self.get(format!("/subjects?deleted={with_deleted}")).await?;
        let mut names = self.expect(list(&response, |name| name.as_str().map(str::to_owned)))?;
        names.sort_unstable();
        Ok(names)
    }

    /// Returns the numbers of the versions of `subject` in ascending order.
    pub async fn versions(&self, subject: &str, with_deleted: bool) -> Result<Vec<i32>, RegistryError> {
        let response = self.get(format!("/subjects/{}/versions?deleted={with_deleted}", segment(subject)?)).await?;
        let mut numbers = self.expect(list(&response, number))?;
        numbers.sort_unstable();
        Ok(numbers)
    }

    /// Returns a version of `subject`, also a soft-deleted one. `None` stands for the latest one that isn't deleted.
    pub async fn version(&self, subject: &str, version: Option<i32>) -> Result<Version, RegistryError> {
        let version = version.filter(|&number| number != -1);
        let version = version.map_or_else(|| "latest".to_owned(), |number| format!("{number}?deleted=true"));
        let response = self.get(format!("/subjects/{}/versions/{version}", segment(subject)?)).await?;
        self.expect(Version::from_json(&response))
    }

    /// Returns a version of `subject` with its whole JSON, which also has its GUID, metadata and rules.
    pub(super) async fn export(&self, subject: &str, version: i32) -> Result<(Version, Value), RegistryError> {
        let response = self.get(format!("/subjects/{}/versions/{version}?deleted=true", segment(subject)?)).await?;
        Ok((self.expect(Version::from_json(&response))?, response))
    }

    /// Adds a version that another registry has `exported` to `subject`, whose mode must be `IMPORT`.
    pub(super) async fn import(&self, subject: &str, exported: Value) -> Result<(), RegistryError> {
        self.call("POST", format!("/subjects/{}/versions?normalize=false", segment(subject)?), exported).await.map(drop)
    }

    /// Returns the schema that records name by `id`.
    pub async fn by_id(&self, id: SchemaId) -> Result<SchemaText, RegistryError> {
        let kind = if matches!(id, SchemaId::Number(_)) { "ids" } else { "guids" };
        let response = self.get(format!("/schemas/{kind}/{id}")).await?;
        self.expect(SchemaText::from_json(&response))
    }

    /// Returns the subjects and the versions that have the schema `id`.
    pub async fn uses_of(&self, id: i32) -> Result<Vec<(String, i32)>, RegistryError> {
        let response = self.get(format!("/schemas/ids/{id}/versions")).await?;
        self.expect(list(&response, |one| Some((one["subject"].as_str()?.to_owned(), number(&one["version"])?))))
    }

    /// Returns the ids of the schemas that refer to a version of `subject`; `with_deleted`, soft-deleted ones too.
    pub async fn referenced_by(
        &self,
        subject: &str,
        version: i32,
        with_deleted: bool,
    ) -> Result<Vec<i32>, RegistryError> {
        let query = if with_deleted { "?deleted=true" } else { "" };
        let target = format!("/subjects/{}/versions/{version}/referencedby{query}", segment(subject)?);
        let response = self.get(target).await?;
        self.expect(list(&response, number))
    }

    /// Adds `schema` to `subject` unless a version has it already. Returns the id of the schema.
    pub async fn register(&self, subject: &str, schema: &SchemaText, normalize: bool) -> Result<i32, RegistryError> {
        let target = format!("/subjects/{}/versions?{}", segment(subject)?, normalize_parameter(normalize));
        let response = self.call("POST", target, schema.to_json()).await?;
        self.expect(number(&response["id"]))
    }

    /// Returns the version of `subject` that has `schema`; `None` if there is no such version.
    pub async fn look_up(&self, subject: &str, schema: &SchemaText) -> Result<Option<Version>, RegistryError> {
        self.look_up_as(subject, schema, false).await
    }

    /// Returns the version like [`Registry::look_up`]. With `normalize`, the version has the normalized schema.
    pub async fn look_up_as(
        &self,
        subject: &str,
        schema: &SchemaText,
        normalize: bool,
    ) -> Result<Option<Version>, RegistryError> {
        let target = format!("/subjects/{}?{}", segment(subject)?, normalize_parameter(normalize));
        let response = unless_missing(self.call("POST", target, schema.to_json()).await)?;
        response.map(|response| self.expect(Version::from_json(&response))).transpose()
    }

    /// Returns the reasons why `subject` would refuse `schema` as incompatible. The list is empty if it wouldn't.
    pub async fn check(&self, subject: &str, schema: &SchemaText) -> Result<Vec<String>, RegistryError> {
        self.check_as(subject, schema, false).await
    }

    /// Returns the reasons like [`Registry::check`], for a registration with or without `normalize`.
    pub async fn check_as(
        &self,
        subject: &str,
        schema: &SchemaText,
        normalize: bool,
    ) -> Result<Vec<String>, RegistryError> {
        let (name, parameter) = (segment(subject)?, normalize_parameter(normalize));
        let target = format!("/compatibility/subjects/{name}/versions?verbose=true&{parameter}");
        let response = match self.call("POST", target, schema.to_json()).await {
            // Any schema may be the first one of a subject, if it is valid.
            Err(error) if error.code() == Some(SUBJECT_NOT_FOUND) => {
                return self.parse(schema).await.map(|_| Vec::new());
            }
            response => response?,
        };
        // A registry takes the schema of an earlier version again without a check.
        if self.expect(response["is_compatible"].as_bool())?
            || matches!(self.look_up_as(subject, schema, normalize).await, Ok(Some(_)))
        {
            return Ok(Vec::new());
        }
        let reasons = list(&response["messages"], |reason| reason.as_str().map(str::to_owned));
        let reasons = reasons.filter(|reasons| !reasons.is_empty());
        Ok(reasons.unwrap_or_else(|| vec!["the registry names no reason".to_owned()]))
    }

    /// Deletes a version of `subject`, or all versions, and returns their numbers. Records can still be decoded after a
    /// deletion that isn't permanent.
    pub async fn delete(
        &self,
        subject: &str,
        version: Option<i32>,
        is_permanent: bool,
    ) -> Result<Vec<i32>, RegistryError> {
        let version = version.map(|number| format!("/versions/{number}")).unwrap_or_default();
        let target = format!("/subjects/{}{version}", segment(subject)?);
        let wanted = if is_permanent { format!("{target}?permanent=true") } else { target.clone() };
        let mut response = self.call("DELETE", wanted.clone(), Value::Null).await;
        // A registry deletes permanently only what was soft-deleted. Any other refusal has come before a change.
        if response.as_ref().is_err_and(|error| error.code().is_some_and(|code| NOT_SOFT_DELETED.contains(&code))) {
            unless_missing(self.call("DELETE", target, Value::Null).await)?;
            response = self.call("DELETE", wanted, Value::Null).await;
            if let Err(RegistryError::Refused { message, .. }) = &mut response {
                message.insert_str(0, "Soft-deleted, but not permanently: ");
            }
        }
        let response = response?;
        self.expect(list(&response, number).or_else(|| Some(vec![number(&response)?])))
    }

    /// Returns the compatibility level of `subject`; with `None`, that of the whole registry.
    pub async fn compatibility(&self, subject: Option<&str>) -> Result<Setting, RegistryError> {
        self.setting("config", "compatibilityLevel", subject).await
    }

    /// Sets the compatibility level of `subject` or of the whole registry. `None` as the level removes the setting.
    pub async fn set_compatibility(&self, subject: Option<&str>, level: Option<&str>) -> Result<(), RegistryError> {
        self.set(setting_path("config", subject)?, "compatibility", level).await
    }

    /// Returns the mode of `subject`; with `None`, that of the whole registry.
    pub async fn mode(&self, subject: Option<&str>) -> Result<Setting, RegistryError> {
        self.setting("mode", "mode", subject).await
    }

    /// Sets the mode of `subject` or of the whole registry. `None` as the mode removes the setting.
    pub async fn set_mode(&self, subject: Option<&str>, mode: Option<&str>) -> Result<(), RegistryError> {
        // Confluent's API has no request that removes the mode of the whole registry.
        let mode = mode.or(subject.is_none().then_some(MODES[0]));
        self.set(setting_path("mode", subject)?, "mode", mode).await
    }

    /// Sets the mode like [`Registry::set_mode`], also the mode `IMPORT` where there are schemas already.
    pub async fn force_mode(&self, subject: Option<&str>, mode: &str) -> Result<(), RegistryError> {
        self.set(setting_path("mode", subject)? + "?force=true", "mode", Some(mode)).await
    }

    /// Fetches all schemas that `schema` refers to, and parses it.
    pub async fn parse(&self, schema: &SchemaText) -> Result<Schema, RegistryError> {
        Ok(self.parse_and_measure(schema).await?.0)
    }

    /// Returns the result of [`Registry::parse`], and the size of all texts in the schema, in bytes.
    pub(super) async fn parse_and_measure(&self, schema: &SchemaText) -> Result<(Schema, usize), RegistryError> {
        let mut fetched: Vec<(String, String)> = Vec::new();
        let (mut names, mut bytes) = (HashSet::new(), schema.text.len());
        // The path from `schema` to the latest reference. A text is finished after all texts that it refers to.
        let mut path = vec![(None, schema.references.clone().into_iter())];
        while let Some((_, references)) = path.last_mut() {
            let Some(reference) = references.next() else {
                fetched.extend(path.pop().and_then(|(finished, _)| finished));
                continue;
            };
            if !names.insert(reference.name.clone()) {
                continue;
            }
            if names.len() > REFERENCES_MAX || bytes > TOTAL_BYTES_MAX {
                return Err(RegistryError::Invalid(
                    "the references of the schema are too many or too large".to_owned(),
                ));
            }
            // An imported schema may have one name for two versions. The version that `schema` itself names counts.
            let chosen = schema.references.iter().find(|own| own.name == reference.name).unwrap_or(&reference);
            let found = self.version(&chosen.subject, Some(chosen.version)).await?.schema;
            bytes += found.text.len();
            path.push((Some((reference.name, found.text)), found.references.into_iter()));
        }
        let sources: Vec<Source<'_>> = fetched.iter().map(|(name, text)| Source { name, text }).collect();
        let parsed = Schema::parse(schema.format, &schema.text, &sources);
        Ok((parsed.map_err(|error| RegistryError::Invalid(format!("the schema is invalid: {error}")))?, bytes))
    }

    async fn setting(&self, route: &str, field: &str, subject: Option<&str>) -> Result<Setting, RegistryError> {
        let of = |response: &Value, is_own| Some(Setting { value: response[field].as_str()?.to_owned(), is_own });
        if let Some(subject) = subject {
            let name = segment(subject)?;
            for (query, is_own) in [("", true), ("?defaultToGlobal=true", false)] {
                let response = unless_missing(self.get(format!("/{route}/{name}{query}")).await)?;
                if let Some(setting) = response.and_then(|response| of(&response, is_own)) {
                    return Ok(setting);
                }
            }
        }
        let response = self.get(format!("/{route}")).await?;
        self.expect(of(&response, subject.is_none()))
    }

    async fn set(&self, target: String, field: &str, value: Option<&str>) -> Result<(), RegistryError> {
        match value {
            Some(value) => self.call("PUT", target, json!({ field: value })).await.map(drop),
            None => unless_missing(self.call("DELETE", target, Value::Null).await).map(drop),
        }
    }

    fn get(&self, target: String) -> Pending<'_, Value> {
        self.call("GET", target, Value::Null)
    }

    /// Sends a request to the registry. A null `body` stands for a request without a body.
    /// Returns the JSON of a successful response; null if the response is not JSON.
    fn call(&self, method: &'static str, target: String, body: Value) -> Pending<'_, Value> {
        Box::pin(async move {
            let body = if body.is_null() { String::new() } else { body.to_string() };
            let response = self.send(method, target.trim_end_matches(['?', '&']), body.as_bytes()).await?;
            let (status, json) = (response.status, serde_json::from_slice::<Value>(&response.body).unwrap_or_default());
            if (200..300).contains(&status) {
                return Ok(json);
            }
            let code = json["error_code"].as_u64().and_then(|code| code.try_into().ok()).unwrap_or(status.into());
            let unexplained = || format!("{} refuses the request without a reason", self.name());
            let message = json["message"].as_str().map_or_else(unexplained, str::to_owned);
            Err(RegistryError::Refused { status, code, message })
        })
    }

    /// Returns what was `read` from a successful response, or the error for a response in another form.
    fn expect<T>(&self, read: Option<T>) -> Result<T, RegistryError> {
        read.ok_or_else(|| RegistryError::Unreachable(format!("{} doesn't respond as a schema registry", self.name())))
    }

    fn name(&self) -> &str {
        self.url().unwrap_or("the cluster")
    }
}

/// Returns `subject` as a part of a path. Refuses names with which the path would be that of another resource.
fn segment(subject: &str) -> Result<String, RegistryError> {
    match subject {
        "" | "." | ".." => Err(RegistryError::Invalid(format!("`{subject}` is not the name of a subject"))),
        _ => Ok(utf8_percent_encode(subject, ESCAPED).to_string()),
    }
}

fn setting_path(route: &str, subject: Option<&str>) -> Result<String, RegistryError> {
    subject.map_or_else(|| Ok(format!("/{route}")), |subject| Ok(format!("/{route}/{}", segment(subject)?)))
}

/// Returns the parameter for `normalize`. Without the parameter, the subject's own setting decides.
fn normalize_parameter(normalize: bool) -> &'static str {
    if normalize { "normalize=true" } else { "" }
}

fn list<T>(array: &Value, element: fn(&Value) -> Option<T>) -> Option<Vec<T>> {
    array.as_array()?.iter().map(element).collect()
}

fn unless_missing(response: Result<Value, RegistryError>) -> Result<Option<Value>, RegistryError> {
    response.map(Some).or_else(RegistryError::unless_missing)
}
