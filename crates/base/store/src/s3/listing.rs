//! Lists the keys of a bucket as they are. `object_store` refuses a whole page for one key that is no valid path, such
//! as another program's `a//b`.

use object_store::aws::{AwsAuthorizer, AwsCredential};
use object_store::client::{HttpClient, HttpRequestBody};
use object_store::signer::Url;
use serde::Deserialize;

use super::attempts::for_library;
use crate::error::StoreError;

/// One response to ListObjectsV2.
#[derive(Deserialize)]
#[serde(rename_all = "PascalCase")]
pub struct Page {
    #[serde(default)]
    pub contents: Vec<ListedObject>,
    #[serde(default)]
    pub common_prefixes: Vec<ListedFolder>,
    pub next_continuation_token: Option<String>,
}

/// An object in a listing.
#[derive(Deserialize)]
#[serde(rename_all = "PascalCase")]
pub struct ListedObject {
    pub key: String,
    pub size: u64,
}

/// A prefix in a listing that further keys have in common.
#[derive(Deserialize)]
#[serde(rename_all = "PascalCase")]
pub struct ListedFolder {
    pub prefix: String,
}

/// The receiver of the requests for listings.
pub struct Lister {
    pub http: HttpClient,
    pub bucket_url: String,
    pub region: String,
}

impl Lister {
    /// Returns the body of the response to ListObjectsV2 with the parameters `query`.
    pub async fn request(&self, query: &[(&str, &str)], keys: &AwsCredential) -> object_store::Result<String> {
        let url = Url::parse_with_params(&self.bucket_url, query.iter().chain(&[("list-type", "2")]));
        let request = http::Request::get(url.map_err(for_library)?.as_str()).body(HttpRequestBody::empty());
        let mut request = request.map_err(for_library)?;
        AwsAuthorizer::new(keys, "s3", &self.region).try_authorize(&mut request, None)?;
        let response = self.http.execute(request).await.map_err(for_library)?;
        let body = response.into_body().bytes().await.map_err(for_library)?;
        Ok(String::from_utf8_lossy(&body).into_owned())
    }
}

impl Page {
    pub fn parse(body: &str) -> Result<Page, StoreError> {
        // Any web page would pass for an empty bucket.
        let page = quick_xml::de::from_str(body).ok().filter(|_| body.contains("ListBucket"));
        page.ok_or_else(|| StoreError::Unexpected("the server responds, but not with the API of S3".to_owned()))
    }
}
