//! The traffic of connections, summed up by client and by user, and the orders in which the page lists it.

use std::cmp::Ordering;
use std::collections::BTreeMap;
use std::net::IpAddr;

use client::{ClientConnection, ConnectionRates};
use maud::{Html, html};
use schemars::JsonSchema;
use serde::Serialize;

use super::shared::{CLIENT_ID, HOST, USER};
use crate::ui::{self, Column, Order, PAGE};
use crate::web::{Call, Param, ParamKind};

/// The largest number of sums in a table. The JSON has all.
const ROWS_MAX: usize = 10;

/// The parameter that orders clients, users and connections.
pub const SORT: Param = Param::new(
    "sort",
    "Order",
    ParamKind::Choice(&[
        ("traffic", "Most traffic"),
        ("in", "Writes most"),
        ("out", "Reads most"),
        ("requests", "Most requests"),
        ("client", "Client id"),
        ("user", "User"),
    ]),
    "The order of all lists. `traffic` is the sum of both directions.",
)
.default("traffic");

/// The traffic of all connections of one client or one user.
#[derive(Default, Serialize, JsonSchema)]
pub struct TrafficSum {
    /// The user as whom the connections have logged in.
    user: String,
    /// The client id; null in the sum of a user.
    client_id: Option<String>,
    /// The IP address of the client; null in the sum of a user.
    host: Option<IpAddr>,
    /// The number of connections.
    connections: u64,
    /// The requests in each second.
    requests_per_second: f64,
    /// The bytes of requests in each second.
    bytes_in_per_second: f64,
    /// The bytes of responses in each second.
    bytes_out_per_second: f64,
}

/// The values by which a row is sorted.
struct SortKey<'r> {
    client_id: &'r str,
    user: &'r str,
    /// The bytes in, the bytes out and the requests in each second.
    rates: [f64; 3],
}

/// Returns the sums by client and by user. A client is one client id of one user at one address, as in `ottla top`.
pub fn sums<'c>(call: &Call, connections: impl Iterator<Item = &'c ClientConnection>) -> [Vec<TrafficSum>; 2] {
    let (mut clients, mut users) = (BTreeMap::new(), BTreeMap::new());
    for ClientConnection { client, rates, .. } in connections {
        let of_user = || TrafficSum { user: client.user.clone(), ..TrafficSum::default() };
        let of_client =
            || TrafficSum { client_id: Some(client.client_id.clone()), host: Some(client.host), ..of_user() };
        clients.entry(client).or_insert_with(of_client).add(rates);
        users.entry(&client.user).or_insert_with(of_user).add(rates);
    }
    [Vec::from_iter(clients.into_values()), Vec::from_iter(users.into_values())].map(|mut sums| {
        sums.sort_by(|a, b| compare(call.required(&SORT), &a.key(), &b.key()));
        sums
    })
}

/// Puts `connections` into the order that the request asks for. Equal ones keep their order.
pub fn sort(call: &Call, connections: &mut [ClientConnection]) {
    fn key(ClientConnection { client, rates, .. }: &ClientConnection) -> SortKey<'_> {
        SortKey {
            client_id: &client.client_id,
            user: &client.user,
            rates: [rates.bytes_in, rates.bytes_out, rates.requests],
        }
    }
    let order = call.required(&SORT);
    connections.sort_by(|a, b| compare(order, &key(a), &key(b)));
}

fn compare(order: &str, a: &SortKey<'_>, b: &SortKey<'_>) -> Ordering {
    let falling = |figure: fn([f64; 3]) -> f64| figure(b.rates).total_cmp(&figure(a.rates));
    match order {
        "client" => a.client_id.cmp(b.client_id),
        "user" => a.user.cmp(b.user),
        "in" => falling(|[bytes_in, ..]| bytes_in),
        "out" => falling(|[_, bytes_out, _]| bytes_out),
        "requests" => falling(|[.., requests]| requests),
        _ => falling(|[bytes_in, bytes_out, _]| bytes_in + bytes_out),
    }
}

/// Returns the columns Client and User, and the columns In, Out and Requests. Each sorts all lists.
pub fn columns(call: &Call) -> ([Column; 2], [Column; 3]) {
    let sorting = |column: Column, key: &str, order: Order| {
        let url = call.url().without(PAGE.name).with(SORT.name, key);
        column.sorted_by(url, (call.required(&SORT) == key).then_some(order))
    };
    let (names, rates) =
        ([("Client", "client"), ("User", "user")], [("In", "in"), ("Out", "out"), ("Requests", "requests")]);
    (
        names.map(|(label, key)| sorting(Column::text(label), key, Order::Ascending)),
        rates.map(|(label, key)| sorting(Column::number(label), key, Order::Descending)),
    )
}

/// Shows the first of `sums`, which are all by client or all by user, in a card.
pub fn card(call: &Call, title: &str, sums: &[TrafficSum]) -> Html {
    let ([client, user], rates) = columns(call);
    let mut columns = match sums.first().is_some_and(|sum| sum.client_id.is_some()) {
        true => vec![client, user, Column::text("Address")],
        false => vec![user],
    };
    columns.extend([Column::number("Connections")].into_iter().chain(rates));
    let table = html! {
        (ui::table(title, &columns, sums.iter().take(ROWS_MAX).map(|sum| sum.cells(call)).collect()))
        @if sums.len() > ROWS_MAX { (ui::note(format!("The first {ROWS_MAX} of {}. The JSON has all.", sums.len()))) }
    };
    ui::card(title, table)
}

/// Returns a link to the connections that have `value` for `param`.
pub fn only(call: &Call, param: &Param, value: &str) -> Html {
    if value.is_empty() {
        ui::name(value)
    } else {
        ui::link(value, call.url().without(PAGE.name).with(param.name, value))
    }
}

/// Shows a number of requests in each second.
pub fn request_rate(per_second: f64) -> Html {
    html! { span.figure { (format!("{per_second:.1}/s")) } }
}

impl TrafficSum {
    fn add(&mut self, rates: &ConnectionRates) {
        self.connections += 1;
        self.requests_per_second += rates.requests;
        self.bytes_in_per_second += rates.bytes_in;
        self.bytes_out_per_second += rates.bytes_out;
    }

    fn key(&self) -> SortKey<'_> {
        let rates = [self.bytes_in_per_second, self.bytes_out_per_second, self.requests_per_second];
        SortKey { client_id: self.client_id.as_deref().unwrap_or_default(), user: &self.user, rates }
    }

    fn cells(&self, call: &Call) -> Vec<Html> {
        let client = self.client_id.as_deref().map(|id| only(call, &CLIENT_ID, id));
        let host = self.host.map(|host| only(call, &HOST, &host.to_string()));
        let mut cells = Vec::from_iter([client, Some(only(call, &USER, &self.user)), host].into_iter().flatten());
        cells.push(ui::count(self.connections));
        cells.extend([self.bytes_in_per_second, self.bytes_out_per_second].map(ui::rate));
        cells.push(request_rate(self.requests_per_second));
        cells
    }
}
