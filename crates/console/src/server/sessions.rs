//! [`Sessions`]: the browsers that have logged in, and the cookie by which they are known.

use std::rc::Rc;
use std::time::Duration;

use http::HeaderMap;
use http::header::COOKIE;
use tokio::time::Instant;

use super::expiring::Expiring;
use super::guards::host_and_port;
use crate::web::{Credentials, Secret};

/// The time without a request after which a session ends.
const IDLE_MAX: Duration = Duration::from_secs(3600);
/// The time after which every session ends.
const AGE_MAX: Duration = Duration::from_secs(12 * 3600);
/// The largest number of sessions. A further one ends the session that was idle for the longest time.
const SESSIONS_MAX: usize = 1024;
/// The largest number of sessions of one user, so that one user can't end the sessions of all others.
const SESSIONS_PER_USER_MAX: usize = 32;

/// The login of one browser. It lives only in this process.
pub struct Session {
    /// The value of the cookie.
    pub id: Secret,
    /// The credentials of the login, which the gate checks again each minute.
    pub credentials: Credentials,
    user: Option<String>,
    ends: Instant,
}

/// All sessions of a console.
pub struct Sessions(Expiring<Rc<Session>>);

impl Sessions {
    /// Creates the list without a session.
    pub fn new() -> Sessions {
        Sessions(Expiring::new(SESSIONS_MAX))
    }

    /// Begins a session for `user`, whose credentials the gate has accepted.
    pub fn begin(&mut self, user: Option<String>, credentials: Credentials, now: Instant) -> Rc<Session> {
        self.0.make_room(SESSIONS_PER_USER_MAX, |session| session.user == user);
        let session = Rc::new(Session { id: Secret::random(), credentials, user, ends: now + AGE_MAX });
        self.0.insert(Rc::clone(&session), now + IDLE_MAX);
        session
    }

    /// Returns the session with this id, and notes that it is in use.
    pub fn resume(&mut self, id: &str, now: Instant) -> Option<Rc<Session>> {
        let entry = self.0.find(now, |session| session.id.matches(id))?;
        entry.expires = entry.value.ends.min(now + IDLE_MAX);
        Some(Rc::clone(&entry.value))
    }

    /// Returns whether `session` has not ended.
    pub fn has(&mut self, session: &Rc<Session>, now: Instant) -> bool {
        self.0.find(now, |found| Rc::ptr_eq(found, session)).is_some()
    }

    /// Ends `session`.
    pub fn end(&mut self, session: &Rc<Session>) {
        self.0.remove(|found| Rc::ptr_eq(found, session));
    }

    /// Drops the sessions that have expired, with their credentials.
    pub fn sweep(&mut self, now: Instant) {
        self.0.sweep(now);
    }
}

/// The cookie that holds the id of a session.
pub struct SessionCookie {
    name: String,
    is_secure: bool,
}

impl SessionCookie {
    /// Returns the cookie for the port in the header `Host`. Browsers share cookies between the ports of a host, so
    /// each console needs its own name. The port of the listener wouldn't do: containers have the same one.
    pub fn of(headers: &HeaderMap, is_secure: bool) -> SessionCookie {
        let port = host_and_port(headers).and_then(|(_, port)| port).unwrap_or(if is_secure { 443 } else { 80 });
        // Browsers let no other subdomain set a cookie with this prefix.
        let prefix = if is_secure { "__Host-" } else { "" };
        SessionCookie { name: format!("{prefix}ottla-{port}"), is_secure }
    }

    /// Returns the value of the cookie in a request.
    pub fn value<'a>(&self, headers: &'a HeaderMap) -> Option<&'a str> {
        // The cookies of other programs on this host may have any bytes.
        let cookies = headers.get_all(COOKIE).into_iter().flat_map(|line| line.as_bytes().split(|&byte| byte == b';'));
        let mut cookies = cookies.filter_map(|cookie| std::str::from_utf8(cookie).ok()?.trim().split_once('='));
        cookies.find(|(name, _)| *name == self.name).map(|(_, value)| value)
    }

    /// Returns the header `Set-Cookie` that stores the id of `session`, or that removes the cookie.
    pub fn setting(&self, session: Option<&Session>) -> String {
        let value = session.map_or("; Max-Age=0", |session| session.id.reveal());
        let secure = if self.is_secure { "; Secure" } else { "" };
        format!("{}={value}; Path=/; HttpOnly; SameSite=Strict{secure}", self.name)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_session_ends_when_it_is_idle_or_old() {
        let (mut sessions, start) = (Sessions::new(), Instant::now());
        let [idle, busy] = [(); 2].map(|()| sessions.begin(None, Credentials::None, start));
        let mut now = start;
        while now < start + AGE_MAX {
            assert!(sessions.resume(busy.id.reveal(), now).is_some());
            assert_eq!(sessions.has(&idle, now), now < start + IDLE_MAX);
            now += IDLE_MAX / 2;
        }
        assert!(sessions.resume(busy.id.reveal(), now).is_none());
    }

    #[test]
    fn many_logins_end_only_sessions_of_the_same_user() {
        let (mut sessions, start) = (Sessions::new(), Instant::now());
        let mut begin = |user: &str, ms| {
            sessions.begin(Some(user.to_owned()), Credentials::None, start + Duration::from_millis(ms))
        };
        let other = begin("other", 0);
        let own: Vec<_> = (1..=SESSIONS_MAX as u64).map(|ms| begin("busy", ms)).collect();
        assert!(sessions.has(&other, start));
        assert_eq!(own.iter().filter(|session| sessions.has(session, start)).count(), SESSIONS_PER_USER_MAX);
    }
}
