//! The failure of a command: an error message on stderr, in some cases with a hint, and an exit code for scripts.

use std::fmt::{self, Display, Formatter};
use std::io::{self, Write};
use std::process::ExitCode;

use admin::escape::{KeptControlChars, escaped};
use admin::results::{ItemStatus, Results};
use admin::schemas::RegistryError;
use client::{CallError, ClientError, ConnectError, ErrorCode, GroupError, PollError, RequestError, SendError};

/// The hint for a change that only a group without members takes.
pub const STOP_MEMBERS_HINT: &str = "stop the members of the group first; `ottla group describe` lists them. A member \
                                     that was killed stays until its session ends, 45 s by default, or until `ottla \
                                     group remove-member --all` removes it from a consumer group";

/// The kind of a command's failure. Its number is the exit code.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum CommandFailureKind {
    /// The reader of stdout has closed the pipe, as `head` does. No message is printed.
    Quiet = 0,
    /// The command failed for another reason, such as damaged data or a request that the broker refused.
    Failed = 1,
    /// The arguments of the command are wrong.
    Usage = 2,
    /// No broker or schema registry can be reached, or it doesn't respond.
    Unreachable = 3,
    /// The topic, partition, group or subject doesn't exist, or already exists.
    Existence = 4,
    /// The cluster differs from the files of `ottla apply --check`.
    Drift = 5,
    /// The broker must not be started again before the operator has changed the cluster. The code is EX_CONFIG of BSD's
    /// `sysexits.h`, and the systemd unit names it.
    Configuration = 78,
    /// Ctrl-C ended the command. The code is 128 plus the number of the signal, as in shells.
    Interrupted = 130,
    /// The signal SIGTERM ended the command. The code is 128 plus the number of the signal, as in shells.
    Terminated = 143,
}

/// The failure of a command, which the user reads as an error message on stderr.
#[derive(Debug)]
pub struct CommandError {
    kind: CommandFailureKind,
    message: String,
    hint: Option<&'static str>,
}

impl CommandError {
    /// Returns a failure of the kind [`CommandFailureKind::Failed`].
    pub fn failed(message: impl ToString) -> CommandError {
        CommandError { kind: CommandFailureKind::Failed, message: message.to_string(), hint: None }
    }

    /// Returns a failure for wrong arguments, with a hint to `--help`.
    pub fn usage(message: impl ToString) -> CommandError {
        CommandError {
            kind: CommandFailureKind::Usage,
            message: message.to_string(),
            hint: Some("--help shows the options"),
        }
    }

    /// Returns a failure for a broker that can't be reached.
    pub fn unreachable(message: impl ToString) -> CommandError {
        CommandError { kind: CommandFailureKind::Unreachable, message: message.to_string(), hint: None }
    }

    /// Returns the failure for an I/O error. For a closed pipe the failure has no message.
    pub fn from_io(error: io::Error) -> CommandError {
        match error.kind() {
            io::ErrorKind::BrokenPipe => {
                CommandError { kind: CommandFailureKind::Quiet, message: String::new(), hint: None }
            }
            _ => CommandError::failed(error),
        }
    }

    /// Returns the failure for a request about a share group, which says what to do if the cluster has none.
    pub fn of_share_group(error: &RequestError) -> CommandError {
        let (message, hint) = match error {
            RequestError::Refused(refusal) if refusal.code == ErrorCode::UNSUPPORTED_VERSION => (
                "share groups are switched off in this cluster: its feature `share.version` is 0".to_owned(),
                "`ottla cluster features raise share.version=1` switches them on",
            ),
            RequestError::Call(CallError::Unsupported { address, .. }) => (
                format!("the broker at {address} has no share groups"),
                "upgrade the brokers, then run `ottla cluster features raise share.version=1`",
            ),
            error => return error.into(),
        };
        CommandError::failed(message).with_hint(Some(hint))
    }

    /// Joins the messages of several failures. The first one decides the exit code. Returns `Ok` if there are none.
    pub fn of_all(failures: impl IntoIterator<Item = CommandError>) -> Result<(), CommandError> {
        let all = failures.into_iter().reduce(|mut all, next| {
            all.message += &format!("\nerror: {}", next.message);
            all
        });
        all.map_or(Ok(()), Err)
    }

    /// Fails with the reasons of all failures in `results`. The exit code is that for a missing thing if all failures
    /// are missing things.
    pub fn check(results: &Results) -> Result<(), CommandError> {
        let kind = match results.failure() {
            None => return Ok(()),
            Some(ItemStatus::NotFound) => CommandFailureKind::Existence,
            Some(_) => CommandFailureKind::Failed,
        };
        CommandError::of_all(results.failures().map(|item| CommandError::of(kind, item)))
    }

    /// Returns a failure of the kind `kind`, without a hint.
    pub fn of(kind: CommandFailureKind, message: impl ToString) -> CommandError {
        CommandError { kind, message: message.to_string(), hint: None }
    }

