//! Requests, parameters, responses and errors: the terms in which all routes of the console are written.

mod call;
mod command;
mod gate;
mod param;
mod part;
mod permissions;
mod permits;
mod problem;
mod public_address;
mod reader_thread;
mod reply;
pub mod secret;
mod url;
mod values;
mod visitor;

pub use call::{Call, CallContext, CallRequest, LongWork};
pub use command::Command;
pub use gate::{Connector, Credentials, Gate, Identity, LoginRefused};
pub use net::http::BodySender;
pub use param::{Param, ParamKind};
pub use part::{PART_DEADLINE, Part, within};
pub use permissions::Permissions;
pub use permits::{Permit, Permits};
pub use problem::{Problem, if_found, sentence};
pub use public_address::{SCHEME_HEADER, base_url, is_secure, prefix, set_prefix};
pub use reader_thread::{ReaderJob, ReaderThread};
pub use reply::Reply;
pub use url::Url;
pub use values::{Fields, Values};
pub use visitor::{DELIVERY_DEADLINE, UserClients, Visitor};
