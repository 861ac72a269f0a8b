//! Two teams and an operator share three nodes with logins. The shop has Java's clients, and billing has librdkafka.

use std::process::Command;

use harness::repository_path;
use harness::tools::{kafka_tool, python};

use super::Workplace;

#[test(slow, needs_tools)]
fn two_teams_and_an_operator_share_a_cluster() {
    let shell_words = |command: &Command| {
        let words = [command.get_program()].into_iter().chain(command.get_args());
        words.map(|word| format!("'{}' ", word.display())).collect::<String>()
    };
    let script = format!(
        "topics() {{ {} \"$@\"; }}\nproducer() {{ {} \"$@\"; }}\nPYTHON='{}'\n. '{}'",
        shell_words(&kafka_tool("org.apache.kafka.tools.TopicCommand")),
        shell_words(&kafka_tool("org.apache.kafka.tools.ConsoleProducer")),
        python().display(),
        repository_path("tests/e2e/operations/temporary/teams.sh").display(),
    );
    assert_eq!(Workplace::with_seed("").script("--login --nodes 3 --console 0", &script), "all is as promised\n");
}
