//! `ottla fault`: asks a temporary cluster for faults, through its HTTP route. Crate `faults` makes them.

use std::time::Duration;

use admin::datetime::parse_duration;
use admin::invalid_input::InvalidInput;
use commands::command_error::CommandError;
use commands::output::{OutputFormat, table};
use faults::{FaultList, FaultOrder, FaultReport, RequestFilter};
use net::outgoing::{Url, WebRequest, WebService};
use serde_json::{Value, json};

/// The variable with the URL of the route.
pub const URL_VARIABLE: &str = "OTTLA_FAULTS";
const JSON: &str = "application/json";
/// The longest wait for a response, which may come after the start of a node.
const TIME_LIMIT: Duration = Duration::from_secs(120);

/// Make a temporary cluster misbehave, for the tests of an application
#[derive(clap::Args)]
#[command(after_help = "\
Examples:
  ottla run --faults -- sh -c 'ottla fault lose-response --request Produce && pytest && ottla fault list'
  ottla fault error NOT_ENOUGH_REPLICAS --request Produce --topic orders --count 3
  ottla fault stop-node 2")]
pub struct FaultArgs {
    /// URL in the field `faults` of `ottla serve --temporary --faults`; `ottla run --faults` sets the variable
    #[arg(long, global = true, value_name = "URL", env = URL_VARIABLE)]
    url: Option<Url>,
    #[command(subcommand)]
    command: FaultCommand,
}

#[derive(clap::Subcommand)]
enum FaultCommand {
    /// Answer the next requests with an error, and don't carry them out
    #[command(after_help = "Example:\n  ottla fault error NOT_COORDINATOR --request OffsetCommit --group billing")]
    Error {
        /// Kafka's name of the error
        error: String,
        #[command(flatten)]
        requests: RequestArgs,
    },
    /// Answer the next requests late
    #[command(after_help = "Example:\n  ottla fault delay 5s --request Fetch --topic orders")]
    Delay {
        /// Delay, such as 500ms or 5s
        #[arg(value_name = "DURATION", value_parser = milliseconds)]
        ms: u32,
        #[command(flatten)]
        requests: RequestArgs,
    },
    /// Carry out the next requests, and close the connection in place of the response
    #[command(after_help = "Example:\n  ottla fault lose-response --request Produce --topic orders")]
    LoseResponse(RequestArgs),
    /// Close the connections of all clients
    #[command(after_help = "Example:\n  ottla fault cut-connections --node 2")]
    CutConnections {
        /// Only those to this node
        #[arg(long, value_name = "ID")]
        node: Option<i32>,
    },
    /// Stop a node; it keeps its data
    #[command(after_help = "Example:\n  ottla fault stop-node 2")]
    StopNode {
        /// Id of the node, from 1
        node: i32,
    },
    /// Start a stopped node again
    #[command(after_help = "Example:\n  ottla fault start-node 2")]
    StartNode {
        /// Id of the node
        node: i32,
    },
    /// Give the lead of a partition to another replica
    #[command(after_help = "Example:\n  ottla fault move-leader orders --partition 1 --node 3")]
    MoveLeader {
        /// Name of the topic
        topic: String,
        /// Number of the partition [default: 0]
        #[arg(long, value_name = "NUMBER")]
        partition: Option<i32>,
        /// New leader [default: the next replica]
        #[arg(long, value_name = "ID")]
        node: Option<i32>,
    },
    /// Make a group rebalance, as if the session of a member had timed out
    #[command(after_help = "Example:\n  ottla fault rebalance billing")]
    Rebalance {
        /// Name of the group
        group: String,
    },
    /// Show all faults, and how often each was met
    #[command(after_help = "Example:\n  ottla fault list --json")]
    List,
    /// Show all faults for the last time, forget them, and start a stopped node
    #[command(after_help = "Example:\n  ottla fault clear")]
    Clear,
}

