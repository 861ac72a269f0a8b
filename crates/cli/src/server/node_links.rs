//! Gives a node its links to other clusters, which read their profiles as the commands do.

use broker::StartLinks;
use commands::connection::link_source;

/// The value for [`broker::ServeOptions::links`].
pub const START: Option<StartLinks> = Some(|node, images| {
    links::start(node, images, |dir, name, config| {
        Ok(link_source::client(dir, name, config).map_err(|error| error.to_string())?)
    })
});
