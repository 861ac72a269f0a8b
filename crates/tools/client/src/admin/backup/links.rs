//! Creates, changes and describes the links that copy topics of other clusters.

pub use metadata::mirror_rules::follows_source;
use wire::messages::alter_link::{AlterLinkRequest, AlterLinkResponse};
pub use wire::messages::alter_link::{LinkAlteration, action};
pub use wire::messages::commit_link::{LinkSettings, LinkState, MIRROR, MirrorStop, SourceGap, stop_kind};
use wire::messages::describe_links::{DescribeLinksRequest, DescribeLinksResponse};
pub use wire::messages::describe_links::{LinkReport, LinkStatus, MirrorPartition, MirrorStatus};

use crate::{Admin, Refusal, RequestError};

/// The end of the names under which `ottla link resync` keeps old topics. A number may follow it.
pub const DIVERGED_SUFFIX: &str = ".diverged";
/// The reason for a skipped topic that `ottla link resync` can set aside.
pub const NAME_TAKEN: &str = "this cluster has a topic of the same name";

impl Admin {
    /// Creates, changes, ends or deletes a link. Needs Alter on the cluster.
    ///
    /// # Errors
    /// The broker refused or did not respond. Without a response the link may have changed.
    pub async fn alter_link(&self, alteration: &LinkAlteration) -> Result<(), RequestError> {
        let (address, subject) =
            (self.client.any_connection().await?.address().clone(), format!("link `{}`", alteration.name));
        let request = AlterLinkRequest { alteration: alteration.clone().into() };
        let frame = self.client.call_own(&address, &request, &subject).await?;
        let response: AlterLinkResponse<'_> = frame.read()?;
        Ok(Refusal::check_with(response.error_code, response.error_message, || subject)?)
    }

    /// Returns the state of the link `name` if it exists, or of all links, sorted by name.
    /// The client needs the permission Describe on the cluster.
    ///
    /// # Errors
    /// The broker refused or did not respond. UNSUPPORTED_VERSION if it has no links.
    pub async fn describe_links(&self, name: Option<&str>) -> Result<Vec<LinkStatus>, RequestError> {
        let (address, subject) = (self.client.any_connection().await?.address().clone(), "links to other clusters");
        let frame = self.client.call_own(&address, &DescribeLinksRequest { name }, subject).await?;
        let response: DescribeLinksResponse<'_> = frame.read()?;
        Refusal::check(response.error_code, || subject.to_owned())?;
        let mut links = response.links.into_value();
        links.sort_unstable_by(|a, b| a.link.name.cmp(&b.link.name));
        Ok(links)
    }
}