/// The requests that meet a fault.
#[derive(clap::Args)]
struct RequestArgs {
    /// Only requests of this kind, such as Produce, Fetch or OffsetCommit
    #[arg(long, value_name = "KIND")]
    request: Option<String>,
    /// Only requests for this topic
    #[arg(long, value_name = "NAME")]
    topic: Option<String>,
    /// Only requests for this group
    #[arg(long, value_name = "NAME")]
    group: Option<String>,
    /// Number of requests [default: 1]
    #[arg(long)]
    count: Option<u32>,
}

impl From<RequestArgs> for RequestFilter {
    fn from(RequestArgs { request, topic, group, count }: RequestArgs) -> RequestFilter {
        RequestFilter { request, topic, group, count }
    }
}

/// Sends the order, and prints the reports in the response.
pub fn run(args: FaultArgs, output: OutputFormat) -> Result<(), CommandError> {
    let url = args.url.ok_or_else(|| {
        CommandError::usage("no temporary cluster is named").with_hint(Some("use `ottla run --faults`, or give --url"))
    })?;
    let order = match args.command {
        FaultCommand::List => return print_list(ask(url, "GET", None)?, output),
        FaultCommand::Clear => return print_list(ask(url, "DELETE", None)?, output),
        FaultCommand::Error { error, requests } => FaultOrder::Error { error, requests: requests.into() },
        FaultCommand::Delay { ms, requests } => FaultOrder::Delay { ms, requests: requests.into() },
        FaultCommand::LoseResponse(requests) => FaultOrder::LoseResponse { requests: requests.into() },
        FaultCommand::CutConnections { node } => FaultOrder::CutConnections { node },
        FaultCommand::StopNode { node } => FaultOrder::StopNode { node },
        FaultCommand::StartNode { node } => FaultOrder::StartNode { node },
        FaultCommand::MoveLeader { topic, partition, node } => FaultOrder::MoveLeader { topic, partition, node },
        FaultCommand::Rebalance { group } => FaultOrder::Rebalance { group },
    };
    let report: FaultReport = serde_json::from_value(ask(url, "POST", Some(order))?).map_err(CommandError::failed)?;
    let state = if report.met == report.count { "has happened" } else { "waits" };
    Ok(output.line(&format!("fault {} {state}: {}", report.id, report.description), &json!(report))?)
}

fn ask(url: Url, method: &str, order: Option<FaultOrder>) -> Result<Value, CommandError> {
    let place = url.to_string();
    let body = order.map(|order| json!(order).to_string()).unwrap_or_default();
    let request =
        WebRequest { method, target: "/", headers: &[("content-type", JSON.to_owned())], body: body.as_bytes() };
    let response = WebService::new(url, None, JSON, TIME_LIMIT).and_then(|service| service.send(&request));
    let response = response.map_err(|error| CommandError::unreachable(format!("cannot reach {place}: {error}")))?;
    let json = serde_json::from_slice::<Value>(&response.body).unwrap_or_default();
    match (response.status, json["error"].as_str()) {
        (200, _) if json.is_object() => Ok(json),
        (400, Some(reason)) => Err(CommandError::usage(reason)),
        (409, Some(reason)) => Err(CommandError::failed(reason)),
        (status, _) => Err(CommandError::failed(format!("{place} is no route for faults; its status is {status}"))),
    }
}

fn print_list(list: Value, output: OutputFormat) -> Result<(), CommandError> {
    let FaultList { faults } = serde_json::from_value(list).map_err(CommandError::failed)?;
    if output.json {
        return Ok(faults.iter().try_for_each(|report| output.line("", &json!(report)))?);
    }
    let mut rows = table(&["ID", "MET", "FAULT"], &[0, 1]);
    for FaultReport { id, description, count, met } in faults {
        rows.add_row([id.to_string(), format!("{met} of {count}"), description]);
    }
    Ok(output.table(&rows)?)
}

fn milliseconds(text: &str) -> Result<u32, InvalidInput> {
    u32::try_from(parse_duration(text)?).map_err(|_| InvalidInput::new("the longest delay is 49 days"))
}
