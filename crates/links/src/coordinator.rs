//! The work that one broker does for a whole link. It keeps nothing that another broker would need to take over.

mod checkpoints;
mod deleted_offsets;
mod ending;
mod groups;
mod quiet;
mod share_configs;
mod share_progress;
mod topics;

use std::rc::Rc;
use std::time::Duration;

use metadata::events::{Event, kind};
use tokio::time::{Instant, sleep, sleep_until};
use wire::messages::commit_link::LinkState;
use wire::messages::describe_links::LinkReport;

use crate::decide::selection::Selection;
use crate::error::LinkError;
use crate::source::Source;
use checkpoints::Checkpoints;
use share_configs::ShareConfigs;
pub use topics::refresh_configs;

/// The time between two checks whether the mirrors have reached a cut, and between two cuts of a link that hurries.
const STEP: Duration = Duration::from_millis(200);
/// The time in which mirrors without lag confirm a cut, and sync it.
const APPLY_WITHIN: Duration = Duration::from_secs(2);
/// The number of checkpoint intervals between two reads of all configs and ACLs, which are large.
const INTERVALS_PER_REFRESH: u32 = 6;
/// The time between two such reads while an operator waits to promote the link.
const HURRIED_REFRESH: Duration = Duration::from_secs(1);

/// Does the work that the state of the link demands, until the future is dropped.
pub async fn run(source: Rc<Source>) {
    let interval =
        Duration::from_millis(source.link.settings.checkpoint_interval_ms.unsigned_abs().into()).max(STEP / 2);
    match source.link.state {
        LinkState::Running => match Selection::new(&source.link.settings, &source.cx.node.config) {
            Ok(selection) => follow(&source, &selection, interval).await,
            Err(error) => note(&source, Err(error)),
        },
        LinkState::Paused => {}
        LinkState::Promoting | LinkState::FailingOver => loop {
            note(&source, ending::finish(&source.cx, source.link.id).await);
            sleep(STEP).await;
        },
        LinkState::Promoted | LinkState::FailedOver => loop {
            let unknown = |error: LinkError| LinkReport { problem: Some(error.text()), ..Default::default() };
            let report = ending::uncopied_records(&source).await.unwrap_or_else(unknown);
            *source.cx.progress.of(source.link.id).report.lock() = report;
            sleep(interval).await;
        },
    }
}

async fn follow(source: &Source, selection: &Selection, interval: Duration) {
    let (cx, progress) = (&source.cx, source.cx.progress.of(source.link.id));
    let (mut checkpoints, mut refresh_at, mut was_hurried) =
        (Checkpoints::new(source, selection), Instant::now(), false);
    let mut share_configs = ShareConfigs::default();
    loop {
        let (began, is_hurried) = (Instant::now(), progress.is_hurried());
        let refreshes = began >= refresh_at || is_hurried && !was_hurried;
        let read = async {
            let client = source.client().await?;
            topics::follow(source, &client, selection, refreshes).await?;
            if refreshes {
                share_configs = ShareConfigs::list(&client.admin(), selection).await?;
                refresh_at = began + if is_hurried { HURRIED_REFRESH } else { interval * INTERVALS_PER_REFRESH };
            }
            was_hurried = is_hurried;
            checkpoints.read_cut(&client.admin(), &share_configs, is_hurried).await
        };
        let read = read.await;
        let (due, image) = (began + if is_hurried { STEP } else { interval }, cx.image());
        // If reading takes longer than the interval, the cut would otherwise be applied only after the next one.
        let patient_until = Instant::now() + began.elapsed().min(APPLY_WITHIN);
        // Also without the source: the mirrors may have reached a cut just before it has failed.
        loop {
            note(source, read.clone().and(checkpoints.advance().await));
            let (next, due) =
                if checkpoints.is_waiting() { (Instant::now() + STEP, due.max(patient_until)) } else { (due, due) };
            tokio::select! {
                biased;
                () = sleep_until(due) => break,
                () = progress.wake.notified() => break,
                // A mirror takes the name of a deleted topic at once, before a client creates the topic again.
                () = cx.until(|view| topics::has_lost_topic(&image, view.image())) => break,
                () = sleep_until(next) => {}
            }
        }
    }
}

/// Puts the result of a step into the report. Logs it and keeps an event when the link begins or ceases to fail.
fn note(source: &Source, result: Result<(), LinkError>) {
    let (problem, link) = (result.err().map(|error| error.text()), &*source.link.name);
    let before = std::mem::replace(&mut source.cx.progress.of(source.link.id).report.lock().problem, problem.clone());
    let event = match (before, problem) {
        (None, Some(problem)) => {
            tracing::warn!(link, problem = &*problem, "a link is held up, and keeps trying");
            Event::new(kind::LINK, format!("link {link} is held up"), &*problem)
        }
        (Some(_), None) => {
            tracing::info!(link, "a link works again");
            Event::new(kind::LINK, format!("link {link} works again"), "it has read its source")
        }
        _ => return,
    };
    source.cx.node.cluster.events.keep_routine(event);
}
