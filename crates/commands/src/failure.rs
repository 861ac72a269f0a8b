//! The failure of a command: an error message on stderr, in some cases with a hint, and an exit code for scripts.

use std::fmt::{self, Display, Formatter};
use std::io::{self, Write};
use std::process::ExitCode;

use broker::{ClusterError, StartError};
use client::{CallError, ClientError, ConnectError, ErrorCode, GroupError, PollError, RequestError, SendError};

use crate::output::escape::{Keep, escaped};

/// The kind of a command's failure. Its number is the exit code.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Kind {
    /// The reader of stdout has closed the pipe, as `head` does. No message is printed.
    Quiet = 0,
    /// The command failed for another reason, such as damaged data or a request that the broker refused.
    Failed = 1,
    /// The arguments of the command are wrong.
    Usage = 2,
    /// No broker can be reached, or the broker doesn't respond.
    Unreachable = 3,
    /// The topic, partition or group doesn't exist, or already exists.
    Existence = 4,
    /// The broker must not be started again before the operator has changed the cluster. The code is EX_CONFIG of BSD's `sysexits.h`,
    /// and the systemd unit names it.
    Configuration = 78,
    /// Ctrl-C ended the command. The code is 128 plus the number of the signal, as in shells.
    Interrupted = 130,
    /// The signal SIGTERM ended the command. The code is 128 plus the number of the signal, as in shells.
    Terminated = 143,
}

/// The failure of a command, which the user reads as an error message on stderr.
#[derive(Debug)]
pub struct Failure {
    kind: Kind,
    message: String,
    hint: Option<&'static str>,
}

impl Failure {
    /// Returns a failure of the kind [`Kind::Failed`].
    pub fn failed(message: impl ToString) -> Failure {
        Failure { kind: Kind::Failed, message: message.to_string(), hint: None }
    }

    /// Returns a failure for wrong arguments, with a hint to `--help`.
    pub fn usage(message: impl ToString) -> Failure {
        Failure { kind: Kind::Usage, message: message.to_string(), hint: Some("--help shows the options") }
    }

    /// Returns a failure for a broker that can't be reached.
    pub fn unreachable(message: impl ToString) -> Failure {
        Failure { kind: Kind::Unreachable, message: message.to_string(), hint: None }
    }

    /// Returns the failure for an I/O error. For a closed pipe the failure has no message.
    pub fn from_io(error: io::Error) -> Failure {
        match error.kind() {
            io::ErrorKind::BrokenPipe => Failure { kind: Kind::Quiet, message: String::new(), hint: None },
            _ => Failure::failed(error),
        }
    }

    /// Joins the messages of several failures. The first one decides the exit code. Returns `Ok` if there are none.
    pub fn of_all(failures: impl IntoIterator<Item = Failure>) -> Result<(), Failure> {
        let all = failures.into_iter().reduce(|mut all, next| {
            all.message += &format!("\nerror: {}", next.message);
            all
        });
        all.map_or(Ok(()), Err)
    }

    /// Returns a failure of the kind `kind`, without a hint.
    pub fn of(kind: Kind, message: impl ToString) -> Failure {
        Failure { kind, message: message.to_string(), hint: None }
    }

    /// Replaces the hint that the user gets below the error message; `None` removes it.
    pub fn with_hint(self, hint: Option<&'static str>) -> Failure {
        Failure { hint, ..self }
    }

    /// Returns the kind of the failure, which decides the exit code.
    pub fn kind(&self) -> Kind {
        self.kind
    }

    /// Prints the error message and the hint to stderr, and returns the exit code of the command.
    pub fn report(&self) -> ExitCode {
        if self.kind != Kind::Quiet {
            let hint = self.hint.map(|hint| format!("\nhint: {hint}")).unwrap_or_default();
            let prefix =
                if matches!(self.kind, Kind::Interrupted | Kind::Terminated) { "interrupted" } else { "error" };
            // A closed stderr must not change the exit code.
            let _ = writeln!(io::stderr(), "{prefix}: {}{hint}", escaped(self.message.as_bytes(), Keep::Layout));
        }
        ExitCode::from(self.kind as u8)
    }
}

impl Display for Failure {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        f.write_str(&self.message)
    }
}

impl From<&ClusterError> for Failure {
    fn from(error: &ClusterError) -> Failure {
        let kind = if error.needs_operator() { Kind::Configuration } else { Kind::Failed };
        Failure::of(kind, error)
    }
}

impl From<StartError> for Failure {
    fn from(error: StartError) -> Failure {
        match &error {
            StartError::Cluster(error) => Failure::from(error),
            error => Failure::failed(error),
        }
    }
}

impl From<io::Error> for Failure {
    fn from(error: io::Error) -> Failure {
        Failure::from_io(error)
    }
}

impl From<&RequestError> for Failure {
    fn from(error: &RequestError) -> Failure {
        let (kind, hint) = match error {
            RequestError::Call(error) => of_call(error),
            RequestError::Refused(refusal) => of_code(refusal.code),
        };
        Failure { kind, message: error.to_string(), hint }
    }
}

