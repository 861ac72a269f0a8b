//! The intended differences between Kafka and Ottla, which `differences.txt` lists.
//!
//! The file consists of paragraphs. Lines that begin with `* ` contain the names of cases; a `*` at the end of a name
//! stands for any text. The other lines of a paragraph give the reason. Lines that begin with `#` are comments.

use std::cell::Cell;

/// An entry of `differences.txt`: the name of one or more cases in which Kafka and Ottla differ, and the reason.
pub struct ListedDifference {
    name: String,
    reason: String,
    met: Cell<bool>,
}

/// Returns the entries of `differences.txt`, the list of intended differences from Kafka, whose names begin with
/// `area`.
pub fn listed(area: &str) -> Vec<ListedDifference> {
    parse(include_str!("differences.txt")).into_iter().filter(|listed| listed.name.starts_with(area)).collect()
}

fn parse(text: &str) -> Vec<ListedDifference> {
    let lines: Vec<&str> = text.lines().filter(|line| !line.starts_with('#')).collect();
    lines.split(|line| line.is_empty()).flat_map(paragraph).collect()
}

fn paragraph(lines: &[&str]) -> Vec<ListedDifference> {
    let reason = lines.iter().filter(|line| !line.starts_with("* ")).copied().collect::<Vec<_>>().join(" ");
    let names = lines.iter().filter_map(|line| line.strip_prefix("* "));
    let listed = |name: &str| {
        assert!(!reason.is_empty(), "{name} is listed without a reason");
        ListedDifference { name: name.to_owned(), reason: reason.clone(), met: Cell::new(false) }
    };
    names.map(listed).collect()
}

impl ListedDifference {
    /// Returns whether this entry of `differences.txt` allows the brokers to differ in `case`. If so, the entry
    /// remembers that a difference needed it.
    pub fn covers(&self, case: &str) -> bool {
        let covers = match self.name.strip_suffix('*') {
            Some(start) => case.starts_with(start),
            None => case == self.name,
        };
        self.met.set(self.met.get() || covers);
        covers
    }

    /// Returns a message if no difference needed this entry of `differences.txt`, so that it can be removed; `None`
    /// otherwise.
    pub fn stale(&self) -> Option<String> {
        (!self.met.get()).then(|| format!("{} no longer differs ({})", self.name, self.reason))
    }
}
