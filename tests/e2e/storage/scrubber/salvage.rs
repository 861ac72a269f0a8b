//! `ottla topic salvage`, as an operator uses it.

use std::fs;

use harness::Broker;

use super::all_replicas::damage;
use super::first_segment;
use super::last_batch::checked;
use crate::cluster::ended;
use crate::operations::links::{self, on};

#[test]
fn nothing_is_given_up_before_the_operator_has_seen_it() {
    let broker = Broker::own(&[]);
    // The config of 0.40.0 is still accepted.
    on(&broker, "topic create t -c ottla.unclean.repair.enable=true");
    ["a", "b c", "d"].into_iter().for_each(|values| links::write(&broker, "t", values));
    let said = |line: &str| ended(&broker, &Vec::from_iter(line.split(' ')));
    assert!(said("topic salvage t").1.starts_with("nothing to give up"));
    assert_eq!(said("topic salvage t -p 7"), (Some(4), "error: `t` has no partition 7\n".to_owned()));
    assert_eq!(said("topic salvage t --commit 1 --abort 1").0, Some(2));

    damage(&broker, "t", 1..2);
    let damaged = fs::read(first_segment(&broker, "t")).unwrap();
    assert!(said("consume t").1.contains("CORRUPT_MESSAGE"));
    assert_eq!(
        said("topic salvage t --dry-run"),
        (Some(0), "partition 0 of topic `t` loses 2 offsets: 1 to 2\n".to_owned())
    );
    assert_eq!(fs::read(first_segment(&broker, "t")).unwrap(), damaged);
    assert!(checked(&broker).contains("ottla topic salvage"), "{}", checked(&broker));

    assert!(said("topic salvage t --yes").1.contains("salvaged partition 0"));
    assert_eq!(said("consume t"), (Some(0), "a\nd\n".to_owned()));
    assert_eq!(fs::read(broker.data_dir().join("quarantine/t-0/00000000000000000000.log")).unwrap(), damaged);
    assert!(!checked(&broker).contains("damaged segment"));
}
