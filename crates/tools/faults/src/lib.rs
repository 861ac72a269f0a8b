//! Faults on request in a temporary cluster, for the tests of applications.
//!
//! Each node has a second listener, which it advertises under the address of a proxy. Clients thus reach the nodes only
//! through proxies, the nodes reach each other directly, and no node knows of faults.
//!
//! | module | holds |
//! |---|---|
//! | `order` | what a test asks for, as JSON, and its checks |
//! | `fault` | a checked fault, and its description |
//! | `ledger` | the faults that wait for requests, and how often each was met |
//! | `requests` | the topics and groups of each kind of request, and its response with an error |
//! | `proxy` | the connections between clients and one node |
//! | `operations` | the faults that change the cluster itself |
//! | `injector` | all of these for one cluster |
//! | `route` | the HTTP route |
//! | `chaos` | faults at random |

#![forbid(unsafe_code)]

mod chaos;
mod error;
mod fault;
mod injector;
mod ledger;
mod operations;
mod order;
mod proxy;
mod requests;
mod route;

pub use chaos::chaos;
pub use error::FaultError;
pub use injector::{FaultInjector, ProxiedNode};
pub use ledger::{FaultList, FaultReport};
pub use operations::{NodeChange, NodeOrder};
pub use order::{FaultOrder, RequestFilter};
pub use route::FaultRoute;
