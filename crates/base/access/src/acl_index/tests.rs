//! Compares decisions with an evaluator that looks at every ACL, for random ACLs and questions.

use std::collections::HashSet;
use std::sync::Arc;

use testkit::Random;

use super::*;
use crate::authorizer::{AuthorizationDecision, Authorizer, AuthorizerSettings};
use crate::principal::Principal;

const NAMES: [&str; 12] = ["*", "a", "ab", "abc", "abd", "b", "ba", "é", "éa", "è", "hardcode", "ha"];
const PRINCIPALS: [&str; 4] = ["User:*", "User:a", "User:b", "Group:a"];
const HOSTS: [&str; 6] = ["*", "10.0.0.1", "10.0.0.2", "10.0.0.0/8", "::1", "localhost"];

fn random_acl(random: &mut Random) -> Acl {
    Acl {
        resource_type: random.pick(&[ResourceType::Topic, ResourceType::Group]),
        pattern: random.pick(Pattern::EACH),
        resource_name: random.pick(&NAMES).into(),
        principal: random.pick(&PRINCIPALS).into(),
        host: random.pick(&HOSTS).into(),
        operation: random.pick(Operation::EACH),
        permission: random.pick(&[Permission::Allow, Permission::Allow, Permission::Deny]),
    }
}

fn names(acl: &Acl, resource: Resource<'_>) -> bool {
    let name = &*acl.resource_name;
    acl.resource_type == resource.kind
        && match acl.pattern {
            Pattern::Literal => name == "*" || name == resource.name,
            Pattern::Prefixed => resource.name.starts_with(name),
        }
}

fn is_about(acl: &Acl, client: &Client<'_>) -> bool {
    let is_host = match &*acl.host {
        "*" => true,
        "10.0.0.0/8" => client.host.is_ipv4(),
        host => host == client.host.to_string(),
    };
    is_host && (&*acl.principal == client.principal || &*acl.principal == "User:*")
}

/// Returns whether the ACL decides on `operation`, by `findResult` in Apache Kafka's `StandardAuthorizerData`.
fn covers(acl: &Acl, operation: Operation) -> bool {
    use Operation::*;
    match (acl.permission, operation) {
        _ if acl.operation == All => true,
        (Permission::Allow, Describe) => matches!(acl.operation, Describe | Read | Write | Delete | Alter),
        (Permission::Allow, DescribeConfigs) => matches!(acl.operation, DescribeConfigs | AlterConfigs),
        _ => acl.operation == operation,
    }
}

/// Decides like Apache Kafka, by looking at every ACL.
fn naive(acls: &[Arc<Acl>], allows: bool, client: &Client<'_>, operation: Operation, resource: Resource<'_>) -> bool {
    let named: Vec<_> = acls.iter().filter(|acl| names(acl, resource)).collect();
    let deciding: Vec<_> = named.iter().filter(|acl| is_about(acl, client) && covers(acl, operation)).collect();
    match deciding.is_empty() {
        true => allows && named.is_empty(),
        false => deciding.iter().all(|acl| acl.permission == Permission::Allow),
    }
}

/// Decides like `authorizeByResourceType` in Apache Kafka's `Authorizer`, by looking at every ACL.
fn naive_any(acls: &[Arc<Acl>], allows: bool, client: &Client<'_>, operation: Operation, kind: ResourceType) -> bool {
    if naive(acls, allows, client, operation, Resource { kind, name: "hardcode" }) {
        return true;
    }
    let applies = |acl: &&&Arc<Acl>| {
        acl.resource_type == kind && is_about(acl, client) && [operation, Operation::All].contains(&acl.operation)
    };
    let (denying, allowing): (Vec<&Arc<Acl>>, Vec<_>) =
        acls.iter().filter(|acl| applies(&acl)).partition(|acl| acl.permission == Permission::Deny);
    if denying.iter().any(|acl| acl.is_for_every_name()) {
        return false;
    }
    allowing.iter().any(|allowing| {
        let name = &*allowing.resource_name;
        let is_dominated = denying.iter().any(|denying| match denying.pattern {
            Pattern::Literal => allowing.pattern == Pattern::Literal && *denying.resource_name == *name,
            Pattern::Prefixed => name.starts_with(&*denying.resource_name),
        });
        allowing.is_for_every_name() || !is_dominated
    })
}

#[test]
fn decisions_are_those_of_an_evaluator_that_looks_at_every_rule() {
    let mut random = Random::new(1);
    let (mut allowed, mut questions) = (0, 0);
    for _ in 0..testkit::slice_or_full(10_000, 100_000) {
        let acls: Vec<_> = (0..random.index(12)).map(|_| Arc::new(random_acl(&mut random))).collect();
        let allows = random.below(4) == 0;
        let settings = AuthorizerSettings { allows_everyone_without_acl: allows, ..AuthorizerSettings::default() };
        let authorizer = Authorizer::new(settings, acls.iter().cloned());
        for _ in 0..4 {
            let host = random.pick(&["10.0.0.1", "10.0.0.2", "::1"]).parse().unwrap();
            let client = Client { principal: random.pick(&PRINCIPALS[1..]), host };
            let (operation, kind) =
                (random.pick(Operation::EACH), random.pick(&[ResourceType::Topic, ResourceType::Group]));
            let resource = Resource { kind, name: random.pick(&NAMES) };
            let decision = authorizer.decide(&client, operation, resource);
            let about = || format!("{client:?} {operation} {resource}, {allows}: {decision:?}\n{acls:#?}");
            assert_eq!(decision.is_allowed(), naive(&acls, allows, &client, operation, resource), "{}", about());
            if let AuthorizationDecision::Acl(entry) = decision {
                assert!(names(entry, resource) && is_about(entry, &client) && covers(entry, operation), "{}", about());
            }
            let any = authorizer.decide_any(&client, operation, kind);
            assert_eq!(
                any.is_allowed(),
                naive_any(&acls, allows, &client, operation, kind),
                "any: {any:?} {}",
                about()
            );
            allowed += usize::from(decision.is_allowed());
            questions += 1;
        }
    }
    assert!(allowed * 10 > questions && allowed * 10 < questions * 9, "{allowed} of {questions} are allowed");
}

#[test]
fn super_users_may_do_what_rules_deny() {
    let super_users = HashSet::from([Principal::user("root")]);
    let acl = Acl {
        resource_type: ResourceType::Topic,
        pattern: Pattern::Literal,
        resource_name: "*".into(),
        principal: "User:*".into(),
        host: "*".into(),
        operation: Operation::All,
        permission: Permission::Deny,
    };
    let authorizer =
        Authorizer::new(AuthorizerSettings { super_users, ..AuthorizerSettings::default() }, [Arc::new(acl)]);
    let host = [127, 0, 0, 1].into();
    let decide =
        |principal| authorizer.decide(&Client { principal, host }, Operation::Read, Resource::topic("t")).is_allowed();
    assert_eq!((decide("User:root"), decide("User:alice")), (true, false));
}
