//! Replaces values in responses and output that two brokers cannot have in common: ids, addresses, times, directories
//! and speeds.

use crate::kafka_4_4::has_new_key;

/// Texts to replace in the responses of one broker because the other cannot have them, such as its address, each with
/// its replacement.
pub struct Replacements(pub Vec<(String, &'static str)>);

impl Replacements {
    /// Returns `text`, a response or output of the broker, with the values replaced that only this broker has.
    pub fn replace(&self, text: &str) -> String {
        self.0.iter().fold(text.to_owned(), |text, (word, stands)| replace_whole(&text, word, stands))
    }
}

/// Replaces `word` in `text` by `stands`, but not within a longer number: a checksum may contain the digits of a port.
fn replace_whole(text: &str, word: &str, stands: &str) -> String {
    let is_digit = |letter: Option<char>| letter.is_some_and(|letter| letter.is_ascii_digit());
    let (mut replaced, mut done) = (String::with_capacity(text.len()), 0);
    for (at, _) in text.match_indices(word) {
        let end = at + word.len();
        let splits_before = is_digit(word.chars().next()) && is_digit(text[..at].chars().next_back());
        let splits_after = is_digit(word.chars().next_back()) && is_digit(text[end..].chars().next());
        replaced.push_str(&text[done..at]);
        replaced.push_str(if splits_before || splits_after { word } else { stands });
        done = end;
    }
    replaced.push_str(&text[done..]);
    replaced
}

/// The names of the number fields in responses that may differ between Kafka and Ottla if they are positive. Zero and
/// negative values are compared.
const NUMBERS: [&str; 10] = [
    "session_id: ",
    "log_append_time_ms: ",
    "producer_id: ",
    "producer_id_start: ",
    "broker_epoch: ",
    "port: ",
    "last_caught_up_timestamp: ",
    "last_fetch_timestamp: ",
    "total_bytes: ",
    "usable_bytes: ",
];

/// Replaces the values in a response that may differ between Kafka and Ottla, such as ids and times. `text` has one
/// field per line.
pub fn response(text: &str) -> String {
    let lines = text.lines().filter(|line| line.trim() != "unknown_tagged_fields: {},");
    lines.map(|line| ids(&bounds(&numbers(line)))).collect::<Vec<_>>().join("\n")
}

/// The fields that the comparison of messages of `wire` leaves out: texts for people, bytes with timestamps, a
/// leader that clients read only after certain errors, and an interval that Kafka fills in from 4.4 on.
const NOT_COMPARED: [&str; 6] = [
    "error_message",
    "acknowledge_error_message",
    "status_detail",
    "records",
    "current_leader",
    "task_offset_interval_ms",
];

/// Returns the text of a message of `wire` without the fields [`NOT_COMPARED`], and with ids and ports replaced. `text`
/// has one field per line, and nested ones are indented.
pub fn wire_response(text: &str) -> String {
    let indent = |line: &str| line.len() - line.trim_start().len();
    let (mut lines, mut kept) = (text.lines(), Vec::new());
    while let Some(line) = lines.next() {
        let (field, value) = line.split_once(": ").unwrap_or_default();
        if NOT_COMPARED.contains(&field.trim_start()) {
            // The value ends with the next line that is indented like its first one.
            if !line.ends_with(',') {
                lines.find(|next| indent(next) == indent(line));
            }
        } else if value.starts_with("Uuid(") && !value.starts_with("Uuid(AAAAAAAAAAAAAAAAAAAAAA)") {
            kept.push(format!("{field}: some id,"));
        } else {
            kept.push(numbers(line));
        }
    }
    kept.join("\n")
}

/// Replaces the two limits for timestamps in an error message by their difference, because they depend on the current
/// time.
fn bounds(line: &str) -> String {
    const BEFORE: &str = "The timestamp should be within [";
    let apart = |bounds: &str| {
        let (min, max) = bounds.split_once(", ")?;
        Some(max.parse::<i128>().ok()? - min.parse::<i128>().ok()?)
    };
    let found = line.find(BEFORE).map(|at| at + BEFORE.len()).and_then(|from| {
        let to = from + line[from..].find(']')?;
        Some(format!("{}{} apart{}", &line[..from], apart(&line[from..to])?, &line[to..]))
    });
    found.unwrap_or_else(|| line.to_owned())
}

fn numbers(line: &str) -> String {
    // The value is a checksum that includes the client's random id. It can be negative.
    if let Some(at) = line.find("subscription_id: ") {
        return format!("{}subscription_id: some,", &line[..at]);
    }
    let found = NUMBERS.iter().find_map(|label| Some((line.find(label)? + label.len(), line)));
    match found {
        Some((at, line)) if line[at..].starts_with(|first: char| ('1'..='9').contains(&first)) => {
            format!("{}some,", &line[..at])
        }
        _ => line.to_owned(),
    }
}

/// Replaces the UUID in a line by the text `some id`, unless it is all zeros.
fn ids(line: &str) -> String {
    const LEN: usize = 36;
    let is_id = |text: &str| {
        text.bytes().enumerate().all(|(at, byte)| match at {
            8 | 13 | 18 | 23 => byte == b'-',
            _ => byte.is_ascii_hexdigit(),
        }) && text.bytes().any(|byte| !matches!(byte, b'0' | b'-'))
    };
    let found = (0..line.len().saturating_sub(LEN - 1)).find(|&at| line.get(at..at + LEN).is_some_and(is_id));
    found.map_or_else(|| line.to_owned(), |at| format!("{}some id{}", &line[..at], &line[at + LEN..]))
}

/// Replaces the values in the output of a command-line tool that may differ between Kafka and Ottla, such as ids and
/// times, and removes stack traces and the configs that are new in Kafka 4.4.
pub fn tool(text: &str) -> String {
    // The stack trace of an exception depends on which of the tool's requests got its response first.
    let lines = text.lines().filter(|line| !line.starts_with("\tat ") && !line.starts_with("\t... "));
    let lines = lines.filter(|line| !has_new_key(line));
    lines.map(|line| figures(&duration(&times(&tool_id(line.trim_end()))))).collect::<Vec<_>>().join("\n")
}

/// Replaces each word of a tool's output by `#` that is a number or an id, and the blanks between two words by one
/// space.
pub fn shape(text: &str) -> String {
    let is_value =
        |word: &str| word.len() == 22 || word.contains(|letter: char| letter.is_ascii_digit() || letter == '#');
    let line = |line: &str| {
        let line = line.replace("some id", "#");
        let words = line.split(|letter: char| letter.is_whitespace() || "\",".contains(letter));
        let words = words.filter(|word| !word.is_empty()).map(|word| if is_value(word) { "#" } else { word });
        words.collect::<Vec<_>>().join(" ")
    };
    text.lines().map(line).collect::<Vec<_>>().join("\n")
}

/// Replaces the id of a topic or a directory in a tool's output by the text `some id`. The id follows one of the
/// labels.
fn tool_id(line: &str) -> String {
    const LEN: usize = 22;
    const LABELS: [&str; 3] = ["TopicId: ", "\"directoryId\": \"", "1     \t"];
    let is_id = |text: &str| text.bytes().all(|byte| byte.is_ascii_alphanumeric() || matches!(byte, b'-' | b'_'));
    let after = |label: &&str| Some(line.find(label)? + label.len());
    let found = LABELS.iter().filter_map(after).find(|&at| line.get(at..at + LEN).is_some_and(is_id));
    found.map_or_else(|| line.to_owned(), |at| format!("{}some id{}", &line[..at], &line[at + LEN..]))
}

/// Replaces each current timestamp in a line by `#`: a number of 13 digits that begins with 1, in milliseconds
/// since 1970.
fn times(line: &str) -> String {
    const LEN: usize = 13;
    let is_digit = |byte: Option<&u8>| byte.is_some_and(u8::is_ascii_digit);
    let bytes = line.as_bytes();
    let ends = |at: usize| !is_digit(bytes.get(at));
    let is_time = |&at: &usize| {
        bytes[at] == b'1'
            && (at == 0 || ends(at - 1))
            && (at..at + LEN).all(|at| is_digit(bytes.get(at)))
            && ends(at + LEN)
    };
    let found = (0..bytes.len()).find(is_time);
    found.map_or_else(|| line.to_owned(), |at| format!("{}#{}", &line[..at], times(&line[at + LEN..])))
}

/// Replaces the number in the column behind a time by `#`: the milliseconds since then. The time's column is wider than
/// the time, because its headline is.
fn duration(line: &str) -> String {
    let columns = line.split_once("\t#  ").and_then(|(before, rest)| Some((before, rest.split_once('\t')?.1)));
    let Some((before, rest)) = columns else { return line.to_owned() };
    format!("{before}\t#  \t#{}", rest.trim_start_matches(|letter: char| letter.is_ascii_digit() || letter == ' '))
}

/// Replaces each number by `#`, and repeated spaces by one, if the line of a tool's output contains speeds or times.
fn figures(line: &str) -> String {
    const OF_TIME: [&str; 15] = [
        "records/sec",
        "MB.sec",
        "\"timestamp\"",
        "CreateTime:",
        "CreateTime: ",
        "avg latency",
        "LastTimestamp",
        "\"avg_throughput\"",
        "HighWatermark:",
        "timed out",
        "Epoch: ",
        "MaxFollowerLag",
        "\t0  \t",
        " ms ago",
        // A row with a time in a column describes a producer. Its id depends on how many ids were requested before.
        "\t#\t",
    ];
    if !OF_TIME.iter().any(|word| line.contains(word)) {
        return line.to_owned();
    }
    let mut text = String::new();
    for letter in line.chars() {
        match letter {
            '0'..='9' | '.' if text.ends_with('#') => {}
            '0'..='9' => text.push('#'),
            // A column has a fixed width, so a shorter number has more spaces behind it.
            ' ' if text.ends_with(' ') => {}
            _ => text.push(letter),
        }
    }
    text
}

#[test]
fn a_port_is_replaced_but_not_its_digits_in_a_checksum() {
    let words = Replacements(vec![("34627".to_owned(), "PORT")]);
    assert_eq!(
        words.replace("localhost:34627 (34627) crc: 3462712345 134627"),
        "localhost:PORT (PORT) crc: 3462712345 134627"
    );
}
