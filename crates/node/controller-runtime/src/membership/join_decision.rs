//! Decides whether a cluster takes a node that asks to join, and which id the node gets.

use std::ops::RangeInclusive;

use metadata::features::UPGRADE_STEP;
use record::{BrokerId, Uuid};

use super::advertised_addresses::is_loopback;

/// The versions of the protocol between Ottla's nodes that this program speaks. A node that supports only older ones
/// can't join.
pub const PROTOCOL_VERSIONS: RangeInclusive<i16> = 1..=1;

/// The end of a refusal for which a node that replaces another one only has to wait.
const STILL_RUNS: &str = ", and still counts as running. A node that replaces it is taken when its session has ended";

/// A node that asks to join a cluster.
#[derive(Debug, Clone, Copy)]
pub struct JoiningNode<'a> {
    /// The id of the cluster that the node wants to join; `None` if it takes any.
    pub cluster: Option<Uuid>,
    /// The id of the node, if the operator set one.
    pub id: Option<BrokerId>,
    /// The ids of the node's data directories.
    pub directories: &'a [Uuid],
    /// The address at which the node tells others to connect.
    pub address: Address<'a>,
    /// `true` if the node has connected from the machine of the node that it asked.
    pub is_on_this_machine: bool,
    /// `true` if the node expects other nodes to connect to it by TLS.
    pub has_tls: bool,
    /// `true` if the members of the cluster connect to other nodes by TLS.
    pub members_use_tls: bool,
    /// `true` if other nodes have to log in at the node.
    pub demands_login: bool,
    /// `true` if the members of the cluster log in at other nodes.
    pub members_log_in: bool,
    /// The newest version of the protocol between nodes that the node speaks.
    pub protocol_version: i16,
    /// The version of Ottla that the node runs, such as `0.41.0`.
    pub software_version: &'a str,
}

/// A host and a port to which nodes connect.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Address<'a> {
    /// A host name or an IP address, IPv6 without brackets.
    pub host: &'a str,
    /// The TCP port of the address.
    pub port: u16,
}

/// A member of the cluster, or a node that got its id a moment ago and isn't registered yet.
#[derive(Debug, Clone, Copy)]
pub struct Member<'a> {
    pub id: BrokerId,
    /// The ids of the member's data directories.
    pub directories: &'a [Uuid],
    /// The address at which the member tells others to connect.
    pub address: Address<'a>,
    /// `true` while the member sends heartbeats.
    pub is_alive: bool,
}

/// The reason why a cluster does not take a node. The text is printed where the node was started, and says what to do.
#[derive(Debug, thiserror::Error, PartialEq, Eq)]
pub enum ClusterJoinError {
    /// The node wants to join another cluster.
    #[error(
        "the cluster has the id {own}, not {wanted}: name a node of the right cluster, or start with an empty directory"
    )]
    OtherCluster {
        /// The id of this cluster.
        own: Uuid,
        /// The id of the cluster that the node wants to join.
        wanted: Uuid,
    },
    /// The node runs a release before 0.41.0.
    #[error("this node runs a release before 0.41.0: {UPGRADE_STEP}")]
    TooOld,
    /// Another node has the id.
    #[error("the node at {host}:{port} has node.id={id} already{STILL_RUNS}")]
    IdInUse {
        /// The id that both nodes have.
        id: BrokerId,
        /// The host of the member with this id.
        host: String,
        /// The port of the member with this id.
        port: u16,
    },
    /// Another node tells others the same address.
    #[error("node {id} advertises {host}:{port}, too{STILL_RUNS}")]
    AddressInUse {
        /// The id of the other node.
        id: BrokerId,
        /// The host that both nodes tell others.
        host: String,
        /// The port that both nodes tell others.
        port: u16,
    },
    /// The data directory belongs to another member, so it is a copy.
    #[error(
        "the data directory {directory} belongs to node {id} already: it is a copy, so choose an empty directory with --data"
    )]
    Copy {
        /// The `directory.id` that both nodes have.
        directory: Uuid,
        /// The id of the member with this directory.
        id: BrokerId,
    },
    /// The data directory has belonged to a node that was removed. `--rejoin` recognizes this text in responses from
    /// other releases too, so it must stay.
    #[error("this node was removed from the cluster: to join again, start it with an empty data directory")]
    Removed,
    /// Other machines cannot connect to the address that the node tells them.
    #[error(
        "this node advertises {host}:{port}, which only its own machine can reach: set --listen or \
         advertised.listeners to an address that the other nodes reach"
    )]
    Unreachable {
        /// The host that the node tells others.
        host: String,
        /// The port that the node tells others.
        port: u16,
    },
    /// The members connect to each other by TLS, and the node has no TLS.
    #[error(
        "the nodes of this cluster connect to each other by TLS, and this node has no TLS at its listener: start it with --tls, or with a \
         listener of the kind that the other nodes have"
    )]
    NeedsTls,
    /// The members connect to each other without TLS, and the node expects it.
    #[error(
        "the nodes of this cluster connect to each other without TLS, and this node expects it at its listener: start it without --tls, or \
         with a listener of the kind that the other nodes have"
    )]
    HasTls,
    /// The members log in at each other, and the node has no logins.
    #[error(
        "the nodes of this cluster log in at each other, and this node has no logins at its listener: start it with --login, --as and \
         --password-file, or with a listener of the kind that the other nodes have"
    )]
    NeedsLogins,
    /// The node demands a login, and the members have none.
    #[error(
        "this node demands logins at its listener, and the nodes of this cluster have no login for other nodes: restart them with --as and \
         --password-file, or start this node without --login"
    )]
    HasLogins,
    /// The new node cannot connect to the address that a member of the cluster tells it.
    #[error(
        "node {id} of the cluster advertises {host}:{port}, which only its own machine can reach: start node {id} with \
         --listen or advertised.listeners set to an address that this node reaches"
    )]
    UnreachableMember {
        id: BrokerId,
        /// The host that the member tells others.
        host: String,
        /// The port that the member tells others.
        port: u16,
    },
}

