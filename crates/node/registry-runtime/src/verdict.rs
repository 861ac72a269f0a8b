//! Asks the registry for its decision on a request, with the permissions that the broker's authorizer gives to the
//! client.

use std::cell::RefCell;

use access::Operation;
use record::Offset;
use registry::{Context, Decision, NewId, Permissions, Record, Request, Resource, Response};
use security::audit::AuditedChange;
use security::authorization::ClientAuthorization;

use crate::errors::{store_failure, without_panic};
use crate::replay::ReplayedLog;

/// The HTTP status for a subject, a version, an id or a setting that doesn't exist.
const NOT_FOUND: u16 = 404;
const OK: u16 = 200;

// The names of operations, as `Request::describe` returns them.
const CHECK: &str = "CheckSchema";
const DESCRIBE_CONFIG: &str = "DescribeSchemaConfig";
const DESCRIBE_MODE: &str = "DescribeSchemaMode";

/// A parsed request, with the permissions of its client.
pub struct ClientRequest {
    /// The request of the HTTP API.
    pub request: Request,
    /// The authorization of the client that has sent the request.
    pub authorization: ClientAuthorization,
    /// An offset that the topic had reached when the client last wanted the change; `None` if the client names none.
    pub seen: Option<Offset>,
}

/// The decision on a request. It has no effect yet.
pub struct Verdict {
    /// The response, which may leave once `records` are committed.
    pub response: Response,
    /// The records of the change; empty if the request changes nothing.
    pub records: Vec<Record>,
    /// The id that `records` give to a schema which had none.
    pub new_id: Option<NewId>,
    /// The offset up to which the decision has seen the log.
    pub based_on: Offset,
    /// `true` if the response says that a subject, a version or an id doesn't exist. Clients take that as final.
    pub denies_existence: bool,
    /// The operations that the request needs, each with its topic, or with `None` for the cluster.
    demands: Vec<(Operation, Option<Box<str>>)>,
}

/// The permissions of a client during one decision. Demands are only noted: a decision may be repeated, and only event
/// loops can count denials.
struct RecordingPermissions<'a> {
    authorization: &'a ClientAuthorization,
    demands: RefCell<Vec<(Operation, Option<Box<str>>)>>,
}

impl ClientRequest {
    /// Decides on the request by the state `log`. With `read_only_because`, the registry refuses changes.
    pub fn decide(&self, log: &ReplayedLog, read_only_because: Option<&str>) -> Verdict {
        let permissions = RecordingPermissions { authorization: &self.authorization, demands: RefCell::default() };
        let context =
            Context { permissions: &permissions, read_only_because: log.read_only_because().or(read_only_because) };
        let decided = without_panic(|| {
            let decision = log.registry.decide(&self.request, &context);
            assert!(decision.records.is_empty() || context.read_only_because.is_none(), "a read-only registry refuses");
            decision
        });
        let Decision { records, mut response, new_id } = decided.unwrap_or_else(Decision::from);
        let operation = self.request.describe().0;
        // Most subjects have no settings of their own, and the global ones then apply.
        let is_of_setting = matches!(operation, DESCRIBE_CONFIG | DESCRIBE_MODE);
        let denies_existence = response.status == NOT_FOUND && !is_of_setting;
        // A check that passes says that there is no version with which the schema conflicts.
        let needs_all = denies_existence || (operation == CHECK && response.status == OK);
        let flaw = log.flaw().filter(|_| needs_all);
        if let Some(flaw) = flaw {
            response = cannot_tell(flaw);
        }
        let (denies_existence, demands) = (denies_existence && flaw.is_none(), permissions.demands.into_inner());
        Verdict { response, records, new_id, based_on: log.end, denies_existence, demands }
    }

    /// Decides on the request while the schemas are in a deleted topic. `reason` says so to the client. Only refusals
    /// and the mode are left, because an empty registry would pass each check and find no id.
    pub fn decide_without_schemas(&self, reason: &str) -> Verdict {
        let verdict = self.decide(&ReplayedLog::default(), Some(reason));
        let is_of_schemas = matches!(verdict.response.status, OK | NOT_FOUND) && !self.shows_mode();
        let response = if is_of_schemas { cannot_tell(reason) } else { verdict.response };
        Verdict { response, denies_existence: false, ..verdict }
    }

    /// Returns whether the response says if the registry is read-only.
    pub fn shows_mode(&self) -> bool {
        self.request.describe().0 == DESCRIBE_MODE
    }

    /// Reports the operations that `verdict` has needed to the metrics, the refusals and the audit log.
    /// The caller must run on an event loop.
    pub fn report_demands(&self, verdict: &Verdict) {
        for (operation, topic) in &verdict.demands {
            // The response of the verdict already has the result.
            let _ = self.authorization.check(*operation, resource_of(topic.as_deref()));
        }
    }

    /// Writes to the audit log that the request has changed the registry.
    pub fn report_change(&self) {
        let (operation, subject) = self.request.describe();
        let (kind, name) = subject.map_or(("schema-registry", "<default>"), |subject| ("subject", subject));
        let change = || AuditedChange { kind, name: name.to_owned(), text: operation.to_owned() };
        self.authorization.note_changes(std::iter::once_with(change));
    }
}

impl Permissions for RecordingPermissions<'_> {
    fn allows(&self, operation: Operation, resource: Resource<'_>) -> bool {
        self.authorization.may(operation, resource_of(topic_of(resource)))
    }

    fn demand(&self, operation: Operation, resource: Resource<'_>) -> bool {
        let topic = topic_of(resource);
        self.demands.borrow_mut().push((operation, topic.map(Box::from)));
        self.authorization.may(operation, resource_of(topic))
    }
}

fn cannot_tell(reason: &str) -> Response {
    store_failure(&format!("The registry can't answer, because {reason}."))
}

fn topic_of(resource: Resource<'_>) -> Option<&str> {
    match resource {
        Resource::Topic(name) => Some(name),
        Resource::Cluster => None,
    }
}

fn resource_of(topic: Option<&str>) -> access::Resource<'_> {
    topic.map_or(access::Resource::CLUSTER, access::Resource::topic)
}
