//! A store in a bucket of S3, or of a server with the same API.

mod attempts;
mod credentials;
mod listing;
mod profile;
mod refusal;
mod renewal;
mod settings;
mod transport;

use std::future::poll_fn;
use std::ops::{ControlFlow, Range};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering::Relaxed};
use std::time::Duration;

use host::Disk;
use object_store::aws::{AmazonS3, AmazonS3Builder, AwsCredential, Checksum};
use object_store::client::HttpClient;
use object_store::path::Path;
use object_store::{
    CredentialProvider as _, GetOptions, ObjectStore as _, ObjectStoreExt as _, PutMode, PutPayload, RetryConfig,
    UpdateVersion,
};

use crate::error::StoreError;
use crate::location::BucketPrefix;
use crate::object::{Condition, Object, Version, Visitor};
use attempts::{Attempts, cause_of, once};
use listing::{Lister, Page};
use renewal::{KeySource, RenewedKeys};
use settings::S3Settings;
pub use settings::TIMEOUT;
use transport::{ObjectBytesMax, OnlyHeaders, Transport};

/// The client for one prefix in a bucket.
pub struct Bucket {
    client: AmazonS3,
    transport: Transport,
    lister: Lister,
    keys: Arc<RenewedKeys>,
    attempts: Attempts,
    prefix: String,
    /// `true` if the store has taken an ETag in `If-Match` only without its quotes, as Ceph does.
    wants_bare_tags: AtomicBool,
    /// The deadline of a small request.
    pub timeout: Duration,
    /// The endpoint, the region and the source of the credentials, in words.
    pub description: String,
    /// `true` if requests are encrypted, or stay on this machine.
    pub is_protected: bool,
}

impl Bucket {
    pub fn open(disk: &Disk, place: &BucketPrefix) -> Result<Bucket, StoreError> {
        let S3Settings { bucket_url, is_protected, region, credentials, ca_file, timeout } =
            S3Settings::read(disk, &place.bucket, &profile::environment)?;
        let description = format!("{bucket_url}, region {region}, credentials from {}", credentials.source);
        let transport = Transport::new(ca_file, timeout, region.clone());
        let builder = AmazonS3Builder::new()
            .with_bucket_name(&place.bucket)
            .with_region(&region)
            // With this style the library takes the URL as it is, wherever that has the name of the bucket.
            .with_virtual_hosted_style_request(true)
            .with_endpoint(&bucket_url)
            .with_allow_http(true)
            .with_disable_bulk_delete(true)
            // Object Lock demands a checksum, and the signature needs this one anyway.
            .with_checksum_algorithm(Checksum::SHA256)
            // The library's retries would need a runtime, and leave out conditional writes.
            .with_retry(RetryConfig { max_retries: 0, ..RetryConfig::default() })
            .with_http_connector(transport.clone());
        let source = match credentials.values {
            None => KeySource::Profile(disk.clone()),
            Some(values) => {
                let configured = values.into_iter().fold(builder.clone(), |all, (key, one)| all.with_config(key, one));
                KeySource::Library(Arc::clone(configured.build().map_err(cause_of)?.credentials()))
            }
        };
        let keys = Arc::new(RenewedKeys::new(source));
        Ok(Bucket {
            client: builder.with_credentials(keys.clone()).build().map_err(cause_of)?,
            lister: Lister { http: HttpClient::new(transport.clone()), bucket_url, region },
            transport,
            keys,
            attempts: Attempts::new(timeout),
            prefix: place.prefix.clone(),
            wants_bare_tags: AtomicBool::new(false),
            timeout,
            description,
            is_protected,
        })
    }

    /// Returns the difference between this machine's clock and the time in the latest response.
    pub fn skew_seconds(&self) -> Option<u64> {
        self.transport.skew_seconds()
    }

