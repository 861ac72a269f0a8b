//! [`Ledger`]: the faults that wait for requests, and how often each fault was met.

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::time::Duration;

use record::Uuid;
use serde::{Deserialize, Serialize};
use tokio::sync::watch;
use wire::ApiKey;

use crate::fault::{Effect, Fault, Operation, RequestFault, Selector};
use crate::requests::{Refusal, Subjects, TopicName};

/// The state of a fault.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct FaultReport {
    /// The number of the fault, from 1.
    pub id: u64,
    /// The fault in words.
    pub description: String,
    /// The number of times that the fault shall happen.
    pub count: u32,
    /// The number of times that it has happened.
    pub met: u32,
}

/// The reports of all faults, the oldest first.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct FaultList {
    /// The reports.
    pub faults: Vec<FaultReport>,
}

/// A function that learns of each fault that happens, in words.
pub type Witness = Box<dyn Fn(&str) + Send>;

/// The source of a fault.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Origin {
    /// A test has asked for the fault, and may clear it.
    Test,
    /// Chaos has chosen the fault. It outlasts the tests, which clear their faults one after the other.
    Chaos,
}

/// The faults of one cluster.
#[derive(Default)]
pub struct Ledger {
    last_id: u64,
    reports: BTreeMap<u64, FaultReport>,
    /// The faults that further requests shall meet, by id. The oldest that fits a request takes it.
    waiting: BTreeMap<u64, RequestFault>,
    /// The ids of those waiting faults that chaos has chosen.
    waiting_of_chaos: BTreeSet<u64>,
    /// `true` if a test has stopped a node since the faults were last cleared.
    has_stop_of_test: bool,
    /// `true` once any client has sent a request.
    has_seen_request: bool,
    /// The ids of topics as clients have learned them, since newer requests have no names.
    topic_ids: HashMap<String, Uuid>,
    witness: Option<Witness>,
    cleared: watch::Sender<()>,
}

/// The fault that one request has met.
pub enum Met {
    /// The request, or a part of it, gets an error.
    Refusal(Refusal),
    /// The response is held back for this time, or until the receiver learns that the faults are cleared.
    Delay(Duration, watch::Receiver<()>),
    /// The connection closes in place of the response.
    LostResponse,
    /// The member shall be removed first. Has the words for [`Ledger::tell`], in case that succeeds.
    Expiry(String),
}

impl Ledger {
    /// Adds a fault, which has happened already unless it waits for requests.
    pub fn add(&mut self, fault: Fault, origin: Origin) -> FaultReport {
        self.last_id += 1;
        let id = self.last_id;
        let description = fault.to_string();

        let report = match fault {
            Fault::OnRequests(fault) => {
                let count = fault.count;
                self.waiting.insert(id, fault);
                if origin == Origin::Chaos {
                    self.waiting_of_chaos.insert(id);
                }
                FaultReport { id, description, count, met: 0 }
            }
            Fault::Now(operation) => {
                self.has_stop_of_test |= origin == Origin::Test && matches!(operation, Operation::StopNode(_));
                self.tell(&description);
                FaultReport { id, description, count: 1, met: 1 }
            }
        };
        self.reports.insert(id, report.clone());
        report
    }

