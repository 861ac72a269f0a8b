//! Messages from other threads to an event loop.

use std::any::Any;
use std::cell::RefCell;
use std::fmt;
use std::sync::Arc;
use std::task::{Context, Poll, Waker};

use parking_lot::Mutex;
use tokio::sync::oneshot;
use tokio::task::AbortHandle;

use crate::admission::connection_counts::AcceptedConnection;
use crate::socket::accepted::AcceptedSocket;

thread_local! {
    /// The inbox of the event loop that runs on this thread.
    static CURRENT: RefCell<Option<Arc<EventLoopInbox>>> = const { RefCell::new(None) };
}

/// A queue of messages from other threads to one event loop, which takes all of them at once. Only the first message
/// after that wakes the event loop.
#[derive(Debug, Default)]
pub(crate) struct EventLoopInbox(Mutex<EventLoopInboxState>);

#[derive(Debug, Default)]
struct EventLoopInboxState {
    messages: EventLoopMessages,
    /// `true` if a message has woken the event loop and the loop has not taken the messages yet. Further messages need
    /// not wake it.
    is_loop_woken: bool,
    /// `true` if the event loop has not taken its messages since the last [`EventLoopInbox::turn_away_if_blocked`].
    is_overdue: bool,
    reader: Option<Waker>,
    is_closed: bool,
}

/// The messages from other threads that an event loop takes from its inbox at once.
#[derive(Default)]
pub(crate) struct EventLoopMessages {
    /// The tasks of the event loop that other threads want to wake.
    pub wakes: Vec<Waker>,
    pub connections: Vec<AcceptedConnection>,
    /// The connections that move here from other event loops.
    /// They are `Any`, because their type depends on the service.
    pub moved: Vec<Box<dyn Any + Send>>,
    /// The sockets of the connections in `moved`.
    pub moved_sockets: Vec<AcceptedSocket>,
    /// A function that starts accepting connections on the event loop.
    pub start_accepting: Option<StartAccepting>,
    pub shutdown: Option<ShutdownMode>,
    /// The senders of pings, to answer at once, which shows that the event loop still runs.
    pub pings: Vec<oneshot::Sender<()>>,
}

/// Starts the tasks that accept connections, on the thread of the event loop. Aborting the returned tasks closes the
/// listeners.
pub(crate) type StartAccepting = Box<dyn FnOnce() -> Vec<AbortHandle> + Send>;

/// The way in which an event loop ends. A later message replaces an earlier one.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum ShutdownMode {
    /// Connections close after their pending responses are sent.
    Drain,
    /// All connections close at once, without their pending responses.
    Now,
}

impl EventLoopInbox {
    /// Returns the inbox of the event loop on this thread; `None` on other threads.
    pub fn current() -> Option<Arc<EventLoopInbox>> {
        CURRENT.with_borrow(Clone::clone)
    }

    /// Makes this the inbox of the event loop on this thread.
    pub fn install(self: &Arc<EventLoopInbox>) {
        CURRENT.set(Some(Arc::clone(self)));
    }

    /// Returns whether this is the inbox of the event loop on this thread.
    pub fn is_current(&self) -> bool {
        CURRENT.with_borrow(|current| current.as_ref().is_some_and(|c| std::ptr::eq(&**c, self)))
    }

    /// Drops all messages to the event loop, those that come later included, because the loop has ended.
    pub fn close(&self) {
        let mut queue = self.0.lock();
        queue.is_closed = true;
        // Dropped outside the lock: closing a connection or dropping a waker runs foreign code.
        let left = (std::mem::take(&mut queue.messages), queue.reader.take());
        drop(queue);
        drop(left);
    }

    /// Has `add` put messages into the queue, and wakes the event loop, unless earlier messages have woken it and still
    /// wait in the queue.
    pub fn post(&self, add: impl FnOnce(&mut EventLoopMessages)) {
        let mut queue = self.0.lock();
        if queue.is_closed {
            drop(queue);
            // The message is dropped, which closes a new connection and tells the sender of a ping that the loop has
            // ended.
            add(&mut EventLoopMessages::default());
            return;
        }
        add(&mut queue.messages);
        if queue.is_loop_woken {
            return;
        }
        queue.is_loop_woken = true;
        // The loop is woken outside the lock, so that it does not run into it at once.
        let reader = queue.reader.clone();
        drop(queue);
        if let Some(reader) = reader {
            reader.wake();
        }
    }

    /// Returns whether the event loop has been blocked since the previous call, and if so ends the connections that
    /// wait for it.
    pub fn turn_away_if_blocked(&self) -> bool {
        let mut queue = self.0.lock();
        if !std::mem::replace(&mut queue.is_overdue, true) {
            drop(queue);
            // A loop that runs takes even an empty message.
            self.post(|_| {});
            return false;
        }
        let EventLoopMessages { connections, moved_sockets, .. } = &mut queue.messages;
        let (new, moved) = (std::mem::take(connections), std::mem::take(moved_sockets));
        drop(queue);
        drop(new);
        // Not dropped here, because the end of a session may need an event loop.
        moved.into_iter().for_each(AcceptedSocket::shut_down);
        true
    }

    /// Waits for messages from other threads and swaps them into `messages`, which must be empty. So the memory of its
    /// vectors is used again.
    pub fn poll_take(&self, cx: &Context<'_>, messages: &mut EventLoopMessages) -> Poll<()> {
        let mut queue = self.0.lock();
        if !queue.is_loop_woken {
            // Stored under the lock under which `post` sets the flag, so no message slips in between.
            if !queue.reader.as_ref().is_some_and(|reader| reader.will_wake(cx.waker())) {
                queue.reader = Some(cx.waker().clone());
            }
            return Poll::Pending;
        }
        (queue.is_loop_woken, queue.is_overdue) = (false, false);
        queue.messages.moved_sockets.clear();
        std::mem::swap(&mut queue.messages, messages);
        Poll::Ready(())
    }
}

impl fmt::Debug for EventLoopMessages {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Messages").field("shutdown", &self.shutdown).finish_non_exhaustive()
    }
}
