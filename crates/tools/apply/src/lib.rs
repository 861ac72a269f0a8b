//! Topics, users, ACLs, quotas and the configs of groups as YAML files: the work of `ottla apply` and `ottla export`.
//!
//! This crate changes only the resources that the YAML files list or own. It sends standard Kafka requests, so it works
//! on Apache Kafka too. The crate `commands` reads the files and prints the results.
//!
//! | module | holds |
//! |---|---|
//! | `file` | the format: from bytes to a `Wanted` |
//! | `wanted` | what the files demand |
//! | `ownership` | the names that the files own |
//! | `drift` | what the cluster has beyond the files |
//! | `state` | what the cluster has |
//! | `plan` | the changes that lead from the one to the other, as a pure function |
//! | `users` | the comparison of passwords, which needs requests |
//! | `change` | one change, and its descriptions |
//! | `risk` | the changes that need an explicit consent |
//! | `config_values` | the spellings of one value |
//! | `execution` | the requests that validate and make changes |
//! | `propagation` | the wait until all brokers show the changes |
//! | `export` | from a cluster to a file |

pub mod change;
mod config_values;
pub mod drift;
pub mod execution;
pub mod export;
pub mod file;
mod listing;
mod location;
mod ownership;
pub mod plan;
pub mod propagation;
pub mod risk;
pub mod state;
pub mod users;
pub mod wanted;
