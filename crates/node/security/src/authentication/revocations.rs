//! [`Revocations`]: ends the connections of users who are removed from the cluster metadata.

use std::collections::HashMap;

use metadata::Image;
use net::Revocation;
use parking_lot::Mutex;

/// The flag that ends the connections of each stored user who has logged in at this node. A user who is added again
/// gets a new flag, so that only the connections with the old password end.
#[derive(Debug, Default)]
pub struct Revocations(Mutex<HashMap<String, Revocation>>);

impl Revocations {
    /// Returns the flag for a connection of `user`. The caller must then call [`Revocations::check`] with the newest
    /// metadata, because the user may have been removed during the login.
    pub fn of(&self, user: &str) -> Revocation {
        self.0.lock().entry(user.to_owned()).or_default().clone()
    }

    /// Ends the connections of `user` if `image` lacks that user.
    pub fn check(&self, user: &str, image: &Image) {
        if !is_stored(user, image)
            && let Some(revocation) = self.0.lock().remove(user)
        {
            revocation.revoke();
        }
    }

    /// Ends the connections of all users whom `image` lacks.
    pub fn check_all(&self, image: &Image) {
        for (_, revocation) in self.0.lock().extract_if(|user, _| !is_stored(user, image)) {
            revocation.revoke();
        }
    }
}

fn is_stored(user: &str, image: &Image) -> bool {
    image.scram().of(user).next().is_some()
}
