//! The parts of the simulations that have a single partition: real brokers, and a model of the controller.

pub(crate) mod broker;
pub(crate) mod controller;