impl From<RequestError> for Failure {
    fn from(error: RequestError) -> Failure {
        Failure::from(&error)
    }
}

impl From<client::Refusal> for Failure {
    fn from(refusal: client::Refusal) -> Failure {
        RequestError::from(refusal).into()
    }
}

impl From<ClientError> for Failure {
    fn from(error: ClientError) -> Failure {
        match error {
            ClientError::Address(error) => Failure::usage(error),
            ClientError::Request(error) => error.into(),
        }
    }
}

impl From<SendError> for Failure {
    fn from(error: SendError) -> Failure {
        match error {
            SendError::Request(error) => Failure::from(&*error),
            SendError::NoSuchPartition { .. } => {
                Failure { kind: Kind::Existence, message: error.to_string(), hint: None }
            }
            error => Failure::failed(error),
        }
    }
}

impl From<PollError> for Failure {
    fn from(error: PollError) -> Failure {
        match error {
            PollError::Request(error) => error.into(),
            PollError::OffsetOutOfRange { .. } => {
                let hint = Some("`ottla topic describe` shows the first and the last offset");
                Failure { hint, ..Failure::failed(error) }
            }
            error => Failure::failed(error),
        }
    }
}

impl From<GroupError> for Failure {
    fn from(error: GroupError) -> Failure {
        match error {
            GroupError::Poll(error) => error.into(),
            GroupError::Request(error) => error.into(),
            GroupError::Group(error) | GroupError::Commit(error) => Failure::from(&*error),
            error => Failure::failed(error),
        }
    }
}

/// Returns the kind of the failure for a connection or request that failed, and a hint for the user if there is one.
fn of_call(error: &CallError) -> (Kind, Option<&'static str>) {
    match error {
        CallError::Connect(ConnectError::UnknownBroker { .. }) => {
            (Kind::Existence, Some("`ottla cluster` lists the brokers"))
        }
        // The handshake failed, and the message says what to do.
        CallError::Connect(ConnectError::Io { source, .. }) if source.kind() == io::ErrorKind::InvalidData => {
            (Kind::Unreachable, None)
        }
        // The broker refused the login.
        CallError::Connect(ConnectError::Io { source, .. }) if source.kind() == io::ErrorKind::PermissionDenied => {
            (Kind::Failed, None)
        }
        CallError::Connect(_) => (
            Kind::Unreachable,
            Some("choose another broker with --bootstrap HOST:PORT or the variable OTTLA_BOOTSTRAP"),
        ),
        CallError::Closed { .. } => (
            Kind::Unreachable,
            Some("a broker that demands a login closes connections without one: log in with --as and --password-file"),
        ),
        CallError::TimedOut { .. } => (Kind::Unreachable, None),
        _ => (Kind::Failed, None),
    }
}

/// Returns the kind of the failure for an error code of the broker, and a hint for the user if there is one.
fn of_code(code: ErrorCode) -> (Kind, Option<&'static str>) {
    match code {
        ErrorCode::UNKNOWN_TOPIC_OR_PARTITION | ErrorCode::UNKNOWN_TOPIC_ID => {
            (Kind::Existence, Some("`ottla topic list` lists the topics"))
        }
        ErrorCode::GROUP_ID_NOT_FOUND => (Kind::Existence, Some("`ottla group list` lists the groups")),
        ErrorCode::NON_EMPTY_GROUP | ErrorCode::GROUP_SUBSCRIBED_TO_TOPIC => {
            (Kind::Failed, Some("stop the members of the group first; `ottla group describe` lists them"))
        }
        ErrorCode::FENCED_INSTANCE_ID | ErrorCode::UNRELEASED_INSTANCE_ID => {
            (Kind::Failed, Some("another member uses the same --instance-id"))
        }
        ErrorCode::LEADER_NOT_AVAILABLE | ErrorCode::NOT_ENOUGH_REPLICAS | ErrorCode::NOT_CONTROLLER => {
            (Kind::Failed, Some("`ottla cluster` shows what is wrong"))
        }
        ErrorCode::TOPIC_ALREADY_EXISTS => (Kind::Existence, Some("--if-not-exists accepts an existing topic")),
        _ => (Kind::Failed, None),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn failures_have_the_exit_codes_of_the_help_text() {
        let refused = |code| Failure::from(client::Refusal { subject: "x".into(), code, message: None }).kind();
        assert_eq!(refused(ErrorCode::UNKNOWN_TOPIC_OR_PARTITION), Kind::Existence);
        assert_eq!(refused(ErrorCode::TOPIC_ALREADY_EXISTS), Kind::Existence);
        assert_eq!(refused(ErrorCode::GROUP_ID_NOT_FOUND), Kind::Existence);
        assert_eq!(refused(ErrorCode::INVALID_CONFIG), Kind::Failed);
        assert_eq!(Failure::from_io(io::ErrorKind::BrokenPipe.into()).kind(), Kind::Quiet);
        let codes = [Kind::Quiet, Kind::Failed, Kind::Usage, Kind::Unreachable, Kind::Existence, Kind::Configuration];
        assert_eq!(codes.map(|kind| kind as u8), [0, 1, 2, 3, 4, 78]);
    }
}
