//! The pages and actions about topics.
//!
//! A page sends a fixed number of requests to each broker, all brokers side by side, and shows the rest if one of them
//! doesn't respond. An action carries the id of its topic, so that it never applies to a new topic of the same name.

mod actions;
mod activity;
mod findings;
mod health;
mod lookup;
mod reports;
mod role;
mod tiering;
mod usage;
mod views;
mod write_check;

use crate::route::Route;
pub(super) use actions::schema_loss::LOSE_SCHEMAS;
pub(super) use write_check::check_writable;

/// Returns the routes of the pages and actions about topics.
pub fn routes() -> Vec<Route> {
    vec![
        Route::view::<views::list::TopicList>(),
        Route::view::<views::overview::TopicOverview>(),
        Route::view::<views::partitions::TopicPartitions>(),
        Route::view::<views::settings::TopicSettings>(),
        Route::view::<views::clients::TopicClients>(),
        Route::view::<views::deleted::DeletedTopics>(),
        Route::action::<actions::create::CreateTopic>(),
        Route::action::<actions::alter::AlterTopic>(),
        Route::action::<actions::add_partitions::AddPartitions>(),
        Route::action::<actions::delete::DeleteTopic>(),
        Route::action::<actions::delete_records::DeleteRecords>(),
        Route::action::<actions::copy::ForkTopic>(),
        Route::action::<actions::copy::UndeleteTopic>(),
        Route::action::<actions::discard::DiscardTopic>(),
    ]
}
