//! ListTransactions (key 66), versions 0-2: the transactional ids that this broker coordinates (KIP-664). v1 a filter
//! by duration (KIP-994), v2 a filter by a regular expression (KIP-1152).

use access::{Operation, Resource};
use api::call::{Call, HandlerResult};
use coordinator::Now;
use coordinator::transactions::{ListedTransaction, TransactionFilter, TransactionState as State};
use net::Outbox;
use record::{ProducerId, Timestamp};
use wire::ErrorCode;
use wire::messages::list_transactions::{ListTransactionsRequest, ListTransactionsResponse, TransactionState};

use crate::groups;

/// Responds with the transactional ids that match the filters of the request.
pub fn handle(call: &Call<'_>, request: ListTransactionsRequest<'_>, outbox: &mut Outbox) -> HandlerResult {
    let known = |name: &str| State::ALL.into_iter().find(|state| state.name() == name);
    let unknown: Vec<String> =
        request.state_filters.iter().filter(|name| known(name).is_none()).map(str::to_owned).collect();
    let states: Vec<State> = request.state_filters.iter().filter_map(known).collect();
    let pattern = request.transactional_id_pattern.filter(|pattern| !pattern.is_empty());
    let compiled = pattern.map(TransactionFilter::compile);
    if let Some(None) = compiled {
        let error_code = ErrorCode::INVALID_REGULAR_EXPRESSION;
        call.respond(outbox, &ListTransactionsResponse { error_code, ..Default::default() });
        return HandlerResult::Done;
    }
    let filter = TransactionFilter {
        producers: request.producer_id_filters.iter().map(ProducerId).collect(),
        states: (!request.state_filters.is_empty()).then_some(states),
        min_duration_ms: request.duration_filter,
        pattern: compiled.flatten(),
    };
    let now = Now { wall: Timestamp(call.node.clock.now_ms()), monotonic: call.node.clock.monotonic() };
    let shards = call.node.coordinators.transactions.shards();
    let results = shards.iter().map(|shard| shard.read(|state| state.list(&filter, now))).collect();
    let authorization = call.authorization();
    groups::respond_all(call, outbox, results, move |responder, results, outbox| {
        let error_code = results.iter().find_map(|result| result.as_ref().err().copied()).unwrap_or(ErrorCode::NONE);
        let is_seen =
            |of: &&ListedTransaction| authorization.may(Operation::Describe, Resource::transactional_id(&of.id));
        let listed = results.iter().flatten().flatten().filter(|_| error_code.is_none()).filter(is_seen);
        let response = ListTransactionsResponse {
            error_code,
            unknown_state_filters: unknown.iter().map(String::as_str).collect(),
            transaction_states: listed.map(state).collect(),
            ..Default::default()
        };
        responder.respond(outbox, &response);
    })
}

fn state(listed: &ListedTransaction) -> TransactionState<'_> {
    TransactionState {
        transactional_id: &listed.id,
        producer_id: listed.producer_id.0,
        transaction_state: listed.state.name(),
    }
}
