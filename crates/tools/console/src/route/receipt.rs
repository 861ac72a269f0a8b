//! [`Receipt`]: ties a confirmation to its preview, so that an action does exactly what was shown, or nothing.
//!
//! The browser or the program keeps the receipt, so any node can take the confirmation. It needs no signature: who
//! forges one gets only what the same user could have previewed.

use std::fmt;
use std::hash::{DefaultHasher, Hash, Hasher};

use serde_json::Value;

use super::action::Plan;
use crate::web::{Call, Param, ParamKind, Problem};

/// The parameter with the text of a receipt. A form has it as a hidden field.
pub(super) const PREVIEWED: Param = Param::new(
    "previewed",
    "Previewed",
    ParamKind::Multiline,
    "The field `previewed` of a preview. With it, the action does exactly what that has shown, or is refused with 409.",
);

/// The values, the facts and the choices of one preview.
#[derive(Default)]
pub(super) struct Receipt {
    /// The fingerprint of the values.
    values: String,
    /// A hash of the plan's basis and choices.
    plan: String,
    pub choices: Value,
}

impl Receipt {
    /// Returns the receipt for `plan`, which follows from the values that `call` has for `params`.
    pub fn of(plan: &dyn Plan, call: &Call, params: &[Param]) -> Receipt {
        let ([basis, choices], mut hasher) = (plan.basis_and_choices(), DefaultHasher::new());
        [&basis, &choices].map(Value::to_string).hash(&mut hasher);
        Receipt { values: call.values().fingerprint(params), plan: format!("{:016x}", hasher.finish()), choices }
    }

    /// Parses the text of a receipt. A damaged one matches no plan.
    pub fn parse(text: &str) -> Receipt {
        let mut parts = text.splitn(3, ' ').map(str::to_owned);
        let mut parsed =
            || Some(Receipt { values: parts.next()?, plan: parts.next()?, choices: parts.next()?.parse().ok()? });
        parsed().unwrap_or_default()
    }

    /// Fails unless `call` has the values of the preview.
    pub fn check_values(&self, call: &Call, params: &[Param]) -> Result<(), Problem> {
        let message = "The values differ from those of the last preview, so nothing was changed.";
        if self.values == call.values().fingerprint(params) { Ok(()) } else { Err(outdated(message)) }
    }

    /// Fails unless the plan with the receipt `present` is that of the preview.
    pub fn check_plan(&self, present: &Receipt) -> Result<(), Problem> {
        let message = "The cluster is no longer as the preview has found it, so nothing was changed. Somebody else may \
                       have done this already.";
        if self.plan == present.plan { Ok(()) } else { Err(outdated(message)) }
    }
}

impl fmt::Display for Receipt {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} {} {}", self.values, self.plan, self.choices)
    }
}

/// Returns whether `problem` is the refusal of an outdated confirmation.
pub(super) fn is_outdated(problem: &Problem) -> bool {
    problem.parameter == Some(PREVIEWED.name)
}

fn outdated(message: &str) -> Problem {
    Problem { status: 409, ..Problem::invalid(&PREVIEWED, message) }.advice("Check a new preview, and confirm again.")
}