impl ClusterJoinError {
    /// Returns whether the node may ask again after a moment. A node that returns with an empty disk has to wait until
    /// the session of its earlier process has ended.
    pub fn is_retriable(&self) -> bool {
        matches!(self, ClusterJoinError::IdInUse { .. } | ClusterJoinError::AddressInUse { .. })
    }
}

/// Returns the text of a refusal for a node that has waited longer than a session in vain, so that it replaces no
/// stopped node.
pub fn with_last_advice(refusal: String) -> String {
    match refusal.strip_suffix(STILL_RUNS) {
        Some(conflict) => format!(
            "{conflict}, and it keeps running. If this node replaces it, stop it first. Otherwise give this node a \
             node.id and an advertised address of its own; without the key, the cluster chooses an id"
        ),
        None => refusal,
    }
}

/// Decides whether the cluster with the id `cluster` and these `members` takes a node, and returns the node's id: the
/// one that the operator set, or else the one that the node had before it lost its disk, or the first after all that
/// are in use.
pub fn admit(joining: &JoiningNode<'_>, cluster: Uuid, members: &[Member<'_>]) -> Result<BrokerId, ClusterJoinError> {
    if let Some(wanted) = joining.cluster.filter(|wanted| *wanted != cluster) {
        return Err(ClusterJoinError::OtherCluster { own: cluster, wanted });
    }
    if is_too_old(joining) {
        return Err(ClusterJoinError::TooOld);
    }
    match (joining.has_tls, joining.members_use_tls) {
        (false, true) => return Err(ClusterJoinError::NeedsTls),
        (true, false) => return Err(ClusterJoinError::HasTls),
        _ => {}
    }
    match (joining.demands_login, joining.members_log_in) {
        (false, true) => return Err(ClusterJoinError::NeedsLogins),
        (true, false) => return Err(ClusterJoinError::HasLogins),
        _ => check_addresses(joining, members)?,
    }
    let owner = |directory: &Uuid| members.iter().find(|member| member.directories.contains(directory));
    let owned = joining.directories.iter().find_map(|directory| Some((*directory, owner(directory)?)));
    match (joining.id, owned) {
        // The node asks again, because it didn't get the first answer.
        (None, Some((_, member))) => Ok(member.id),
        (Some(id), Some((directory, member))) if member.id != id => {
            Err(ClusterJoinError::Copy { directory, id: member.id })
        }
        (Some(id), Some(_)) => Ok(id),
        (Some(id), None) => match members.iter().find(|member| member.id == id && member.is_alive) {
            Some(Member { address: Address { host, port }, .. }) => {
                Err(ClusterJoinError::IdInUse { id, host: (*host).to_owned(), port: *port })
            }
            None => Ok(id),
        },
        (None, None) => match members.iter().find(|member| member.address == joining.address) {
            // The node has lost its disk: nobody else can listen at its address.
            Some(member) if !member.is_alive => Ok(member.id),
            Some(Member { id, address: Address { host, port }, .. }) => {
                Err(ClusterJoinError::AddressInUse { id: *id, host: (*host).to_owned(), port: *port })
            }
            None => Ok(free_id(members)),
        },
    }
}