    /// Replaces the hint that the user gets below the error message; `None` removes it.
    pub fn with_hint(self, hint: Option<&'static str>) -> CommandError {
        CommandError { hint, ..self }
    }

    /// Returns the kind of the failure, which decides the exit code.
    pub fn kind(&self) -> CommandFailureKind {
        self.kind
    }

    /// Prints the error message and the hint to stderr, and returns the exit code of the command.
    pub fn report(&self) -> ExitCode {
        if self.kind != CommandFailureKind::Quiet {
            let hint = self.hint.map(|hint| format!("\nhint: {hint}")).unwrap_or_default();
            let prefix = if matches!(self.kind, CommandFailureKind::Interrupted | CommandFailureKind::Terminated) {
                "interrupted"
            } else {
                "error"
            };
            // A closed stderr must not change the exit code.
            let _ = writeln!(
                io::stderr(),
                "{prefix}: {}{hint}",
                escaped(self.message.as_bytes(), KeptControlChars::Layout)
            );
        }
        ExitCode::from(self.kind as u8)
    }
}

impl Display for CommandError {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        f.write_str(&self.message)
    }
}

impl From<io::Error> for CommandError {
    fn from(error: io::Error) -> CommandError {
        CommandError::from_io(error)
    }
}

impl From<&RequestError> for CommandError {
    fn from(error: &RequestError) -> CommandError {
        let (kind, hint) = match error {
            RequestError::Call(error) => of_call(error),
            RequestError::Refused(refusal) => of_code(refusal.code),
        };
        CommandError { kind, message: error.to_string(), hint }
    }
}

impl From<RequestError> for CommandError {
    fn from(error: RequestError) -> CommandError {
        CommandError::from(&error)
    }
}

impl From<client::Refusal> for CommandError {
    fn from(refusal: client::Refusal) -> CommandError {
        RequestError::from(refusal).into()
    }
}

impl From<ClientError> for CommandError {
    fn from(error: ClientError) -> CommandError {
        match error {
            ClientError::Address(error) => CommandError::usage(error),
            ClientError::Request(error) => error.into(),
        }
    }
}

impl From<SendError> for CommandError {
    fn from(error: SendError) -> CommandError {
        match error {
            SendError::Request(error) => CommandError::from(&*error),
            SendError::NoSuchPartition { .. } => {
                CommandError { kind: CommandFailureKind::Existence, message: error.to_string(), hint: None }
            }
            error => CommandError::failed(error),
        }
    }
}

impl From<PollError> for CommandError {
    fn from(error: PollError) -> CommandError {
        match error {
            PollError::Request(error) => error.into(),
            PollError::OffsetOutOfRange { .. } => {
                let hint = Some("`ottla topic describe` shows the first and the last offset");
                CommandError { hint, ..CommandError::failed(error) }
            }
            error => CommandError::failed(error),
        }
    }
}

impl From<GroupError> for CommandError {
    fn from(error: GroupError) -> CommandError {
        match error {
            GroupError::Poll(error) => error.into(),
            GroupError::Request(error) => error.into(),
            GroupError::Group(error) | GroupError::Commit(error) => CommandError::from(&*error),
            error => CommandError::failed(error),
        }
    }
}

impl From<&RegistryError> for CommandError {
    fn from(error: &RegistryError) -> CommandError {
        let (kind, hint) = match error {
            RegistryError::Cluster(error) if error.is_retriable() => (CommandFailureKind::Unreachable, None),
            RegistryError::Cluster(error) => return error.into(),
            RegistryError::Absent => (CommandFailureKind::Failed, Some("--schema-registry URL names another registry")),
            RegistryError::Unreachable(_) => (CommandFailureKind::Unreachable, None),
            RegistryError::Refused { status, code, .. } => of_registry_refusal(*status, *code),
            RegistryError::Invalid(_) => (CommandFailureKind::Failed, None),
        };
        CommandError { kind, message: error.to_string(), hint }
    }
}

impl From<RegistryError> for CommandError {
    fn from(error: RegistryError) -> CommandError {
        CommandError::from(&error)
    }
}

/// Returns the kind of the failure for the status and the `error_code` of a schema registry, and a hint for the user if
/// there is one.
fn of_registry_refusal(status: u16, code: u32) -> (CommandFailureKind, Option<&'static str>) {
    use CommandFailureKind::{Existence, Failed, Unreachable};
    match (status, code) {
        (_, 40401) => (Existence, Some("`ottla schema list` lists the subjects, and `ottla schema register` adds one")),
        (_, 40402) => (Existence, Some("`ottla schema versions SUBJECT` lists the versions")),
        (_, 40404 | 40406) => (Existence, Some("--permanent deletes it permanently")),
        (_, 40403..=40499) => (Existence, None),
        (404 | 405, _) => (Failed, Some("check the URL of the registry, with its port and path")),
        (401, _) => (
            Failed,
            Some("the variables OTTLA_SCHEMA_REGISTRY_USER and _PASSWORD, or _TOKEN, have the login for a registry"),
        ),
        (409, _) => (Failed, Some("`ottla schema diff SUBJECT FILE` shows the changes")),
        (502..=504, _) | (_, 50001..=50003) => (Unreachable, None),
        _ => (Failed, None),
    }
}