    pub fn get(&self, key: &str, bytes_max: u64) -> Result<Object, StoreError> {
        let (path, options) = (self.path(key)?, limited_to(bytes_max));
        let (e_tag, bytes) = self.request(async || {
            let found = self.client.get_opts(&path, options.clone()).await?;
            Ok((found.meta.e_tag.clone(), found.bytes().await?))
        })?;
        if bytes.len() as u64 > bytes_max {
            return Err(StoreError::TooLarge);
        }
        Ok(Object { bytes: bytes.into(), version: Version(e_tag.ok_or(StoreError::NoConditions)?) })
    }

    pub fn stream(&self, key: &str, mut range: Range<u64>, take: &mut dyn FnMut(&[u8])) -> Result<(), StoreError> {
        let path = self.path(key)?;
        // A retry asks only for the rest.
        let streamed = self.request(async || {
            if range.is_empty() {
                return Ok(());
            }
            let options = GetOptions { range: Some(range.clone().into()), ..limited_to(range.end - range.start) };
            let mut pieces = self.client.get_opts(&path, options).await?.into_stream();
            while let Some(piece) = poll_fn(|context| pieces.as_mut().poll_next(context)).await.transpose()? {
                range.start += piece.len() as u64;
                take(&piece);
            }
            Ok(())
        });
        match streamed {
            Ok(()) if range.start < range.end => Err(StoreError::TooShort),
            Ok(()) if range.start == range.end => Ok(()),
            Ok(()) | Err(StoreError::TooLarge) => Err(StoreError::NoRanges),
            Err(error) => Err(error),
        }
    }

    pub fn put(&self, key: &str, bytes: &[u8], condition: Condition<'_>) -> Result<Version, StoreError> {
        let (path, payload) = (self.path(key)?, PutPayload::from(bytes.to_vec()));
        match condition {
            Condition::Always => self.write(&path, &payload, &PutMode::Overwrite),
            Condition::Absent => self.write(&path, &payload, &PutMode::Create),
            Condition::Unchanged(old) => self.replace(&path, &payload, old),
        }
    }

    /// Replaces the object if it has the version `old`. Stores differ in whether they want the quotes of an ETag, so
    /// the other form follows a refusal for an object that has not changed.
    fn replace(&self, path: &Path, payload: &PutPayload, old: &Version) -> Result<Version, StoreError> {
        let usual = self.wants_bare_tags.load(Relaxed);
        for is_bare in [usual, !usual] {
            let e_tag = Some(if is_bare { old.0.trim_matches('"') } else { &old.0 }.to_owned());
            match self.write(path, payload, &PutMode::Update(UpdateVersion { e_tag, version: None })) {
                Err(StoreError::Conflict) if self.has_version(path, old)? => {}
                written => return written.inspect(|_| self.wants_bare_tags.store(is_bare, Relaxed)),
            }
        }
        Err(StoreError::NoConditions)
    }

    fn write(&self, path: &Path, payload: &PutPayload, mode: &PutMode) -> Result<Version, StoreError> {
        match self.request(async || self.client.put_opts(path, payload.clone(), mode.clone().into()).await) {
            // Amazon responds so to `If-Match` for a deleted object.
            Err(StoreError::Missing) => Err(StoreError::Conflict),
            written => written?.e_tag.map(Version).ok_or(StoreError::NoConditions),
        }
    }

    /// Returns whether the object exists with `version`. Unlike HEAD, a GET has the reason for a refusal in its body.
    fn has_version(&self, path: &Path, version: &Version) -> Result<bool, StoreError> {
        let mut options = GetOptions::default();
        options.extensions.insert(OnlyHeaders);
        match self.request(async || Ok(self.client.get_opts(path, options.clone()).await?.meta.e_tag)) {
            Err(StoreError::Missing) => Ok(false),
            found => Ok(found?.is_some_and(|e_tag| e_tag.trim_matches('"') == version.0.trim_matches('"'))),
        }
    }