fn is_too_old(joining: &JoiningNode<'_>) -> bool {
    // The releases before 0.41.0 name the same version of the protocol as the later ones.
    let minor = joining.software_version.strip_prefix("0.").and_then(|rest| rest.split('.').next()?.parse().ok());
    joining.protocol_version < *PROTOCOL_VERSIONS.start() || minor.is_some_and(|minor: u32| minor < 41)
}

/// Refuses a node if it and the members would look for each other at loopback addresses although they are on different
/// machines.
fn check_addresses(joining: &JoiningNode<'_>, members: &[Member<'_>]) -> Result<(), ClusterJoinError> {
    let Address { host, port } = joining.address;
    let is_distant = |member: &Member<'_>| !is_loopback(member.address.host);
    if is_loopback(host) && (!joining.is_on_this_machine || members.iter().any(is_distant)) {
        return Err(ClusterJoinError::Unreachable { host: host.to_owned(), port });
    }
    match members.iter().find(|member| !joining.is_on_this_machine && !is_distant(member)) {
        Some(Member { id, address: Address { host, port }, .. }) => {
            Err(ClusterJoinError::UnreachableMember { id: *id, host: (*host).to_owned(), port: *port })
        }
        None => Ok(()),
    }
}

/// Returns the id after the highest one in use, so that a removed node's id isn't used again soon.
fn free_id(members: &[Member<'_>]) -> BrokerId {
    let is_free = |id: &i32| !members.iter().any(|member| member.id.0 == *id);
    let highest = members.iter().map(|member| member.id.0).max().unwrap_or(0);
    let free = highest.checked_add(1).or_else(|| (1..i32::MAX).find(is_free));
    BrokerId(free.expect("a cluster has fewer members than there are ids"))
}

#[cfg(test)]
mod tests {
    use super::*;

    const CLUSTER: Uuid = Uuid([9; 16]);

    fn member<'a>(id: i32, directories: &'a [Uuid], host: &'a str) -> Member<'a> {
        Member { id: BrokerId(id), directories, address: Address { host, port: 9092 }, is_alive: true }
    }

    /// Returns a node with the directory 7 that joins from another machine.
    fn joining(id: Option<i32>) -> JoiningNode<'static> {
        JoiningNode {
            cluster: None,
            id: id.map(BrokerId),
            directories: const { &[Uuid([7; 16])] },
            address: Address { host: "new", port: 9092 },
            is_on_this_machine: false,
            has_tls: false,
            members_use_tls: false,
            demands_login: false,
            members_log_in: false,
            protocol_version: *PROTOCOL_VERSIONS.end(),
            software_version: env!("CARGO_PKG_VERSION"),
        }
    }

    /// Returns the id that the node gets, or the beginning of the refusal.
    fn admitted(joining: &JoiningNode<'_>, members: &[Member<'_>]) -> Result<i32, String> {
        admit(joining, CLUSTER, members).map(|id| id.0).map_err(|error| error.to_string())
    }

    #[test]
    fn a_new_node_gets_an_id_that_no_other_has() {
        let members = [member(1, &[], "a"), member(5, &[], "b")];
        assert_eq!(admitted(&joining(None), &members), Ok(6));
        assert_eq!(admitted(&joining(Some(3)), &members), Ok(3));
        let full = [member(i32::MAX, &[], "a"), member(1, &[], "b")];
        assert_eq!(admitted(&joining(None), &full), Ok(2));
        let refused = admit(&joining(Some(5)), CLUSTER, &members).unwrap_err();
        assert!(refused.is_retriable());
        let text = refused.to_string();
        assert!(text.starts_with("the node at b:9092 has node.id=5 already") && text.ends_with("has ended"), "{text}");
        assert!(with_last_advice(text).contains("give this node a node.id"));
    }

    #[test]
    fn a_node_returns_under_its_id() {
        let own = [Uuid([7; 16])];
        assert_eq!(admitted(&joining(Some(2)), &[member(2, &own, "new")]), Ok(2), "with its directory");
        assert_eq!(admitted(&joining(None), &[member(2, &own, "new")]), Ok(2), "an answer was lost");
        let stopped = Member { is_alive: false, ..member(2, &[], "new") };
        assert_eq!(admitted(&joining(Some(2)), &[stopped]), Ok(2), "with an empty disk");
        assert_eq!(admitted(&joining(None), &[stopped]), Ok(2), "its address tells who it was");
        let alive = admitted(&joining(None), &[member(2, &[], "new")]).unwrap_err();
        assert!(alive.starts_with("node 2 advertises new:9092, too"), "{alive}");
        let copy = admitted(&joining(Some(3)), &[member(2, &own, "a")]).unwrap_err();
        assert!(copy.contains("belongs to node 2 already: it is a copy"), "{copy}");
    }

    #[test]
    fn nodes_that_cannot_reach_each_other_are_refused() {
        let (here, elsewhere) = (true, false);
        for (host, is_on_this_machine, other, refusal) in [
            ("127.0.0.1", here, "localhost", None),
            ("new", elsewhere, "a", None),
            ("new", here, "a", None),
            ("127.0.0.1", elsewhere, "a", Some("this node advertises 127.0.0.1:9092")),
            ("127.0.0.1", here, "a", Some("this node advertises 127.0.0.1:9092")),
            ("new", elsewhere, "localhost", Some("node 1 of the cluster advertises localhost:9092")),
        ] {
            let joining = JoiningNode { address: Address { host, port: 9092 }, is_on_this_machine, ..joining(None) };
            let admitted = admitted(&joining, &[member(1, &[], other)]);
            match refusal {
                None => assert_eq!(admitted, Ok(2), "{host} {other}"),
                Some(refusal) => {
                    assert!(admitted.clone().unwrap_err().starts_with(refusal), "{host} {other}: {admitted:?}")
                }
            }
        }
    }

    /// The members could not connect to such a node.
    #[test]
    fn nodes_need_tls_where_the_others_have_it() {
        for (has_tls, members_use_tls, refusal) in [
            (true, true, None),
            (false, true, Some("this node has no TLS at its listener: start it with --tls")),
            (true, false, Some("start it without --tls")),
        ] {
            let joining = JoiningNode { has_tls, members_use_tls, ..joining(None) };
            let admitted = admitted(&joining, &[member(1, &[], "a")]);
            assert_eq!(admitted.is_err(), refusal.is_some(), "{admitted:?}");
            assert!(admitted.err().is_none_or(|error| error.contains(refusal.unwrap())));
        }
    }

    #[test]
    fn nodes_log_in_where_the_others_do() {
        for (demands_login, members_log_in, refusal) in [
            (true, true, None),
            (false, true, Some("start it with --login")),
            (true, false, Some("restart them with --as")),
        ] {
            let joining = JoiningNode { demands_login, members_log_in, ..joining(None) };
            let admitted = admitted(&joining, &[member(1, &[], "a")]);
            assert_eq!(admitted.is_err(), refusal.is_some(), "{admitted:?}");
            assert!(admitted.err().is_none_or(|error| error.contains(refusal.unwrap())));
        }
    }

    #[test]
    fn nodes_of_other_clusters_and_versions_are_refused() {
        let members = [member(1, &[], "a")];
        assert_eq!(admitted(&JoiningNode { cluster: Some(CLUSTER), ..joining(None) }, &members), Ok(2));
        let other = admitted(&JoiningNode { cluster: Some(Uuid([8; 16])), ..joining(None) }, &members).unwrap_err();
        assert!(
            other.starts_with("the cluster has the id CQkJCQkJCQkJCQkJCQkJCQ, not CAgICAgICAgICAgICAgICA"),
            "{other}"
        );
        let old = JoiningNode { protocol_version: PROTOCOL_VERSIONS.start() - 1, ..joining(None) };
        assert_eq!(admit(&old, CLUSTER, &members), Err(ClusterJoinError::TooOld));
        for (software_version, is_taken) in [("0.5.0", false), ("0.40.0", false), ("0.41.0", true), ("1.2.0", true)] {
            let admitted = admit(&JoiningNode { software_version, ..joining(None) }, CLUSTER, &members);
            assert_eq!(admitted.err(), (!is_taken).then_some(ClusterJoinError::TooOld), "{software_version}");
        }
        let new = JoiningNode { protocol_version: PROTOCOL_VERSIONS.end() + 1, ..joining(None) };
        assert_eq!(admitted(&new, &members), Ok(2));
    }
}
