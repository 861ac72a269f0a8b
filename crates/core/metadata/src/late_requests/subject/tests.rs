//! A record and the one that undoes it have the same subject, so that a late copy of either is recognized.

use access::{Operation, Pattern, Permission, ResourceType};

use super::*;
use crate::records::*;
use crate::testing::{after, brokers, uuid};

fn acl(id: u8) -> Record {
    let acl = Acl {
        resource_type: ResourceType::Topic,
        pattern: Pattern::Literal,
        resource_name: "orders".into(),
        principal: "User:alice".into(),
        host: "*".into(),
        operation: Operation::Read,
        permission: Permission::Allow,
    };
    AccessControlEntryRecord::new(uuid(id), &acl).into()
}

fn topic(id: u8) -> Record {
    TopicRecord { name: "orders".into(), topic_id: uuid(id) }.into()
}

fn link(id: u8) -> Record {
    LinkRecord { id: uuid(id), name: "standby".into(), ..Default::default() }.into()
}

fn retention(value: &str) -> Record {
    ConfigRecord::new(&ConfigResource::Topic("orders".into()), "retention.ms", Some(value.into())).into()
}

fn quota(remove: bool) -> Record {
    let entity = vec![QuotaEntity { entity_type: "user".into(), entity_name: Some("alice".into()) }];
    ClientQuotaRecord { entity, key: "producer_byte_rate".into(), value: 1.0, remove }.into()
}

fn user() -> Record {
    UserScramCredentialRecord { name: "alice".into(), mechanism: 1, ..Default::default() }.into()
}

fn controller(process: u8) -> Record {
    RegisterControllerRecord { controller_id: BrokerId(1), incarnation_id: uuid(process), ..Default::default() }.into()
}

#[test]
fn a_late_record_relies_on_what_a_later_one_has_changed() {
    let image = after(&brokers(&[1], &[]), vec![topic(1), acl(2), link(3)]);
    let partition = PartitionRecord { topic_id: uuid(1), partition_id: PartitionIndex(5), ..Default::default() };
    let change = PartitionChangeRecord { topic_id: uuid(1), ..Default::default() };
    let table: [(Record, Record); 11] = [
        (topic(9), RemoveTopicRecord { topic_id: uuid(1) }.into()),
        (RemoveTopicRecord { topic_id: uuid(1) }.into(), topic(1)),
        (retention("1"), retention("-1")),
        (retention("1"), topic(1)),
        (partition.into(), topic(1)),
        (change.clone().into(), change.into()),
        (acl(9), RemoveAccessControlEntryRecord { id: uuid(2) }.into()),
        (link(9), RemoveLinkRecord { id: uuid(3) }.into()),
        (quota(false), quota(true)),
        (user(), RemoveUserScramCredentialRecord { name: "alice".into(), mechanism: 1 }.into()),
        (controller(1), controller(2)),
    ];
    for (late, later) in table {
        let changed = Subject::changed_by(&later, &image).unwrap();
        assert!(Subject::relied_on_by(&late, &image).any(|subject| subject == changed), "{late:?} after {later:?}");
    }
}
