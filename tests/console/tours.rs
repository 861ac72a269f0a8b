//! Chromium drives every page and every action. The tours of all subjects share one browser, whose start is dear.

use crate::browser::Browser;
use crate::site::Site;
use crate::{access, groups, keys, layout, overview, records, schemas, topics};

type Tour = fn(&Site, &mut Browser);

/// The tours by name. The first one sees a cluster that is still empty.
const TOURS: [(&str, Tour); 8] = [
    ("layout", layout::tour),
    ("topics", topics::tour),
    ("records", records::tour),
    ("schemas", schemas::tour),
    ("keys", keys::tour),
    ("groups", groups::tour),
    ("access", access::tour),
    ("overview", overview::tour),
];

fn take_tours(site: &Site) {
    let wanted = std::env::var("OTTLA_TOURS").ok();
    let is_wanted = |name: &str| wanted.as_ref().is_none_or(|names| names.split(',').any(|wanted| wanted == name));
    let tours: Vec<_> = TOURS.iter().filter(|(name, _)| is_wanted(name)).collect();
    assert!(!tours.is_empty(), "OTTLA_TOURS names no tour");
    let mut browser = Browser::at(site);
    for (name, tour) in tours {
        eprintln!("--- the tour of {name}");
        tour(site, &mut browser);
    }
}

#[test(needs_tools)]
fn on_one_node() {
    take_tours(&Site::single());
}

#[test(needs_tools)]
fn on_three_nodes_with_logins() {
    take_tours(&Site::three_with_logins());
}
