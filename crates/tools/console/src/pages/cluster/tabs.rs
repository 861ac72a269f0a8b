//! The tabs of the section "Cluster".

use crate::links;
use crate::ui::Tab;
use crate::web::Url;

/// Returns the tabs. `current` is the label of the page that is shown.
pub fn tabs(current: &str) -> Vec<Tab> {
    let tab = |label: &'static str, url: Url| Tab { label, url, is_current: label == current };
    vec![
        tab("State", links::cluster()),
        tab("Balance", balance()),
        tab("Links", Url::page("/links")),
        tab("Events", Url::page("/events")),
    ]
}

/// Returns the address of the plan that balances the cluster.
pub fn balance() -> Url {
    links::cluster().segment("balance")
}
