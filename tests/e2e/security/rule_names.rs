//! Tests that commands and files refuse a new rule whose name can't work, and that existing rules stay manageable.

use client::{Acl, Client, Operation, Pattern, Permission, ResourceType};
use harness::Broker;
use harness::tools::{output_of, run};

use crate::cli::apply::{SUPER_USER, apply};
use crate::cli::ottla;

/// Runs a command whose arguments stand between `|`. Returns its exit code and stderr.
fn attempt(broker: &Broker, words: &str) -> (Option<i32>, String) {
    let password = broker.home().join("password");
    std::fs::write(&password, "s3cret\n").unwrap();
    let words = words.replace("PASSWORD", &format!("--new-password-file={}", password.display()));
    let ended = run(&mut ottla(broker, &words.split('|').collect::<Vec<_>>()), b"");
    (ended.status.code(), String::from_utf8(ended.stderr).unwrap())
}

fn export(broker: &Broker) -> String {
    String::from_utf8(output_of(&mut ottla(broker, &["export"]), b"")).unwrap()
}

#[test]
fn a_mistyped_name_is_refused_with_what_was_meant_and_nothing_changes() {
    let broker = Broker::own(&SUPER_USER);
    let before = export(&broker);
    for (words, meant) in [
        ("acl|add|--deny|--do=read|--user=bob|--topic=fine|--topic=hr-*", "`hr-` as a prefix"),
        ("acl|add|--deny|--do=read|--user=bob|--topic=*|--prefix", "`*` alone"),
        ("acl|add|--deny|--do=read|--user=bob|--group=a,b", "`a`, `b`"),
        ("acl|add|--deny|--do=write|--user=bob|--transactional-id=etl-*", "`etl-` as a prefix"),
        ("acl|add|--deny|--do=read|--user=alice |--topic=t", "mean `alice`"),
        ("acl|add|--deny|--do=read|--user=user:alice|--topic=t", "mean `alice`"),
        ("acl|add|--deny|--do=read|--user=bob|--topic=t|--host=10.1.*", "mean `10.1.0.0/16`"),
        ("acl|add|--deny|--do=read|--user=bob|--topic=t|--host=0.0.0.0", "mean `*`"),
        ("acl|add|--deny|--do=create-tokens|--user=bob|--user-principal=alice", "mean `User:alice`"),
        ("quota|set|--user=user:alice|producer_byte_rate=1000", "mean `alice`"),
        ("quota|set|--client-id=etl-*|producer_byte_rate=1000", "no wildcard"),
        ("user|add|alice |PASSWORD", "mean `alice`"),
        ("config|alter|--group=workers-*|--set=share.auto.offset.reset=earliest", "no wildcard"),
        ("config|alter|--broker-defaults|--set=ottla.balance.exclude.topics=*-tmp", "no topic can match"),
        ("cluster|balance|--exclude=a b", "no topic can match"),
        ("schema|compatibility|orders-*|--set=FULL", "no wildcard"),
        ("schema|mode|orders-value |--set=READONLY", "mean `orders-value`"),
    ] {
        let (code, error) = attempt(&broker, words);
        assert!(code == Some(2) && error.contains(meant), "{words}: {code:?} {error}");
    }
    for (entry, meant) in [
        ("acls: [{user: bob, topic: 'payroll, salaries', operations: [read, write]}]", "`payroll`, `salaries`"),
        ("acls: [{principal: 'user:bob', topic: t, operations: read}]", "mean `User:bob`"),
        ("users: [{name: 'alice ', password: {env: OF_ALICE}}]", "mean `alice`"),
        ("quotas: [{user: 'a, b', limits: {producer_byte_rate: 1000}}]", "`a`, `b`"),
        ("groups: [{name: '*', configs: {share.auto.offset.reset: earliest}}]", "no wildcard"),
    ] {
        let [_, error] = apply(&broker, &format!("topics: [{{name: new}}]\n{entry}"), &[], 1);
        assert!(error.starts_with("error: stdin:2: ") && error.matches(meant).count() == 1, "{error}");
    }
    assert_eq!(export(&broker), before);
}

#[test]
fn odd_rules_can_be_made_on_purpose_and_then_changed_copied_and_removed() {
    let (broker, copy) = (Broker::own(&SUPER_USER), Broker::own(&SUPER_USER));
    let done = |words: &str| assert_eq!(attempt(&broker, words), (Some(0), String::new()), "{words}");
    let of_other_tool = Acl {
        resource_type: ResourceType::Topic,
        pattern: Pattern::Literal,
        resource_name: "hr-*".into(),
        principal: "User:alice ".into(),
        host: "*".into(),
        operation: Operation::Read,
        permission: Permission::Deny,
    };
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap();
    let admin = runtime.block_on(Client::connect(broker.bootstrap())).unwrap().admin();
    assert_eq!(runtime.block_on(admin.create_acls(&[of_other_tool])).unwrap()[0].1, Ok(()));
    done("acl|add|--do=read|--user=CN=Alice Smith, O=Example\\, Inc.|--group=billing team/eu");
    for words in [
        "acl|add|--do=read|--user=bob|--group=a,b",
        "quota|set|--client-id=a,b|producer_byte_rate=1000",
        "user|add|Doe, John|PASSWORD",
        "config|alter|--group=a,b|--set=share.auto.offset.reset=earliest",
    ] {
        done(&format!("{words}|--verbatim"));
        done(&words.replace("1000", "2000"));
    }

    let file = export(&broker);
    assert_eq!(apply(&broker, &file.replace("    verbatim: true\n", ""), &[], 0)[0], "nothing to change\n");
    apply(&copy, &file.replace("Doe, John\"", "Doe, John\"\n    password: {env: OF_ALICE}"), &[], 0);
    assert_eq!(export(&copy), file);

    done("acl|remove|--deny|--user=alice |--topic=hr-*");
    done("quota|remove|--client-id=a,b|producer_byte_rate");
    done("user|remove|Doe, John");
    done("config|alter|--group=a,b|--unset=share.auto.offset.reset");
    let deletion = "acls: [{user: bob, group: 'a,b', operations: read, delete: true}]";
    apply(&broker, deletion, &["--allow", "deletion"], 0);
    assert!(!export(&broker).contains("verbatim"));
}
