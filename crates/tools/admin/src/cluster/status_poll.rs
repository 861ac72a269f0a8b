//! Asks all nodes of a cluster for their status at the same time, so that no dead or frozen node delays the others.
//!
//! Each node responds from what it knows itself. Requests that need the active controller come only afterwards, if
//! there is one.

use std::io::ErrorKind;
use std::time::Duration;

use client::{
    Address, Admin, BoxedFuture, BrokerId, CallError, Client, ConnectError, ErrorCode, NodeDescription, Operation,
    Quorum, Refusal, RequestError,
};
use tokio::sync::mpsc::{self, Sender};
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep, timeout};

use super::finding::{Finding, FindingSubject};
use super::node_statuses::{NodeStatusPollResult, NodeStatuses, PolledNode, QuorumHealthVerdict};
use crate::formatting::{duration, plural};

/// The time between two questions to the same node.
const ASK_EVERY: Duration = Duration::from_millis(100);
/// The time for which the command waits for an active controller whose loss no node has reported.
const CONTROLLER_WITHIN: Duration = Duration::from_secs(10);

/// The answers of the nodes, and the state of the quorum.
pub struct ClusterStatus {
    /// The client for the whole cluster.
    pub(super) client: Client,
    /// The client for the node with the newest metadata.
    pub admin: Admin,
    /// The cluster as that node knows it.
    pub description: NodeDescription,
    /// The answers of all nodes.
    pub answers: NodeStatuses,
    /// The state of the metadata quorum.
    pub quorum: QuorumState,
}

/// The state of the metadata quorum.
pub enum QuorumState {
    /// The active controller has described the quorum.
    Working(Quorum),
    /// The brokers refuse to describe the quorum, or lack the request.
    Unreported(RequestError),
    /// No controller is active, so the metadata of all nodes may be outdated.
    Lost,
}

impl ClusterStatus {
    /// Asks the nodes until the state of the quorum is known, and each has the metadata that any had at first. Fails
    /// if no bootstrap address leads to a node.
    pub fn take(client: &Client) -> BoxedFuture<'_, Result<ClusterStatus, RequestError>> {
        Box::pin(ClusterStatus::take_with(client, Vec::new()))
    }

    /// Takes the status, but waits only briefly for the nodes that `were_silent`.
    async fn take_with(client: &Client, were_silent: Vec<BrokerId>) -> Result<ClusterStatus, RequestError> {
        let (begun, admin) = (Instant::now(), client.admin());
        let (address, first) = first_description(client).await?;
        let (sender, mut received) = mpsc::channel(16);
        let (answers, tasks) = (NodeStatuses::default(), JoinSet::new());
        let cluster = first.cluster_id.clone();
        let mut asking =
            NodeStatusPoller { admin: admin.clone(), cluster, answers, were_silent, first_offset: None, tasks, sender };
        asking.begin(&address, &first);
        let verdict = loop {
            let elapsed = begun.elapsed();
            match asking.answers.verdict(elapsed) {
                QuorumHealthVerdict::Open => {}
                QuorumHealthVerdict::AskNode(_) if asking.answers.awaits_metadata(asking.first_offset, elapsed) => {}
                verdict => break verdict,
            }
            if let Ok(Some((id, answer))) = timeout(ASK_EVERY / 2, received.recv()).await {
                asking.note(id, answer);
            }
        };
        let answers = asking.answers;
        let source = match verdict {
            QuorumHealthVerdict::AskNode(id) => Some(id),
            QuorumHealthVerdict::Open | QuorumHealthVerdict::NoQuorum => answers.newest().map(|status| status.node),
        };
        let source = source.and_then(|id| answers.0.get(&id));
        let source = source.and_then(|asked| Some((asked.address.clone(), asked.description()?.clone())));
        let (address, description) = source.unwrap_or((address, first));
        let admin = admin.at(&address);
        let quorum = if verdict == QuorumHealthVerdict::NoQuorum {
            QuorumState::Lost
        } else {
            describe_quorum(&admin, &description).await
        };
        Ok(ClusterStatus { client: client.clone(), admin, description, answers, quorum })
    }

    /// Takes the status again. Returns it if the quorum is lost by now, or a further node is silent. Fails like
    /// [`ClusterStatus::take`].
    pub async fn if_worsened(&self) -> Result<Option<ClusterStatus>, RequestError> {
        // On the old connections the questions could stand behind requests that wait for the quorum.
        let client = self.client.with_own_connections(self.client.client_id());
        let silent = self.answers.0.keys().copied().filter(|id| self.answers.is_silent(*id));
        let later = ClusterStatus::take_with(&client, silent.collect()).await?;
        let has_failed = |id: &BrokerId| later.answers.is_silent(*id) && !self.answers.is_silent(*id);
        let is_worse = self.answers.0.keys().any(has_failed) || later.outage().is_some() && self.outage().is_none();
        Ok(is_worse.then_some(later))
    }

    /// Returns the finding that says why there is no quorum and what to do; `None` if there is a quorum.
    pub fn outage(&self) -> Option<Finding> {
        matches!(self.quorum, QuorumState::Lost).then(|| outage(&self.answers))
    }

    /// Returns the refusal for a user who lacks Describe on the cluster, and so learns nothing of its quorum and disks.
    pub fn denial(&self) -> Option<&Refusal> {
        match &self.quorum {
            QuorumState::Unreported(RequestError::Refused(refusal)) => {
                Some(refusal).filter(|refusal| refusal.code == ErrorCode::CLUSTER_AUTHORIZATION_FAILED)
            }
            _ => None,
        }
    }

    /// Returns whether a node has just answered, and has its logs open. Requests to other nodes would wait.
    pub fn is_responsive(&self, id: BrokerId) -> bool {
        !self.answers.is_silent(id) && self.answers.status(id).is_none_or(|status| !status.is_starting)
    }
}

