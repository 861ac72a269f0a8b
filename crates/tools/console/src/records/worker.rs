//! Runs reads of records on a [`ReaderThread`]. A job ends as soon as nobody waits for its result.

use std::any::Any;
use std::pin::Pin;
use std::sync::Arc;
use std::time::Duration;

use admin::schemas::Registry;
use bytes::Bytes;
use client::Client;
use net::http::guarded;
use tokio::sync::{mpsc, oneshot};
use tokio::time::{Instant, sleep};

use super::output::Output;
use crate::web::{Call, LongWork, Permit, Problem, ReaderJob, ReaderThread};

/// The longest time that a read waits for others to end before it is refused.
const QUEUE_TIME: Duration = Duration::from_secs(3);

/// The work of a thread. The future is created on that thread, so it need not be `Send`.
type Work<T> = Pin<Box<dyn Future<Output = Result<T, Problem>>>>;
/// A result of any type, so that the code of a thread is compiled once.
type AnyResult = Box<dyn Any + Send>;
type Job = Box<dyn FnOnce(Client) -> Work<AnyResult> + Send>;

/// The output of a job that continues while its response is sent. Dropping the value ends the job.
pub struct Pieces {
    pieces: mpsc::Receiver<Bytes>,
    /// The place of the stream. Each piece shares it, so that it is taken until the reader has all of them.
    permit: Arc<Permit>,
    result: oneshot::Receiver<Result<AnyResult, Problem>>,
}

/// Runs a job that reads records within a budget, and returns its result.
pub async fn search<T: Send + 'static>(
    call: &Call,
    job: impl FnOnce(Client) -> Work<T> + Send + 'static,
) -> Result<T, Problem> {
    run(call, job).await.map_err(of_read)
}

/// Runs a job that parses or compares schemas, which may take seconds, and returns its result.
pub async fn compute<T: Send + 'static>(
    call: &Call,
    job: impl FnOnce(Registry) -> Work<T> + Send + 'static,
) -> Result<T, Problem> {
    let remote = call.remote_registry().cloned();
    run(call, move |client| job(Registry::of(&client, remote.as_ref()))).await
}

async fn run<T: Send + 'static>(
    call: &Call,
    job: impl FnOnce(Client) -> Work<T> + Send + 'static,
) -> Result<T, Problem> {
    let job: Job = Box::new(|client| Box::pin(async { Ok(Box::new(job(client).await?) as AnyResult) }));
    let (job, result) = reporting(job, Arc::new(wait_for_permit(call).await?));
    let thread = match call.idle_reader().take() {
        Some(idle) => idle.run(job).or_else(|job| start(call, job))?,
        None => start(call, job)?,
    };
    let result = result.await.map_err(|_| crashed())??;
    // Only after a success, because a job that has ended otherwise may have left requests on the connections.
    call.idle_reader().set(Some(thread));
    Ok(*result.downcast::<T>().expect("the job returns a T"))
}

/// Starts a job without an end in time. The job waits while a piece is not taken.
pub fn stream(call: &Call, job: impl FnOnce(Client, Output) -> Work<()> + Send + 'static) -> Result<Pieces, Problem> {
    let (sender, pieces) = mpsc::channel(1);
    let job: Job =
        Box::new(|client| Box::pin(async { job(client, Output(sender)).await.map(|()| Box::new(()) as AnyResult) }));
    let permit = Arc::new(call.begin(LongWork::Stream)?);
    let (job, result) = reporting(job, Arc::clone(&permit));
    start(call, job)?;
    Ok(Pieces { pieces, result, permit })
}

impl Pieces {
    /// Returns the next piece, which may be empty; `None`, once, when the job has succeeded. Safe to cancel.
    pub async fn next(&mut self) -> Result<Option<Bytes>, Problem> {
        match self.pieces.recv().await {
            Some(piece) => Ok(Some(guarded(piece, Box::new(Arc::clone(&self.permit))))),
            None => (&mut self.result).await.map_err(|_| crashed())?.map(|_| None).map_err(of_read),
        }
    }
}

/// Waits for a free place. Most reads take milliseconds, so several tabs or programs shouldn't be refused at once.
async fn wait_for_permit(call: &Call) -> Result<Permit, Problem> {
    let deadline = Instant::now() + QUEUE_TIME;
    loop {
        match call.begin(LongWork::Search) {
            Err(_) if Instant::now() < deadline => sleep(Duration::from_millis(20)).await,
            result => return result,
        }
    }
}

/// Returns `job` in the form for a thread, and the receiver of its result.
fn reporting(job: Job, permit: Arc<Permit>) -> (ReaderJob, oneshot::Receiver<Result<AnyResult, Problem>>) {
    let (mut sender, result) = oneshot::channel();
    let run = async move |client| {
        let result = tokio::select! {
            result = job(client) => result,
            () = sender.closed() => return,
        };
        // Before the result is known, so that the caller's next request finds the place free.
        drop(permit);
        let _ = sender.send(result);
    };
    (Box::new(|client| Box::pin(run(client))), result)
}

fn start(call: &Call, job: ReaderJob) -> Result<ReaderThread, Problem> {
    let no_thread = |error| Problem::new(503, format!("The console can't start a thread to read records: {error}."));
    ReaderThread::start(call.connector(), job).map_err(no_thread)
}

fn of_read(problem: Problem) -> Problem {
    problem.needing("Read on the topic")
}

fn crashed() -> Problem {
    Problem::new(500, "The thread that read the records has ended unexpectedly.").advice("The log has the reason.")
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::web::Permits;

    #[tokio::test]
    async fn an_unread_piece_keeps_the_place_of_its_stream() {
        let (permits, (sender, pieces)) = (Permits::new(1, 1), mpsc::channel(1));
        let permit = Arc::new(permits.try_take("a").unwrap());
        sender.send(Bytes::from_static(b"last")).await.unwrap();
        let mut pieces = Pieces { pieces, permit, result: oneshot::channel().1 };
        let piece = pieces.next().await.unwrap();
        drop(pieces);
        assert!(permits.try_take("a").is_none());
        drop(piece);
        assert!(permits.try_take("a").is_some());
    }
}