/// Returns the kind of the failure for a connection or request that failed, and a hint for the user if there is one.
fn of_call(error: &CallError) -> (CommandFailureKind, Option<&'static str>) {
    match error {
        CallError::Connect(ConnectError::UnknownBroker { .. }) => {
            (CommandFailureKind::Existence, Some("`ottla cluster` lists the brokers"))
        }
        // The handshake failed, and the message says what to do.
        CallError::Connect(ConnectError::Io { source, .. }) if source.kind() == io::ErrorKind::InvalidData => {
            (CommandFailureKind::Unreachable, None)
        }
        // The broker refused the login.
        CallError::Connect(ConnectError::Io { source, .. }) if source.kind() == io::ErrorKind::PermissionDenied => {
            (CommandFailureKind::Failed, None)
        }
        CallError::Connect(_) => (
            CommandFailureKind::Unreachable,
            Some("choose another broker with --bootstrap HOST:PORT or the variable OTTLA_BOOTSTRAP"),
        ),
        CallError::Closed { .. } => (
            CommandFailureKind::Unreachable,
            Some("the node has failed, or it demands a login: log in with --as and --password-file"),
        ),
        CallError::TimedOut { .. } => (CommandFailureKind::Unreachable, None),
        _ => (CommandFailureKind::Failed, None),
    }
}

/// Returns the kind of the failure for an error code of the broker, and a hint for the user if there is one.
fn of_code(code: ErrorCode) -> (CommandFailureKind, Option<&'static str>) {
    match code {
        ErrorCode::UNKNOWN_TOPIC_OR_PARTITION | ErrorCode::UNKNOWN_TOPIC_ID => {
            (CommandFailureKind::Existence, Some("`ottla topic list` lists the topics"))
        }
        ErrorCode::GROUP_ID_NOT_FOUND => (CommandFailureKind::Existence, Some("`ottla group list` lists the groups")),
        ErrorCode::NON_EMPTY_GROUP | ErrorCode::GROUP_SUBSCRIBED_TO_TOPIC => {
            (CommandFailureKind::Failed, Some(STOP_MEMBERS_HINT))
        }
        ErrorCode::FENCED_INSTANCE_ID | ErrorCode::UNRELEASED_INSTANCE_ID => {
            (CommandFailureKind::Failed, Some("another member uses the same --instance-id"))
        }
        ErrorCode::LEADER_NOT_AVAILABLE | ErrorCode::NOT_ENOUGH_REPLICAS | ErrorCode::NOT_CONTROLLER => {
            (CommandFailureKind::Failed, Some("`ottla cluster` shows what is wrong"))
        }
        ErrorCode::CORRUPT_MESSAGE | ErrorCode::KAFKA_STORAGE_ERROR => (
            CommandFailureKind::Failed,
            Some("`ottla cluster` names failed disks, damaged segments and missing objects of tiered storage"),
        ),
        ErrorCode::TOPIC_ALREADY_EXISTS => {
            (CommandFailureKind::Existence, Some("--if-not-exists accepts an existing topic"))
        }
        _ => (CommandFailureKind::Failed, None),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_registry_that_is_not_available_differs_from_one_that_refuses() {
        let refused = |status, code| RegistryError::Refused { status, code, message: String::new() };
        let no_leader = client::Refusal { subject: "x".into(), code: ErrorCode::LEADER_NOT_AVAILABLE, message: None };
        for error in [refused(500, 50001), refused(503, 503), RegistryError::Cluster(no_leader.into())] {
            assert_eq!(CommandError::from(error).kind(), CommandFailureKind::Unreachable);
        }
        assert_eq!(CommandError::from(refused(409, 40901)).kind(), CommandFailureKind::Failed);
    }

    #[test]
    fn failures_have_the_exit_codes_of_the_help_text() {
        let refused = |code| CommandError::from(client::Refusal { subject: "x".into(), code, message: None }).kind();
        assert_eq!(refused(ErrorCode::UNKNOWN_TOPIC_OR_PARTITION), CommandFailureKind::Existence);
        assert_eq!(refused(ErrorCode::TOPIC_ALREADY_EXISTS), CommandFailureKind::Existence);
        assert_eq!(refused(ErrorCode::GROUP_ID_NOT_FOUND), CommandFailureKind::Existence);
        assert_eq!(refused(ErrorCode::INVALID_CONFIG), CommandFailureKind::Failed);
        assert_eq!(CommandError::from_io(io::ErrorKind::BrokenPipe.into()).kind(), CommandFailureKind::Quiet);
        let codes = [
            CommandFailureKind::Quiet,
            CommandFailureKind::Failed,
            CommandFailureKind::Usage,
            CommandFailureKind::Unreachable,
            CommandFailureKind::Existence,
            CommandFailureKind::Configuration,
        ];
        assert_eq!(codes.map(|kind| kind as u8), [0, 1, 2, 3, 4, 78]);
    }
}
