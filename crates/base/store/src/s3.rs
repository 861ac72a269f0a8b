//! A store in a bucket of S3, or of a server with the same API.

mod attempts;
mod credentials;
mod profile;
mod refusal;
mod settings;
mod transport;

use std::future::poll_fn;
use std::ops::Range;
use std::time::Duration;

use host::Disk;
use object_store::aws::{AmazonS3, AmazonS3Builder};
use object_store::list::{PaginatedListOptions, PaginatedListStore as _};
use object_store::path::Path;
use object_store::{
    GetOptions, ObjectStore as _, ObjectStoreExt as _, PutMode, PutPayload, RetryConfig, UpdateVersion,
};

use crate::error::StoreError;
use crate::location::BucketPrefix;
use crate::object::{Condition, Object, Version, Visitor};
use attempts::{Attempts, cause_of};
use settings::S3Settings;
pub use settings::TIMEOUT;
use transport::{ObjectBytesMax, Transport};

/// The client for one prefix in a bucket.
pub struct Bucket {
    client: AmazonS3,
    transport: Transport,
    attempts: Attempts,
    prefix: String,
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
            S3Settings::read(disk, &place.bucket, &|name| std::env::var(name).ok())?;
        let description = format!("{bucket_url}, region {region}, credentials from {}", credentials.source);
        let transport = Transport::new(ca_file, timeout, region.clone());
        let builder = AmazonS3Builder::new()
            .with_bucket_name(&place.bucket)
            .with_region(region)
            // With this style the library takes the URL as it is, wherever that has the name of the bucket.
            .with_virtual_hosted_style_request(true)
            .with_endpoint(bucket_url)
            .with_allow_http(true)
            .with_disable_bulk_delete(true)
            // The library's retries would need a runtime, and leave out conditional writes.
            .with_retry(RetryConfig { max_retries: 0, ..RetryConfig::default() })
            .with_http_connector(transport.clone());
        let builder = credentials.values.into_iter().fold(builder, |all, (key, value)| all.with_config(key, value));
        let (client, prefix) = (builder.build().map_err(cause_of)?, place.prefix.clone());
        Ok(Bucket { client, transport, attempts: Attempts::new(timeout), prefix, timeout, description, is_protected })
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
        let mode = match condition {
            Condition::Always => PutMode::Overwrite,
            Condition::Absent => PutMode::Create,
            Condition::Unchanged(old) => PutMode::Update(UpdateVersion { e_tag: Some(old.0.clone()), version: None }),
        };
        match self.request(async || self.client.put_opts(&path, payload.clone(), mode.clone().into()).await) {
            // Amazon responds so to `If-Match` for a deleted object.
            Err(StoreError::Missing) => Err(StoreError::Conflict),
            written => written?.e_tag.map(Version).ok_or(StoreError::NoConditions),
        }
    }

    pub fn list(&self, prefix: &str, visit: Visitor<'_>) -> Result<(), StoreError> {
        let (prefix, mut options) = (format!("{}{prefix}", self.prefix), PaginatedListOptions::default());
        loop {
            let page = self.request(async || self.client.list_paginated(Some(&prefix), options.clone()).await)?;
            for object in &page.result.objects {
                let key = object.location.as_ref().strip_prefix(&self.prefix);
                if key.is_some_and(|key| visit(key, object.size).is_break()) {
                    return Ok(());
                }
            }
            match page.page_token.filter(|token| !token.is_empty()) {
                None => return Ok(()),
                next if next == options.page_token => {
                    return Err(StoreError::Unexpected("the store repeats a page of a listing".to_owned()));
                }
                next => options.page_token = next,
            }
        }
    }

    pub fn folders(&self, prefix: &str) -> Result<Vec<String>, StoreError> {
        let path = self.path(prefix)?;
        let listed = self.request(async || self.client.list_with_delimiter(Some(&path)).await)?;
        Ok(listed.common_prefixes.iter().filter_map(|folder| folder.filename().map(str::to_owned)).collect())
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

    fn request<T>(&self, send: impl AsyncFnMut() -> object_store::Result<T>) -> Result<T, StoreError> {
        // Separately, so that a failure of the service for credentials is not taken for one of the bucket.
        self.attempts
            .repeat(async || self.client.credentials().get_credential().await)
            .map_err(|error| StoreError::Credentials(format!("the request for credentials failed: {error}")))?;
        self.attempts.repeat(send).inspect(|_| self.attempts.note_success())
    }
}

fn limited_to(bytes_max: u64) -> GetOptions {
    let mut options = GetOptions::default();
    options.extensions.insert(ObjectBytesMax(bytes_max));
    options
}
