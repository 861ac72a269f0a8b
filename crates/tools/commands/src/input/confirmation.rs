//! Questions to the user before a command deletes data.

use std::io::{self, BufRead, IsTerminal, Write};

use crate::command_error::CommandError;

/// Asks the user `question`, and fails with the message `otherwise` unless the answer is yes. With `--yes`, or if stdin
/// isn't a terminal, returns `Ok` without a question.
pub fn confirm(yes: bool, question: &str, otherwise: &str) -> Result<(), CommandError> {
    if yes || !io::stdin().is_terminal() {
        return Ok(());
    }
    let mut stderr = io::stderr();
    write!(stderr, "{question} [y/N] ")?;
    stderr.flush()?;
    let mut answer = String::new();
    io::stdin().lock().read_line(&mut answer)?;
    match answer.trim() {
        "y" | "Y" | "yes" => Ok(()),
        _ => Err(CommandError::failed(otherwise)),
    }
}

/// Asks like [`confirm`], before a step that can't be undone and that no script should take by accident. If stdin isn't
/// a terminal, fails without `--yes`.
pub fn confirm_explicitly(yes: bool, question: &str, otherwise: &str) -> Result<(), CommandError> {
    if !yes && !io::stdin().is_terminal() {
        let error =
            CommandError::failed(format!("{otherwise}, because there is no terminal to ask for a confirmation"));
        return Err(error.with_hint(Some("--yes confirms it")));
    }
    confirm(yes, question, otherwise)
}
