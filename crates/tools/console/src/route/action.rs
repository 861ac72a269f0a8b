//! [`Action`]: a change that is planned and shown before it is applied.

use futures_util::future::LocalBoxFuture;
use maud::Html;
use schemars::{JsonSchema, Schema, SchemaGenerator};
use serde::Serialize;

use crate::ui::Section;
use crate::web::{Call, Command, Param, Problem, Url};

/// A change of the cluster. The struct is the plan: what would happen. Its JSON and its command have no password.
pub trait Action: Serialize + JsonSchema + Sized + 'static {
    /// The last segment of the action's paths, such as `create-topic`.
    const NAME: &'static str;
    /// The heading of the form and the label of its button, such as "Create topic".
    const TITLE: &'static str;
    /// A sentence for the form and for the OpenAPI description.
    const SUMMARY: &'static str;
    /// The entry of the navigation to which the form belongs.
    const SECTION: Section;
    /// The fields of the form and of the JSON body. The names `token`, `step`, `previewed` and `preview` are taken.
    const PARAMS: &'static [Param];
    /// `true` if the action removes something, so that its button warns.
    const IS_DESTRUCTIVE: bool = false;

    /// Returns values with which the form opens, unless its link gives others. Required values may still be absent.
    async fn prefill(_call: &Call) -> Result<Vec<(&'static str, String)>, Problem> {
        Ok(Vec::new())
    }

    /// Finds out what would happen, and changes nothing.
    async fn plan(call: &Call) -> Result<Self, Problem>;

    /// Returns the facts on which the plan relies. A confirmation is refused unless they are those of its preview. An
    /// action overrides this only to leave out figures that change under traffic and don't decide what it does.
    fn basis(&self) -> serde_json::Value {
        serde_json::to_value(self).expect("all keys of maps are text")
    }

    /// Returns the choices of the plan that would come out differently later, such as the end of a partition. The plan
    /// of a confirmation takes them from [`Call::previewed_choices`].
    fn choices(&self) -> serde_json::Value {
        serde_json::Value::Null
    }

    /// Returns the command that does the same.
    fn command(&self, call: &Call) -> Command;

    /// Renders the plan.
    fn preview(&self) -> Html;

    /// Makes the change. The future runs to its end, also if the browser leaves.
    async fn apply(self, call: &Call) -> Result<Done, Problem>;
}

/// The result of an action that was applied.
pub struct Done {
    /// A sentence for the user, such as "Created topic orders."
    pub message: String,
    /// The page that the browser shows next.
    pub next: Url,
}

type Pending<'a, T> = LocalBoxFuture<'a, Result<T, Problem>>;
type Prefilled = Vec<(&'static str, String)>;

/// An action without its type.
#[derive(Clone, Copy)]
pub struct ActionRoute {
    /// The value of [`Action::NAME`].
    pub name: &'static str,
    /// The value of [`Action::SECTION`].
    pub section: Section,
    pub(super) title: &'static str,
    pub(super) summary: &'static str,
    pub(super) params: &'static [Param],
    pub(super) is_destructive: bool,
    pub(super) schema: fn(&mut SchemaGenerator) -> Schema,
    pub(super) prefill: for<'a> fn(&'a Call) -> Pending<'a, Prefilled>,
    pub(super) plan: for<'a> fn(&'a Call) -> Pending<'a, Box<dyn Plan>>,
}

impl ActionRoute {
    pub(super) fn of<A: Action>() -> ActionRoute {
        ActionRoute {
            name: A::NAME,
            section: A::SECTION,
            title: A::TITLE,
            summary: A::SUMMARY,
            params: A::PARAMS,
            is_destructive: A::IS_DESTRUCTIVE,
            schema: SchemaGenerator::subschema_for::<A>,
            prefill: prefill::<A>,
            plan: plan::<A>,
        }
    }
}

fn prefill<A: Action>(call: &Call) -> Pending<'_, Prefilled> {
    Box::pin(A::prefill(call))
}

fn plan<A: Action>(call: &Call) -> Pending<'_, Box<dyn Plan>> {
    Box::pin(async move { Ok(Box::new(A::plan(call).await?) as Box<dyn Plan>) })
}

/// The plan of an action without its type.
pub(super) trait Plan {
    /// Returns the plan as JSON.
    fn json(&self) -> String;
    /// Returns the results of [`Action::basis`] and [`Action::choices`].
    fn basis_and_choices(&self) -> [serde_json::Value; 2];
    /// Returns the result of [`Action::command`].
    fn same_command(&self, call: &Call) -> Command;
    /// Returns the result of [`Action::preview`].
    fn markup(&self) -> Html;
    /// Calls [`Action::apply`].
    fn carry_out(self: Box<Self>, call: &Call) -> Pending<'_, Done>;
}

impl<A: Action> Plan for A {
    fn json(&self) -> String {
        serde_json::to_string(self).expect("all keys of maps are text")
    }

    fn basis_and_choices(&self) -> [serde_json::Value; 2] {
        [self.basis(), self.choices()]
    }

    fn same_command(&self, call: &Call) -> Command {
        self.command(call)
    }

    fn markup(&self) -> Html {
        self.preview()
    }

    fn carry_out(self: Box<Self>, call: &Call) -> Pending<'_, Done> {
        Box::pin((*self).apply(call))
    }
}
