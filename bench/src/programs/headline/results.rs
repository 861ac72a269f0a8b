//! The results of one run of `headline`, and their JSON. The page and the chart are made of nothing else.

use std::collections::BTreeMap;

use anyhow::{Context as _, Result};
use serde_json::{Value, json};

use crate::report::rounds::Rounds;

/// A measured server.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Server {
    /// The minimal server.
    Floor,
    /// The `ottla` binary that the run measures.
    Ottla,
    /// The binary that `--second-build` names.
    SecondBuild,
    /// The Apache Kafka that `--with-kafka` names.
    Kafka,
}

impl Server {
    /// All servers, in the order of the tables.
    pub const ALL: [Server; 4] = [Server::Floor, Server::Ottla, Server::SecondBuild, Server::Kafka];

    /// Returns the name of the server in the JSON.
    pub fn name(self) -> &'static str {
        match self {
            Server::Floor => "floor",
            Server::Ottla => "Ottla",
            Server::SecondBuild => "Ottla, second build",
            Server::Kafka => "Kafka",
        }
    }
}

/// The end of one case on one server.
#[derive(Clone, Debug, PartialEq)]
pub enum Outcome {
    /// The figures of all rounds.
    Measured(Rounds),
    /// The reason for which the case has no figures.
    Failed(String),
}

/// The conditions and the outcomes of one run.
#[derive(Debug, Default, PartialEq)]
pub struct Results {
    /// The machine, the versions and the lengths of the cases, by the names that the page's texts have in braces.
    pub facts: BTreeMap<String, String>,
    /// The reasons to distrust all figures of the run, each a sentence.
    pub warnings: Vec<String>,
    /// The outcomes by the name of the case and that of the server.
    outcomes: BTreeMap<String, BTreeMap<String, Outcome>>,
}

impl Results {
    /// Stores the outcome of `case` on `server`.
    pub fn insert(&mut self, case: &str, server: Server, outcome: Outcome) {
        self.outcomes.entry(case.to_owned()).or_default().insert(server.name().to_owned(), outcome);
    }

    /// Returns the outcome of `case` on `server`; `None` if the case did not run there.
    pub fn outcome(&self, case: &str, server: Server) -> Option<&Outcome> {
        self.outcomes.get(case)?.get(server.name())
    }

    /// Returns the servers on which any of the `cases` ran, in the order of the tables.
    pub fn servers(&self, cases: &[&str]) -> Vec<Server> {
        let has_run = |server: &Server| cases.iter().any(|case| self.outcome(case, *server).is_some());
        Server::ALL.into_iter().filter(has_run).collect()
    }

    /// Returns the name of `server` in tables and in the chart, which includes the build of Ottla.
    pub fn label(&self, server: Server) -> String {
        let build = match server {
            Server::Ottla => self.facts.get("build"),
            Server::SecondBuild => self.facts.get("second build"),
            Server::Floor | Server::Kafka => None,
        };
        build.map_or_else(|| server.name().to_owned(), |build| format!("Ottla ({build})"))
    }

    /// Returns the number of outcomes that are failures.
    pub fn failures(&self) -> usize {
        let all = self.outcomes.values().flat_map(BTreeMap::values);
        all.filter(|outcome| matches!(outcome, Outcome::Failed(_))).count()
    }

    /// Returns `text` with the value of each fact in place of its name in braces.
    pub fn fill(&self, text: &str) -> String {
        self.facts.iter().fold(text.to_owned(), |text, (name, value)| text.replace(&format!("{{{name}}}"), value))
    }

    /// Returns the results as JSON.
    pub fn to_json(&self) -> String {
        let outcome = |outcome: &Outcome| match outcome {
            Outcome::Measured(rounds) => json!({ "rounds": rounds.figures, "overload": rounds.overload }),
            Outcome::Failed(reason) => json!({ "failure": reason }),
        };
        let servers = |servers: &BTreeMap<String, Outcome>| {
            Value::Object(servers.iter().map(|(server, one)| (server.clone(), outcome(one))).collect())
        };
        let cases = Value::Object(self.outcomes.iter().map(|(case, all)| (case.clone(), servers(all))).collect());
        format!("{:#}\n", json!({ "facts": self.facts, "warnings": self.warnings, "cases": cases }))
    }

    /// Reads results that [`Results::to_json`] has written.
    pub fn from_json(text: &str) -> Result<Results> {
        let mut whole: BTreeMap<String, Value> = serde_json::from_str(text)?;
        let mut part = |name: &str| whole.remove(name).with_context(|| format!("`{name}` is missing"));
        let mut results = Results {
            facts: serde_json::from_value(part("facts")?)?,
            warnings: serde_json::from_value(part("warnings")?)?,
            outcomes: BTreeMap::new(),
        };
        let cases: BTreeMap<String, BTreeMap<String, Value>> = serde_json::from_value(part("cases")?)?;
        for (case, servers) in cases {
            let outcomes = servers.into_iter().map(|(server, outcome)| Ok((server, parse_outcome(&outcome)?)));
            results.outcomes.insert(case, outcomes.collect::<Result<_>>()?);
        }
        Ok(results)
    }
}

fn parse_outcome(outcome: &Value) -> Result<Outcome> {
    let text = |name: &str| outcome[name].as_str().map(str::to_owned);
    if let Some(reason) = text("failure") {
        return Ok(Outcome::Failed(reason));
    }
    let figures = serde_json::from_value(outcome["rounds"].clone())?;
    Ok(Outcome::Measured(Rounds { figures, overload: text("overload") }))
}
