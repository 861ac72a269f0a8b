//! Groups changes into requests, and sends those.

use std::collections::HashMap;

use admin::access::acls;
use client::{Acl, AclFilter, Admin, ConfigResource, ErrorCode, NewTopic, Refusal, RequestError};

use crate::change::{Action, Change};
use crate::plan::Phase;

/// The number of metadata records that one request causes. Controllers refuse more than 10,000, and a busy one must
/// respond within the request timeout.
const RECORDS_MAX: usize = 1_000;
/// The assumed number of partitions of a topic that leaves the number to the brokers.
const DEFAULT_PARTITIONS: i32 = 16;

/// Splits `indexes` of `changes` into runs that can share a request.
pub fn split(changes: &[Change], indexes: impl IntoIterator<Item = usize>) -> Vec<Vec<usize>> {
    let (mut batches, mut records) = (Vec::<Vec<usize>>::new(), 0);
    for index in indexes {
        let (phase, own_records) = (Phase::of(&changes[index].action), record_count(&changes[index]));
        records += own_records;
        match batches.last_mut() {
            Some(batch) if records <= RECORDS_MAX && Phase::of(&changes[batch[0]].action) == phase => batch.push(index),
            _ => {
                batches.push(vec![index]);
                records = own_records;
            }
        }
    }
    batches
}

fn record_count(change: &Change) -> usize {
    let partitions = match (&change.action, Phase::of(&change.action)) {
        (_, Phase::CreateClusterAcls | Phase::DeleteClusterAcls) => return 0,
        // Each user, quota and rule has a request of its own.
        (_, Phase::Users | Phase::Quotas | Phase::Rules) => return RECORDS_MAX,
        (Action::CreateTopic(topic), _) => topic.partitions.unwrap_or(DEFAULT_PARTITIONS),
        (Action::AddPartitions(_, count), _) => *count,
        _ => 0,
    };
    1 + change.differences.len() + partitions.unsigned_abs() as usize
}

/// The items of a request about topics, groups or ACLs. The actions of one phase fill only one of the lists.
#[derive(Default)]
struct Items<'a> {
    deleted_topics: Vec<&'a str>,
    new_topics: Vec<NewTopic>,
    configs: Vec<(&'a str, &'a ConfigChanges)>,
    partitions: Vec<(&'a str, i32)>,
    new_acls: Vec<Acl>,
    deleted_acls: Vec<AclFilter>,
}

type ConfigChanges = [(String, Option<String>)];

impl<'a> Items<'a> {
    fn of(actions: &[&'a Action]) -> Items<'a> {
        let mut items = Items::default();
        for action in actions {
            match action {
                Action::DeleteTopic(name, _) => items.deleted_topics.push(name),
                Action::CreateTopic(topic) => items.new_topics.push(topic.clone()),
                Action::AlterTopic(name, configs) | Action::AlterGroup(name, configs) => {
                    items.configs.push((name, configs))
                }
                Action::AddPartitions(name, count) => items.partitions.push((name, *count)),
                Action::CreateAcl(acl) => items.new_acls.push(acl.clone()),
                Action::DeleteAcl(acl) => items.deleted_acls.push(acls::exactly(acl)),
                _ => unreachable!("users and quotas share no request"),
            }
        }
        items
    }
}

/// Sends one request for `actions` on topics, groups or ACLs, which have the same phase. Returns their results in the
/// same order. With `validate_only`, the actions that brokers can't validate succeed without a request.
pub async fn send(
    admin: &Admin,
    actions: &[&Action],
    validate_only: bool,
) -> Result<Vec<Result<(), Refusal>>, RequestError> {
    let items = Items::of(actions);
    let by_name = match actions[0] {
        Action::CreateTopic(_) if validate_only => {
            let outcomes = admin.validate_topics(&items.new_topics).await?.into_iter();
            outcomes.map(|(name, outcome)| (name, outcome.map(drop))).collect()
        }
        Action::CreateTopic(_) => admin.create_topics(&items.new_topics).await?,
        Action::AlterTopic(..) => {
            admin.alter_configs_in_batch(ConfigResource::Topic, &items.configs, validate_only).await?
        }
        Action::AlterGroup(..) => {
            admin.alter_configs_in_batch(ConfigResource::Group, &items.configs, validate_only).await?
        }
        Action::AddPartitions(..) => admin.create_partitions_in_batch(&items.partitions, validate_only).await?,
        _ if validate_only => return Ok(vec![Ok(()); actions.len()]),
        Action::DeleteTopic(..) => admin.delete_topics(&items.deleted_topics).await?,
        Action::CreateAcl(_) => return Ok(in_order(actions, admin.create_acls(&items.new_acls).await?)),
        _ => return Ok(in_order(actions, admin.delete_acls(&items.deleted_acls).await?)),
    };
    // Apache Kafka responds in any order.
    let mut by_name: HashMap<_, _> = by_name.into_iter().collect();
    Ok(actions.iter().map(|action| by_name.remove(&action.name()).unwrap_or_else(|| missing(action))).collect())
}

fn in_order<K, T>(actions: &[&Action], outcomes: client::Outcomes<K, T>) -> Vec<Result<(), Refusal>> {
    let mut outcomes = outcomes.into_iter().map(|(_, outcome)| outcome.map(drop));
    actions.iter().map(|action| outcomes.next().unwrap_or_else(|| missing(action))).collect()
}

fn missing(action: &Action) -> Result<(), Refusal> {
    let message = Some("the broker's response has no result for it".to_owned());
    Err(Refusal { subject: action.name(), code: ErrorCode::UNKNOWN_SERVER_ERROR, message })
}
