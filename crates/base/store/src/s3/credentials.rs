//! Chooses the source of the credentials for a bucket.

use object_store::aws::{AmazonS3ConfigKey as Key, AwsCredential};

use super::profile::{Profile, Variables};
use crate::error::StoreError;

/// The variable that allows requests to the metadata service of a machine or a container.
const METADATA_SERVICE: &str = "OTTLA_S3_METADATA_SERVICE";
/// The keys of a profile that name an identity which only the tools of AWS can get.
const UNSUPPORTED: [&str; 5] =
    ["source_profile", "credential_source", "sso_session", "sso_start_url", "credential_process"];

type Values = Vec<(Key, String)>;

/// The credentials, or the way to get them. Without `Debug`, because it has secrets.
pub struct Credentials {
    /// The source in words.
    pub source: String,
    /// The settings for `object_store`; `None` for the keys in the profile. Without keys or a web identity, the library
    /// asks a metadata service.
    pub values: Option<Values>,
}

impl Credentials {
    /// Returns the first source that is set. `sts_url` returns the service that takes the token of a web identity.
    pub fn choose(
        variable: Variables<'_>,
        profile: &Profile,
        sts_url: &dyn Fn() -> Result<String, StoreError>,
    ) -> Result<Credentials, StoreError> {
        let found = |source: &str, values| Ok(Credentials { source: source.to_owned(), values: Some(values) });
        let of_profile = format!("profile {:?}", profile.name);
        let in_profile = |name: &str| profile.value(&name.to_ascii_lowercase());
        if let Some(AwsCredential { key_id, secret_key, token }) = keys(variable, "the environment")? {
            let values = [(Key::AccessKeyId, key_id), (Key::SecretAccessKey, secret_key)];
            let token = token.map(|token| (Key::Token, token));
            return found("AWS_ACCESS_KEY_ID", values.into_iter().chain(token).collect());
        }
        if let Some(values) = web_identity(&|name| variable(&format!("AWS_{name}")), sts_url)? {
            return found("AWS_WEB_IDENTITY_TOKEN_FILE", values);
        }
        if let Some(key) = UNSUPPORTED.into_iter().find(|key| profile.value(key).is_some()) {
            return Err(StoreError::Credentials(format!(
                "{of_profile} uses {key}, which is not supported; `aws configure export-credentials --format env` \
                 prints its credentials as variables"
            )));
        }
        if let Some(values) = web_identity(&in_profile, sts_url)? {
            return found(&of_profile, values);
        }
        if keys_of_profile(profile)?.is_some() {
            return Ok(Credentials { source: of_profile, values: None });
        }
        match variable(METADATA_SERVICE).map(|value| value.to_ascii_lowercase()).as_deref() {
            Some("true") => found("the metadata service", metadata_service(variable)?),
            Some("false") | None => {
                Err(StoreError::NoCredentials(format!("neither the environment nor {of_profile} has credentials")))
            }
            Some(_) => Err(StoreError::Settings(format!("{METADATA_SERVICE} must be true or false"))),
        }
    }
}

/// Returns the access key in `profile`, if it has one.
pub fn keys_of_profile(profile: &Profile) -> Result<Option<AwsCredential>, StoreError> {
    keys(&|name| profile.value(&name.to_ascii_lowercase()), &format!("profile {:?}", profile.name))
}

fn keys(value_of: Variables<'_>, place: &str) -> Result<Option<AwsCredential>, StoreError> {
    let invalid = |what| Err(StoreError::Credentials(format!("{place} has {what}")));
    let keys = match (value_of("AWS_ACCESS_KEY_ID"), value_of("AWS_SECRET_ACCESS_KEY")) {
        (None, None) => return Ok(None),
        (Some(key_id), Some(secret_key)) => AwsCredential { key_id, secret_key, token: value_of("AWS_SESSION_TOKEN") },
        _ => return invalid("only one of AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY"),
    };
    if keys.token.iter().chain([&keys.key_id]).any(|value| !value.bytes().all(|byte| byte.is_ascii_graphic())) {
        return invalid("an access key or a session token with a space, a line break or a character outside ASCII");
    }
    Ok(Some(keys))
}

fn web_identity(
    value_of: Variables<'_>,
    sts_url: &dyn Fn() -> Result<String, StoreError>,
) -> Result<Option<Values>, StoreError> {
    let Some(file) = value_of("WEB_IDENTITY_TOKEN_FILE") else { return Ok(None) };
    let no_role = || StoreError::Credentials("a web identity needs AWS_ROLE_ARN, or role_arn in its profile".into());
    Ok(Some(vec![
        (Key::WebIdentityTokenFile, file),
        (Key::RoleArn, value_of("ROLE_ARN").ok_or_else(no_role)?),
        (Key::RoleSessionName, value_of("ROLE_SESSION_NAME").unwrap_or("ottla".to_owned())),
        (Key::StsEndpoint, sts_url()?),
    ]))
}

/// Returns the settings for the service of ECS, of EKS Pod Identity, or else of EC2.
fn metadata_service(variable: Variables<'_>) -> Result<Values, StoreError> {
    let refused = |text: &str| StoreError::Credentials(text.to_owned());
    if let Some(uri) = variable("AWS_CONTAINER_CREDENTIALS_RELATIVE_URI") {
        return Ok(vec![(Key::ContainerCredentialsRelativeUri, uri)]);
    }
    if let Some(uri) = variable("AWS_CONTAINER_CREDENTIALS_FULL_URI") {
        let file = variable("AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE");
        let file = file.ok_or_else(|| refused("AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE is not set"))?;
        return Ok(vec![(Key::ContainerCredentialsFullUri, uri), (Key::ContainerAuthorizationTokenFile, file)]);
    }
    if variable("AWS_EC2_METADATA_DISABLED").is_some_and(|value| value.eq_ignore_ascii_case("true")) {
        return Err(refused("no credentials are set, and AWS_EC2_METADATA_DISABLED forbids the metadata service"));
    }
    let endpoint = variable("AWS_EC2_METADATA_SERVICE_ENDPOINT");
    Ok(Vec::from_iter(endpoint.map(|url| (Key::MetadataEndpoint, url.trim_end_matches('/').to_owned()))))
}
