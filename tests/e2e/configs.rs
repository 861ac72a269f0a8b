//! Tests of the settings with which a broker starts, and of the configs that clients change while it runs.

pub mod dynamic;
mod startup;
