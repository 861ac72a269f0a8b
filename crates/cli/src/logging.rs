//! Log lines on stderr, and changes of the log level while a broker runs.

mod line_queue;

use broker::LogLevels;
use clap::ValueEnum;
use commands::command_error::CommandError;
use tracing_subscriber::filter::{LevelFilter, ParseError};
use tracing_subscriber::fmt::writer::BoxMakeWriter;
use tracing_subscriber::layer::{Layer, SubscriberExt};
use tracing_subscriber::util::SubscriberInitExt;
use tracing_subscriber::{EnvFilter, fmt, reload};

use line_queue::LineQueue;
pub use line_queue::await_last_lines;

/// The format of the log lines on stderr.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, ValueEnum)]
pub enum StderrLogFormat {
    /// Plain text lines for people
    #[default]
    Text,
    /// One JSON object per line, for log collectors
    Json,
}

/// Starts logging to stderr. `filter` is a level or a list of `target=level`. A process that `runs_node` continues
/// while stderr blocks. Returns the handle that changes the filter while the process runs.
pub fn start(filter: &str, format: StderrLogFormat, runs_node: bool) -> Result<LogLevels, CommandError> {
    let unusable = |error| CommandError::usage(format!("`{filter}` is not a log level or filter: {error}"));
    // A mistyped level is the name of a module to `tracing`, and would silence all others. A later level wins.
    let mistyped = filter.split(',').map(str::trim).find(|word| is_unknown_word(word));
    let filter = &if mistyped.is_some() { format!("info,{filter}") } else { filter.to_owned() };
    let parsed = parse(filter).map_err(unusable)?;
    let (reloadable, handle) = reload::Layer::new(parsed);
    let stderr = match runs_node {
        true => BoxMakeWriter::new(LineQueue::start().map_err(CommandError::from_io)?),
        false => BoxMakeWriter::new(std::io::stderr),
    };
    tracing_subscriber::registry().with(reloadable).with(lines(format, stderr)).init();
    if let Some(word) = mistyped {
        tracing::warn!("`{word}` is not a log level: use error, warn, info, debug or trace");
    }
    Ok(LogLevels::new(filter, Box::new(move |filter| Ok(handle.reload(parse(filter)?)?))))
}

/// Returns whether a part of a filter is a plain word that names neither a level nor a module of Ottla.
fn is_unknown_word(part: &str) -> bool {
    !part.contains(['=', '[', ':']) && !part.starts_with("ottla") && part.parse::<LevelFilter>().is_err()
}

fn parse(filter: &str) -> Result<EnvFilter, ParseError> {
    EnvFilter::builder().parse(filter)
}

/// Returns the layer of `tracing` that writes the log lines to stderr in `format`.
fn lines<S>(format: StderrLogFormat, stderr: BoxMakeWriter) -> Box<dyn Layer<S> + Send + Sync>
where
    S: tracing::Subscriber + for<'a> tracing_subscriber::registry::LookupSpan<'a>,
{
    // Users turn colors off with NO_COLOR, see no-color.org.
    let no_color = std::env::var_os("NO_COLOR").is_some_and(|value| !value.is_empty());
    let color = !no_color && std::io::IsTerminal::is_terminal(&std::io::stderr());
    match format {
        StderrLogFormat::Text => fmt::layer().with_writer(stderr).with_ansi(color).boxed(),
        StderrLogFormat::Json => fmt::layer().json().flatten_event(true).with_writer(stderr).with_ansi(false).boxed(),
    }
}
