//! Tests that a temporary cluster takes the topics, users and ACLs of production.

use std::fs;

use harness::tools::run;

use super::Workplace;

const FILE: &str = "
topics:
  - {name: orders, partitions: 4, replication_factor: 3, configs: {min.insync.replicas: 2}}
  - {name: salaries}
users:
  - {name: shop, password: {file: shop.txt}}
acls:
  - {user: shop, topic: orders, operations: [write, read]}
";

fn workplace() -> Workplace {
    let place = Workplace::with_seed(r#"{"topic": "orders", "key": "a", "value": "seeded"}"#);
    fs::write(place.0.path().join("production.yaml"), FILE).unwrap();
    fs::write(place.0.path().join("shop.txt"), "the shop's password").unwrap();
    place
}

#[test]
fn an_application_has_the_rights_that_the_file_gives_it() {
    let script = "
        shop='--as shop --password-file shop.txt'
        echo new | ottla produce orders $shop
        ottla consume orders $shop | sort
        echo more | ottla produce salaries $shop 2> said || grep -o TOPIC_AUTHORIZATION_FAILED said
        env -u OTTLA_USER ottla topic list 2> /dev/null || echo no login
        ottla topic describe orders --json | jq -c '.partitions | [length, (.[0].replicas | length)]'";
    for (options, replicas) in [("", 1), (" --nodes 3 --faults", 3)] {
        let output = workplace().script(&format!("--login --apply production.yaml --seed seed.json{options}"), script);
        assert_eq!(output, format!("new\nseeded\nTOPIC_AUTHORIZATION_FAILED\nno login\n[4,{replicas}]\n"));
    }
}

#[test]
fn acls_that_nobody_would_check_are_refused() {
    let ended = run(&mut workplace().ottla("run --apply production.yaml -- true"), b"");
    assert!(String::from_utf8(ended.stderr).unwrap().starts_with("error: the ACLs of --apply need --login\n"));
}