    /// Returns the fault that a request meets, and counts it. `subjects` is `None` if the request can't be read.
    pub fn meet(&mut self, api: ApiKey, subjects: Option<&Subjects<'_>>) -> Option<Met> {
        self.has_seen_request = true;
        let (&id, fault) = self.waiting.iter().find(|(_, fault)| self.fits(fault, api, subjects))?;
        let mut fault = fault.clone();
        let report = self.reports.get_mut(&id).expect("a waiting fault has a report");
        report.met += 1;
        if report.met == report.count {
            self.waiting.remove(&id);
            self.waiting_of_chaos.remove(&id);
        }
        let selector = std::mem::take(&mut fault.selector);
        let topic = selector.topic.clone().or_else(|| self.name_of(*subjects?.topics.first()?));
        let group = selector.group.clone().or_else(|| Some((*subjects?.groups.first()?).to_owned()));
        (fault.count, fault.selector) = (1, Selector { api: Some(api), topic, group });
        let met = match fault.effect {
            Effect::Refuse(code) | Effect::RefuseAndClose(code) => {
                let topic = selector.topic.map(|name| (self.topic_ids.get(&name).copied(), name));
                let closes = fault.effect == Effect::RefuseAndClose(code);
                Met::Refusal(Refusal { code, topic, group: selector.group, closes })
            }
            Effect::Delay(delay) => Met::Delay(delay, self.cleared.subscribe()),
            Effect::LoseResponse => Met::LostResponse,
            Effect::ExpireMember => return Some(Met::Expiry(fault.to_string())),
        };
        self.tell(&fault.to_string());
        Some(met)
    }

    /// Tells the witness of a fault that has happened.
    pub fn tell(&self, fault: &str) {
        self.witness.iter().for_each(|witness| witness(fault));
    }

    fn fits(&self, fault: &RequestFault, api: ApiKey, subjects: Option<&Subjects<'_>>) -> bool {
        let Selector { api: wanted, topic, group } = &fault.selector;
        if wanted.is_some_and(|wanted| wanted != api) {
            return false;
        }
        let Some(subjects) = subjects else {
            return topic.is_none()
                && group.is_none()
                && matches!(fault.effect, Effect::Delay(_) | Effect::LoseResponse);
        };
        let names_topic = |name: &String| subjects.topics.iter().any(|one| one.is(name, self.topic_ids.get(name)));
        subjects.is_answered
            && topic.as_ref().is_none_or(names_topic)
            && group.as_ref().is_none_or(|group| subjects.groups.contains(&group.as_str()))
            && match fault.effect {
                Effect::Refuse(_) | Effect::RefuseAndClose(_) => subjects.can_be_refused,
                Effect::ExpireMember => !subjects.member.is_empty(),
                Effect::Delay(_) | Effect::LoseResponse => true,
            }
    }

    fn name_of(&self, topic: TopicName<'_>) -> Option<String> {
        self.topic_ids.iter().find(|(name, id)| topic.is(name, Some(id))).map(|(name, _)| name.clone())
    }

    /// Returns whether any client has sent a request.
    pub fn has_seen_request(&self) -> bool {
        self.has_seen_request
    }

    /// Returns whether a test has stopped a node since the faults were last cleared.
    pub fn has_stop_of_test(&self) -> bool {
        self.has_stop_of_test
    }

    /// Returns whether any fault waits for requests.
    pub fn has_waiting(&self) -> bool {
        !self.waiting.is_empty()
    }

    /// Returns whether the fault `id` waits for requests.
    pub fn is_waiting(&self, id: u64) -> bool {
        self.waiting.contains_key(&id)
    }

    /// Notes the id that a client has learned for a topic.
    pub fn learn_topic(&mut self, name: &str, id: Uuid) {
        if id != Uuid::default() {
            self.topic_ids.insert(name.to_owned(), id);
        }
    }

    /// Tells `witness` of each further fault that happens.
    pub fn set_witness(&mut self, witness: Witness) {
        self.witness = Some(witness);
    }

    /// Returns the report of the fault `id`.
    pub fn report(&self, id: u64) -> Option<FaultReport> {
        self.reports.get(&id).cloned()
    }

    /// Returns all reports.
    pub fn list(&self) -> FaultList {
        FaultList { faults: self.reports.values().cloned().collect() }
    }

    /// Forgets all faults but those that chaos lets wait, ends the delays, and returns the last reports.
    pub fn clear(&mut self) -> FaultList {
        let last = self.list();
        self.waiting.retain(|id, _| self.waiting_of_chaos.contains(id));
        self.reports.retain(|id, _| self.waiting_of_chaos.contains(id));
        self.has_stop_of_test = false;
        self.cleared.send_replace(());
        last
    }
}
