//! The decisions about users, ACLs and quotas, and the warnings before a change locks somebody out.

pub mod acls;
pub mod decision;
pub mod lockouts;
pub mod names;
pub mod quotas;
pub mod users;