    pub fn list(&self, prefix: &str, visit: Visitor<'_>) -> Result<(), StoreError> {
        self.pages(prefix, None, |page| {
            page.contents.iter().try_for_each(|object| {
                self.relative(&object.key, "").map_or(ControlFlow::Continue(()), |key| visit(key, object.size))
            })
        })
    }

    pub fn folders(&self, prefix: &str) -> Result<Vec<String>, StoreError> {
        let mut names = Vec::new();
        self.pages(prefix, Some("/"), |page| {
            let folders = page.common_prefixes.iter().filter_map(|folder| self.relative(&folder.prefix, prefix));
            names.extend(folders.map(str::to_owned));
            ControlFlow::Continue(())
        })?;
        Ok(names)
    }

    /// Returns the part of a listed `key` that follows `folder`, without the slash that ends the name of a folder.
    fn relative<'k>(&self, key: &'k str, folder: &str) -> Option<&'k str> {
        key.strip_suffix('/').unwrap_or(key).strip_prefix(&self.prefix)?.strip_prefix(folder)
    }

    /// Calls `visit` with each page of the listing of `prefix`.
    fn pages(
        &self,
        prefix: &str,
        delimiter: Option<&str>,
        mut visit: impl FnMut(&Page) -> ControlFlow<()>,
    ) -> Result<(), StoreError> {
        let (prefix, mut token) = (format!("{}{prefix}", self.prefix), None::<String>);
        loop {
            let query = [("continuation-token", token.as_deref()), ("delimiter", delimiter), ("prefix", Some(&prefix))];
            let query = Vec::from_iter(query.into_iter().filter_map(|(name, value)| Some((name, value?))));
            let body = self.request(async || self.lister.request(&query, &*self.keys.get_credential().await?).await)?;
            let page = Page::parse(&body)?;
            if visit(&page).is_break() {
                return Ok(());
            }
            match page.next_continuation_token.filter(|token| !token.is_empty()) {
                None => return Ok(()),
                next if next == token => {
                    return Err(StoreError::Unexpected("the store repeats a page of a listing".to_owned()));
                }
                next => token = next,
            }
        }
    }

    pub fn copy(&self, from: &str, to: &str) -> Result<(), StoreError> {
        let (from, to) = (self.path(from)?, self.path(to)?);
        self.request(async || self.client.copy(&from, &to).await)
    }

    pub fn remove_object(&self, key: &str) -> Result<(), StoreError> {
        let path = self.path(key)?;
        match self.request(async || self.client.delete(&path).await) {
            Err(StoreError::Missing) => Ok(()),
            removed => removed,
        }
    }

    fn path(&self, key: &str) -> Result<Path, StoreError> {
        Path::parse(format!("{}{key}", self.prefix)).map_err(|error| cause_of(error.into()))
    }

    fn request<T>(&self, mut send: impl AsyncFnMut() -> object_store::Result<T>) -> Result<T, StoreError> {
        let keys = match self.keys.latest() {
            // Keys are renewed before they expire, so the last ones outlast a short failure of their source.
            Some(last) => once(self.keys.renew()).unwrap_or(last),
            None => self.renew_keys()?,
        };
        let result = match self.attempts.repeat(&mut send) {
            Err(StoreError::Credentials(_)) if self.renew_keys()? != keys => self.attempts.repeat(send),
            result => result,
        };
        result.inspect(|_| self.attempts.note_success())
    }

    fn renew_keys(&self) -> Result<Arc<AwsCredential>, StoreError> {
        // A failure of the service for credentials must not be taken for one of the bucket.
        let failed = |error| StoreError::Credentials(format!("the request for credentials failed: {error}"));
        self.attempts.repeat(async || self.keys.renew().await).map_err(failed)
    }
}

fn limited_to(bytes_max: u64) -> GetOptions {
    let mut options = GetOptions::default();
    options.extensions.insert(ObjectBytesMax(bytes_max));
    options
}
