//! [`Sessions`]: the logins of browsers in the whole cluster (ADR 39).
//!
//! A session stays on the node where it began. Other nodes ask there for each request, so none can miss a logout.

use std::pin::Pin;
use std::sync::Arc;
use std::time::Duration;

use client::BrokerId;
use parking_lot::Mutex;
use tokio::time::{Instant, timeout};

use super::session::{Session, SessionKey};
use super::session_store::{SessionStore, Step};
use crate::web::Problem;

/// The longest wait for the node that keeps a session.
const TIMEOUT: Duration = Duration::from_secs(5);

/// A function that answers the message of another console without blocking.
pub type SessionAnswers = Box<dyn Fn(&[u8]) -> Option<Vec<u8>> + Send + Sync>;
/// The future result of another console's [`SessionAnswers`]; `None` if its node gives none.
pub type PeerAnswer<'a> = Pin<Box<dyn Future<Output = Option<Option<Vec<u8>>>> + 'a>>;

/// The way between the consoles of a cluster's nodes.
pub trait Peers: Send + Sync + 'static {
    /// Returns the id of this node.
    fn own_id(&self) -> BrokerId;

    /// Passes the messages of other consoles to `answers` from now on. The console calls this once.
    fn serve(&self, answers: SessionAnswers);

    /// Sends `message` to the console of `node`.
    fn ask<'a>(&'a self, node: BrokerId, message: &'a [u8]) -> PeerAnswer<'a>;
}

/// The sessions of this console and of its peers.
pub struct Sessions {
    own: Arc<Mutex<SessionStore>>,
    peers: Option<Arc<dyn Peers>>,
}

impl Sessions {
    /// Creates the sessions, and offers them to `peers`.
    pub fn new(peers: Option<Arc<dyn Peers>>) -> Sessions {
        let own = Arc::new(Mutex::new(SessionStore::new()));
        if let Some(peers) = &peers {
            let store = Arc::clone(&own);
            peers.serve(Box::new(move |message| {
                let (id, step): (&str, Step) = serde_json::from_slice(message).ok()?;
                store.lock().take(id, step, Instant::now())
            }));
        }
        Sessions { own, peers }
    }

    /// Begins a session for `user`, whose credentials the gate has accepted.
    pub fn begin(&self, user: Option<String>, session: &Session) -> SessionKey {
        let key = SessionKey::random(self.peers.as_ref().map_or(BrokerId(0), |peers| peers.own_id()));
        let sealed = key.seal(session);
        self.own.lock().begin(key.id(), user, sealed, Instant::now());
        key
    }

    /// Has the node of a session take `step`, and returns the result of [`SessionStore::take`].
    pub async fn take(&self, key: &SessionKey, step: Step) -> Result<Option<Vec<u8>>, Problem> {
        let (id, home) = (key.id(), key.home);
        let Some(peers) = self.peers.as_ref().filter(|peers| peers.own_id() != home) else {
            return Ok(self.own.lock().take(id.reveal(), step, Instant::now()));
        };
        let message = serde_json::to_vec(&(id.reveal(), step)).expect("a step is JSON");
        let answer = timeout(TIMEOUT, peers.ask(home, &message)).await.ok().flatten();
        answer.ok_or_else(|| Problem::new(401, format!("Node {home} keeps your login, and doesn't answer.")))
    }

    /// Drops the sessions of this node that have ended.
    pub fn sweep(&self, now: Instant) {
        self.own.lock().sweep(now);
    }
}
