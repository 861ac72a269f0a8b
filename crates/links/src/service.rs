//! The thread `links`: starts with the first link, runs the tasks of each, and takes requests from the event loops.

use std::collections::HashMap;
use std::io;
use std::rc::Rc;
use std::sync::{Arc, Weak};
use std::thread::{self, JoinHandle};

use api::links::{LinkFigures, LinkReply, LinkService};
use api::node::Node;
use coordinator_runtime::group_lag::FirstRecordFinder;
use futures_util::future::join_all;
use metadata::Image;
use metadata::records::LinkRecord;
use parking_lot::Mutex;
use record::Uuid;
use replica_runtime::broker_connections::BrokerConnections;
use tokio::runtime::Builder;
use tokio::sync::{mpsc, oneshot, watch};
use tokio::task::{JoinSet, LocalSet, spawn_local};
use wire::messages::alter_link::LinkAlteration;
use wire::messages::commit_link::LinkState;
use wire::messages::describe_links::{LinkReport, LinkStatus};
use wire::messages::sync_link::{LinkPart, LinkWork};
use wire::{ErrorCode, KafkaError};

use crate::context::{Context, ReadProfile};
use crate::decide::coordinator_of;
use crate::error::LinkError;
use crate::progress::AllProgress;
use crate::source::Source;
use crate::{actions, brokers, compaction, coordinator, copy, local_part};

/// The largest number of requests that wait for the thread.
const JOBS_MAX: usize = 1024;
/// The largest number of threads that append, read profiles and resolve names. Idle ones end.
const BLOCKING_THREADS_MAX: usize = 8;

/// Work that begins on the thread.
type Job = Box<dyn FnOnce(Rc<Context>) + Send>;

struct Service {
    node: Weak<Node>,
    images: watch::Receiver<Arc<Image>>,
    read_profile: ReadProfile,
    progress: Arc<AllProgress>,
    thread: Mutex<Thread>,
}

enum Thread {
    Unneeded,
    Running(mpsc::Sender<Job>, JoinHandle<()>),
    Stopped,
}

/// Returns the links of `node`, which need no thread until the cluster has one. `images` changes with each view.
pub fn start(
    node: &Arc<Node>,
    mut images: watch::Receiver<Arc<Image>>,
    read_profile: ReadProfile,
) -> Arc<dyn LinkService> {
    let service = Arc::new(Service {
        node: Arc::downgrade(node),
        images: images.clone(),
        read_profile,
        progress: Arc::default(),
        thread: Mutex::new(Thread::Unneeded),
    });
    let starter = Arc::clone(&service);
    if node.config.cluster.roles.broker {
        node.coordinators.background.runtime().spawn(async move {
            if images.wait_for(|image| !image.links().is_empty()).await.is_ok() {
                // After a failure, the next request of the link's coordinator or of an operator tries again.
                let _ = starter.submit(Box::new(drop));
            }
        });
    }
    service
}

impl Service {
    fn submit(&self, job: Job) -> Result<(), KafkaError> {
        let mut thread = self.thread.lock();
        if let (Thread::Unneeded, Some(node)) = (&*thread, self.node.upgrade()) {
            let started = self.start_thread(node).inspect_err(|error| tracing::error!(%error, "no thread for links"));
            *thread = started.map_err(|_| unavailable())?;
        }
        let Thread::Running(jobs, _) = &*thread else { return Err(unavailable()) };
        jobs.try_send(job).map_err(|_| unavailable())
    }

    fn start_thread(&self, node: Arc<Node>) -> io::Result<Thread> {
        let runtime = Builder::new_current_thread()
            .enable_all()
            .max_blocking_threads(BLOCKING_THREADS_MAX)
            .thread_name("link-appends")
            .build()?;
        let connections = || BrokerConnections::new(runtime.handle(), node.partitions.to_brokers.clone());
        let (for_status, for_work) = (connections(), connections());
        let (images, progress) = (self.images.clone(), Arc::clone(&self.progress));
        let finder = FirstRecordFinder::new(&node.coordinators, node.pools.lag_searches.clone());
        let cx = Context { node, images, read_profile: self.read_profile, progress, for_status, for_work, finder };
        let (sender, jobs) = mpsc::channel(JOBS_MAX);
        // Dropping the runtime waits for the appends that have begun.
        let run = move || LocalSet::new().block_on(&runtime, supervise(Rc::new(cx), jobs));
        Ok(Thread::Running(sender, thread::Builder::new().name("links".to_owned()).spawn(run)?))
    }