/// The questions that are under way. Dropping the value ends them.
struct NodeStatusPoller {
    admin: Admin,
    /// The id of the cluster that the first node has named.
    cluster: String,
    answers: NodeStatuses,
    /// The nodes for which an earlier status has waited in vain.
    were_silent: Vec<BrokerId>,
    /// The highest offset of the metadata in the first status of any node. Later ones could rise for ever.
    first_offset: Option<i64>,
    tasks: JoinSet<()>,
    sender: Sender<(BrokerId, NodeStatusPollResult)>,
}

impl NodeStatusPoller {
    /// Begins with the description that the node at `address` has given. The command may reach that node only there.
    fn begin(&mut self, address: &Address, first: &NodeDescription) {
        let at_address = first.brokers.iter().map(|one| &one.broker).find(|broker| broker.address == *address);
        let id = first.status.as_ref().map(|status| status.node).or(at_address.map(|broker| broker.id));
        let id = id.unwrap_or(BrokerId::NONE);
        self.ask_after(ASK_EVERY, id, address, true);
        self.note(id, NodeStatusPollResult::Described(Box::new(first.clone())));
    }

    /// Stores the answer of a node, and asks the nodes that are named in it for the first time.
    fn note(&mut self, id: BrokerId, mut answer: NodeStatusPollResult) {
        if let NodeStatusPollResult::Described(reported) = &answer {
            // The address may belong to another node by now, or to another cluster.
            let is_other = reported.status.as_ref().is_some_and(|status| status.node != id);
            if is_other || reported.cluster_id != self.cluster {
                answer = NodeStatusPollResult::Silent;
            } else {
                if let Some(status) = reported.status.as_ref().filter(|_| self.answers.status(id).is_none()) {
                    self.first_offset = self.first_offset.max(status.metadata_offset);
                }
                self.ask_all(reported);
            }
        }
        self.answers.0.entry(id).and_modify(|asked| asked.answer = answer);
    }

    fn ask_all(&mut self, reported: &NodeDescription) {
        let controllers =
            || reported.status.iter().flat_map(|status| status.voters.iter().chain(&status.observing_controllers));
        // A node that has become a controller alone may listen at another address than its broker did.
        let former = reported.status.as_ref().map_or(&[][..], |status| &status.former_brokers);
        controllers().filter(|(id, _)| former.contains(id)).for_each(|(id, address)| self.ask(*id, address, true));
        for registered in &reported.brokers {
            let id = registered.broker.id;
            self.ask(id, &registered.broker.address, !registered.is_fenced);
        }
        controllers().for_each(|(id, address)| self.ask(*id, address, true));
    }

    /// Asks a node again and again, unless that is under way.
    fn ask(&mut self, id: BrokerId, address: &Address, is_expected: bool) {
        self.ask_after(Duration::ZERO, id, address, is_expected);
    }

