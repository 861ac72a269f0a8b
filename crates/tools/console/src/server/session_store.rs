//! [`SessionStore`]: the encrypted sessions that began on this node.

use std::time::Duration;

use client::Password;
use serde::{Deserialize, Serialize};
use tokio::time::Instant;

use super::expiring::Expiring;

/// The time without a request after which a session ends.
pub const IDLE_MAX: Duration = Duration::from_secs(3600);
/// The time after which every session ends.
const AGE_MAX: Duration = Duration::from_secs(12 * 3600);
/// The largest number of sessions. A further one ends the session that was idle for the longest time.
const SESSIONS_MAX: usize = 1024;
/// The largest number of sessions of one user, so that one user can't end the sessions of all others.
const SESSIONS_PER_USER_MAX: usize = 32;
/// The time for which one request may try to renew the token of a session. It outlasts the wait for the provider.
const RESERVED_FOR: Duration = Duration::from_secs(20);

/// A use of a session. Nodes send it to each other as JSON, so its names must stay.
#[derive(Clone, Serialize, Deserialize)]
pub enum Step {
    /// Reads the session for a request, which prolongs it.
    Resume,
    /// Only reads the session.
    Peek,
    /// Reserves the renewal of the session, if that still has this content. A provider takes the second use of a
    /// refresh token for theft.
    Reserve(Vec<u8>),
    /// Gives the session this content.
    Replace(Vec<u8>),
    /// Ends the session.
    End,
}

/// The sessions of one node.
pub struct SessionStore(Expiring<Stored>);

struct Stored {
    id: Password,
    user: Option<String>,
    sealed: Vec<u8>,
    ends: Instant,
    reserved_until: Instant,
}

impl SessionStore {
    /// Creates the store without a session.
    pub fn new() -> SessionStore {
        SessionStore(Expiring::new(SESSIONS_MAX))
    }

    /// Begins a session for `user`, whose credentials the gate has accepted.
    pub fn begin(&mut self, id: Password, user: Option<String>, sealed: Vec<u8>, now: Instant) {
        self.0.make_room(SESSIONS_PER_USER_MAX, |session| session.user == user);
        self.0.insert(Stored { id, user, sealed, ends: now + AGE_MAX, reserved_until: now }, now + IDLE_MAX);
    }

    /// Takes `step`, and returns the content of the session; `None` if it had ended, or if the step is refused.
    pub fn take(&mut self, id: &str, step: Step, now: Instant) -> Option<Vec<u8>> {
        let entry = self.0.find(now, |session| session.id.matches(id))?;
        let session = &mut entry.value;
        match step {
            Step::Resume => entry.expires = session.ends.min(now + IDLE_MAX),
            Step::Peek => {}
            Step::Reserve(seen) if seen != session.sealed || now < session.reserved_until => return None,
            Step::Reserve(_) => session.reserved_until = now + RESERVED_FOR,
            Step::Replace(sealed) => (session.sealed, session.reserved_until) = (sealed, now),
            Step::End => entry.expires = now,
        }
        Some(session.sealed.clone())
    }

    /// Drops the sessions that have ended.
    pub fn sweep(&mut self, now: Instant) {
        self.0.sweep(now);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_session_ends_when_it_is_idle_or_old() {
        let (mut sessions, start) = (SessionStore::new(), Instant::now());
        ["idle", "busy"].into_iter().for_each(|id| sessions.begin(Password::new(id), None, Vec::new(), start));
        let mut now = start;
        while now < start + AGE_MAX {
            assert!(sessions.take("busy", Step::Resume, now).is_some());
            assert_eq!(sessions.take("idle", Step::Peek, now).is_some(), now < start + IDLE_MAX);
            now += IDLE_MAX / 2;
        }
        assert!(sessions.take("busy", Step::Resume, now).is_none());
    }

    #[test]
    fn many_logins_end_only_sessions_of_the_same_user() {
        let (mut sessions, start) = (SessionStore::new(), Instant::now());
        for ms in 0..=SESSIONS_MAX as u64 {
            let user = if ms == 0 { "other" } else { "busy" }.to_owned();
            sessions.begin(Password::new(ms.to_string()), Some(user), Vec::new(), start + Duration::from_millis(ms));
        }
        let left =
            Vec::from_iter((0..=SESSIONS_MAX).filter(|id| sessions.take(&id.to_string(), Step::Peek, start).is_some()));
        assert_eq!((left[0], left.len()), (0, 1 + SESSIONS_PER_USER_MAX));
    }

    #[test]
    fn a_token_is_renewed_once_and_not_after_the_logout() {
        let (mut sessions, now) = (SessionStore::new(), Instant::now());
        sessions.begin(Password::new("id"), None, vec![1], now);
        let (reserve, replace) = (|byte| Step::Reserve(vec![byte]), |byte| Step::Replace(vec![byte]));
        let steps = [reserve(1), reserve(1), replace(2), reserve(1), reserve(2), Step::End, replace(3)];
        assert_eq!(
            steps.map(|step| sessions.take("id", step, now).is_some()),
            [true, false, true, false, true, true, false]
        );
    }
}