    fn run<T: Send + 'static>(
        &self,
        work: impl AsyncFnOnce(Rc<Context>) -> Result<T, LinkError> + Send + 'static,
    ) -> LinkReply<T> {
        let (sender, result) = oneshot::channel();
        let submitted = self.submit(Box::new(|cx| drop(spawn_local(async { drop(sender.send(work(cx).await)) }))));
        Box::pin(async move {
            submitted?;
            result.await.map_err(|_| unavailable())?.map_err(|error| error.0)
        })
    }
}

fn unavailable() -> KafkaError {
    KafkaError::new(ErrorCode::COORDINATOR_NOT_AVAILABLE, "the node is stopping or overloaded")
}

impl LinkService for Service {
    fn alter(&self, request: LinkAlteration, user: String) -> LinkReply<()> {
        self.run(async move |cx| actions::alter(&cx, request, user.into()).await)
    }

    fn describe(&self, links: Vec<Arc<LinkRecord>>) -> LinkReply<Vec<LinkStatus>> {
        self.run(async move |cx| {
            // Only a link that was deleted meanwhile has no status.
            Ok(join_all(links.iter().map(|link| brokers::status(&cx, link.id))).await.into_iter().flatten().collect())
        })
    }

    fn sync(&self, request: LinkWork) -> LinkReply<LinkPart> {
        self.run(async move |cx| local_part::sync(&cx, request).await)
    }

    fn figures(&self) -> Vec<LinkFigures> {
        let Some(node) = self.node.upgrade() else { return Vec::new() };
        let view = node.view();
        view.image().links().iter().map(|link| local_part::figures(&node, &view, link, &self.progress)).collect()
    }

    fn stop(&self) {
        let Thread::Running(jobs, thread) = std::mem::replace(&mut *self.thread.lock(), Thread::Stopped) else {
            return;
        };
        drop(jobs);
        if thread.join().is_err() {
            tracing::error!("the thread that runs the links panicked");
        }
    }
}

/// The tasks of one link on this broker. Dropping a `JoinSet` ends its task.
struct LinkTasks {
    source: Rc<Source>,
    _copier: JoinSet<()>,
    coordinator: JoinSet<()>,
}

/// Keeps the tasks in line with the cluster metadata, and begins `jobs` until their sender is dropped.
async fn supervise(cx: Rc<Context>, mut jobs: mpsc::Receiver<Job>) {
    let (mut tasks, mut job) = (HashMap::new(), None::<Job>);
    loop {
        let image = cx.image();
        // Before the job, so that a status doesn't pair new settings with the report for the old ones.
        adjust(&cx, &image, &mut tasks);
        job.take().into_iter().for_each(|job| job(Rc::clone(&cx)));
        tokio::select! {
            () = cx.until(|view| !Arc::ptr_eq(view.image(), &image)) => cx.progress.retain(cx.image().links()),
            next = jobs.recv() => match next {
                Some(next) => job = Some(next),
                None => return,
            },
        }
    }
}

fn adjust(cx: &Rc<Context>, image: &Image, tasks: &mut HashMap<Uuid, LinkTasks>) {
    tasks.retain(|id, LinkTasks { source, .. }| {
        image
            .links()
            .by_id(*id)
            .is_some_and(|link| link.state == source.link.state && link.settings == source.link.settings)
    });
    for link in image.links().iter() {
        let LinkTasks { source, coordinator, .. } = tasks.entry(link.id).or_insert_with(|| {
            let (source, mut copier) = (Rc::new(Source::new(cx, Arc::clone(link))), JoinSet::new());
            cx.progress.of(link.id).interrupt();
            if link.state == LinkState::Running {
                copier.spawn_local(copy::run(Rc::clone(&source)));
                copier.spawn_local(compaction::run(Rc::clone(&source)));
            }
            LinkTasks { source, _copier: copier, coordinator: JoinSet::new() }
        });
        if coordinator_of(image, link.id) != cx.node.config.node_id {
            *coordinator = JoinSet::new();
        } else if coordinator.is_empty() {
            *cx.progress.of(link.id).report.lock() = LinkReport::default();
            coordinator.spawn_local(coordinator::run(Rc::clone(source)));
        }
    }
}