    fn ask_after(&mut self, pause: Duration, id: BrokerId, address: &Address, is_expected: bool) {
        if self.answers.0.contains_key(&id) {
            return;
        }
        let is_expected = is_expected && !self.were_silent.contains(&id);
        self.answers
            .0
            .insert(id, PolledNode { address: address.clone(), is_expected, answer: NodeStatusPollResult::Pending });
        let (admin, sender) = (self.admin.at(address), self.sender.clone());
        self.tasks.spawn(async move {
            sleep(pause).await;
            loop {
                let answer = answer(admin.describe_node().await);
                // Each attempt with the wrong protocol puts a warning into the node's log.
                let is_final = matches!(answer, NodeStatusPollResult::Running);
                if sender.send((id, answer)).await.is_err() || is_final {
                    return;
                }
                sleep(ASK_EVERY).await;
            }
        });
    }
}

/// Returns the first description that a node at a bootstrap address gives, with that address. If all fail, returns the
/// error of the first address.
async fn first_description(client: &Client) -> Result<(Address, NodeDescription), RequestError> {
    let mut tasks = JoinSet::new();
    for (index, address) in client.bootstrap().iter().cloned().enumerate() {
        let admin = client.admin().at(&address);
        tasks.spawn(async move { (index, admin.describe_node().await.map(|described| (address, described))) });
    }
    let mut errors = Vec::new();
    while let Some(joined) = tasks.join_next().await {
        match joined.expect("a request doesn't panic") {
            (_, Ok(first)) => return Ok(first),
            (index, Err(error)) => errors.push((index, error)),
        }
    }
    Err(errors.into_iter().min_by_key(|(index, _)| *index).expect("a list of addresses is never empty").1)
}

fn answer(result: Result<NodeDescription, RequestError>) -> NodeStatusPollResult {
    match result {
        Ok(description) => NodeStatusPollResult::Described(Box::new(description)),
        Err(RequestError::Call(CallError::Connect(error))) => match error {
            ConnectError::NotABroker { .. } => NodeStatusPollResult::Running,
            // The handshake or the login has failed.
            ConnectError::Io { source, .. }
                if matches!(source.kind(), ErrorKind::InvalidData | ErrorKind::PermissionDenied) =>
            {
                NodeStatusPollResult::Running
            }
            _ => NodeStatusPollResult::Silent,
        },
        Err(RequestError::Call(CallError::TimedOut { .. })) => NodeStatusPollResult::Silent,
        Err(_) => NodeStatusPollResult::Running,
    }
}

async fn describe_quorum(admin: &Admin, node: &NodeDescription) -> QuorumState {
    let described = async {
        // A request that is refused would be audited as a denial.
        if node.status.is_none() && admin.is_unauthorized_on_cluster(Operation::Describe).await.unwrap_or(false) {
            let (subject, code) = ("the metadata quorum".to_owned(), ErrorCode::CLUSTER_AUTHORIZATION_FAILED);
            return QuorumState::Unreported(Refusal { subject, code, message: None }.into());
        }
        loop {
            match admin.describe_quorum().await {
                Ok(quorum) if quorum.leader.is_some() => return QuorumState::Working(quorum),
                Err(error) if !error.is_retriable() => return QuorumState::Unreported(error),
                // Another controller is taking over.
                Ok(_) | Err(_) => sleep(ASK_EVERY).await,
            }
        }
    };
    timeout(CONTROLLER_WITHIN, described).await.unwrap_or(QuorumState::Lost)
}

/// Returns the sentences on a cluster without an active controller: the reason, the age of what is known, the remedy.
fn outage(answers: &NodeStatuses) -> Finding {
    let silent = answers.0.iter().filter(|(id, _)| answers.is_silent(**id));
    let silent: Vec<String> = silent.map(|(id, asked)| format!("node {id} at {}", asked.address)).collect();
    let silent = if silent.is_empty() { String::new() } else { format!(" No answer from {}.", silent.join(", ")) };
    let age = match answers.newest() {
        Some(status) if status.is_starting => {
            format!("Node {} has waited for a controller for {}", status.node, duration(status.metadata_age))
        }
        Some(status) => format!("What node {} knows is {} old", status.node, duration(status.metadata_age)),
        None => "What the nodes know may be outdated".to_owned(),
    };
    let voters = answers.voters().len();
    let remedy = match answers.lack_majority() {
        true => format!(
            "{} of {} must run: start them. If they are lost permanently, see `ottla cluster recover --help`",
            voters / 2 + 1,
            plural(voters as u64, "controller")
        ),
        false => "Check that the controllers run and can reach each other, and read their logs, which name a slow \
                  disk. If most of them have lost their disks, see `ottla cluster recover --help`"
            .to_owned(),
    };
    let text = format!("the cluster has no quorum, so leaders, topics and settings can't change.{silent} {age}");
    Finding::outage(FindingSubject::LostQuorum, text, remedy)
}
