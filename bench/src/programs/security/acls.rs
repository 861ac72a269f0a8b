//! Measures produce requests with one record each, first with one ACL in the cluster and then with 10,000 others.

use anyhow::{Result, ensure};
use kafka_protocol::messages::create_acls_request::AclCreation;
use kafka_protocol::messages::delete_acls_request::DeleteAclsFilter;
use kafka_protocol::messages::{CreateAclsRequest, DeleteAclsRequest};
use kafka_protocol::protocol::StrBytes;

use super::figure::Figure;
use crate::load::producer;
use crate::load::setup_requests::{REMOVAL, create, delete};
use crate::load::workload::{HOT, Workload};
use crate::protocol_client::raw::Connection;
use crate::servers::measured_server::MeasuredServer;

/// The number of ACLs about other topics.
const RULES: usize = 10_000;
/// The number of ACLs in a request.
const AT_ONCE: usize = 1_000;
const TOPIC: &str = "ruled";
/// Requests with one record each, so that the decision is a large part of the work.
const REQUESTS: Workload = Workload { requests: 40_000, in_flight: 5, ..HOT };

/// Writes twice, and returns the costs.
pub fn measure(server: &MeasuredServer) -> Result<Vec<Figure>> {
    let mut connection = Connection::to(&server.address);
    // A rule about the topic itself makes the broker search for others that deny.
    add(&mut connection, &mut std::iter::once((TOPIC.to_owned(), 3, 2)))?;
    let few = write(server)?;
    // Every second rule is about all topics whose names begin with a text.
    let mut rules = (0..RULES).map(|number| (format!("other-{number}"), 3 + (number % 2) as i8, 4));
    while rules.len() > 0 {
        add(&mut connection, &mut rules.by_ref().take(AT_ONCE))?;
    }
    let many = write(server)?;
    let all = DeleteAclsFilter::default()
        .with_resource_type_filter(1)
        .with_pattern_type_filter(1)
        .with_operation(1)
        .with_permission_type(1);
    connection.call(3, &DeleteAclsRequest::default().with_filters(vec![all]));
    Ok(vec![("write with 1 rule", "CPU us each", few), ("write with 10,000 rules", "CPU us each", many)])
}

/// Adds rules that allow everybody an operation. Each has the name of its topics, Kafka's number for the comparison of
/// names, and that of the operation.
fn add(connection: &mut Connection, rules: &mut dyn Iterator<Item = (String, i8, i8)>) -> Result<()> {
    let rule = |(name, pattern, operation)| {
        AclCreation::default()
            .with_resource_type(2)
            .with_resource_name(StrBytes::from_string(name))
            .with_resource_pattern_type(pattern)
            .with_principal(StrBytes::from_static_str("User:*"))
            .with_host(StrBytes::from_static_str("*"))
            .with_operation(operation)
            .with_permission_type(3)
    };
    let response = connection.call(3, &CreateAclsRequest::default().with_creations(rules.map(rule).collect()));
    ensure!(response.results.iter().all(|result| result.error_code == 0), "a rule was refused");
    Ok(())
}

fn write(server: &MeasuredServer) -> Result<f64> {
    create(server, TOPIC)?;
    server.wait_until_idle(REMOVAL)?;
    let run = producer::run(server, TOPIC, &REQUESTS)?;
    delete(server, TOPIC)?;
    Ok(run.cost(REQUESTS.unit))
}
