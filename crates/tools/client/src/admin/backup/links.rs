//! Creates, changes and describes the links that copy topics of other clusters.

use wire::messages::alter_link::AlterLinkResponse;
pub use wire::messages::alter_link::{AlterLinkRequest, action};
pub use wire::messages::commit_link::{LinkSettings, LinkState, MIRROR, MirrorStop, stop_kind};
use wire::messages::describe_links::{DescribeLinksRequest, DescribeLinksResponse};
pub use wire::messages::describe_links::{LinkStatus, MirrorPartition, MirrorStatus};

use crate::{Admin, Refusal, RequestError};

/// The end of the names under which `ottla link resync` keeps old topics. A number may follow it.
pub const DIVERGED_SUFFIX: &str = ".diverged";

impl Admin {
    /// Creates, changes, ends or deletes a link. Needs Alter on the cluster.
    ///
    /// # Errors
    /// The broker refused or did not respond. Without a response the link may have changed.
    pub async fn alter_link(&self, request: &AlterLinkRequest) -> Result<(), RequestError> {
        let (address, subject) =
            (self.client.any_connection().await?.address().clone(), format!("link `{}`", request.name));
        let response: AlterLinkResponse = self.client.call_own(&address, request, &subject).await?.read()?;
        Ok(Refusal::check_with(response.error_code, response.error_message.as_deref(), || subject)?)
    }

    /// Returns the state of the link `name` if it exists, or of all links, sorted by name. Needs Describe on the
    /// cluster.
    ///
    /// # Errors
    /// The broker refused or did not respond. UNSUPPORTED_VERSION if it has no links.
    pub async fn describe_links(&self, name: Option<&str>) -> Result<Vec<LinkStatus>, RequestError> {
        let (address, subject) = (self.client.any_connection().await?.address().clone(), "links to other clusters");
        let request = DescribeLinksRequest { name: name.map(Into::into) };
        let mut response: DescribeLinksResponse = self.client.call_own(&address, &request, subject).await?.read()?;
        Refusal::check(response.error_code, || subject.to_owned())?;
        response.links.sort_unstable_by(|a, b| a.link.name.cmp(&b.link.name));
        Ok(response.links)
    }
}
