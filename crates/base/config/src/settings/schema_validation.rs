//! The settings of a topic whose leader checks the schema ids in its records.

/// The values of the configs `confluent.*.subject.name.strategy`, in the order of [`SubjectStrategy`].
pub const STRATEGIES: [&str; 3] = [
    config_types::keys::DEFAULT_SUBJECT_STRATEGY,
    "io.confluent.kafka.serializers.subject.TopicRecordNameStrategy",
    "io.confluent.kafka.serializers.subject.RecordNameStrategy",
];

/// The validation of the keys or of the values of a topic.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct SchemaValidation {
    /// `true` if each one that isn't null needs the id of a registered schema.
    pub is_on: bool,
    /// The subjects under which the schema must be registered.
    pub strategy: SubjectStrategy,
}

/// The way in which serializers name the subject of a schema.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum SubjectStrategy {
    /// The topic's name, followed by `-key` or `-value`.
    #[default]
    Topic,
    /// The topic's name, a hyphen, and the name of the record's type.
    TopicAndRecord,
    /// The name of the record's type.
    Record,
}

impl SubjectStrategy {
    /// Returns the strategy that one of [`STRATEGIES`] names.
    pub(crate) fn of(class: &str) -> SubjectStrategy {
        match STRATEGIES.iter().position(|known| known.eq_ignore_ascii_case(class.trim())) {
            Some(1) => SubjectStrategy::TopicAndRecord,
            Some(2) => SubjectStrategy::Record,
            _ => SubjectStrategy::Topic,
        }
    }
}
