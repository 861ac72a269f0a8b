//! [`View`]: a page that only reads, and the same as JSON.

use futures_util::future::LocalBoxFuture;
use schemars::{JsonSchema, Schema, SchemaGenerator};
use serde::Serialize;

use super::outcome::Outcome;
use crate::ui::{self, LIMIT, PAGE, Page, Section};
use crate::web::{Call, Param, ParamKind, Problem, Reply};

/// A page that only reads. The struct is the page's JSON, and its doc comments are the OpenAPI text.
pub trait View: Serialize + JsonSchema + Sized + 'static {
    /// The path below `/ui` and `/api/v1`, such as `/topics/{topic}`. Each `{name}` is one of [`View::PARAMS`].
    const PATH: &'static str;
    /// A sentence for the OpenAPI description.
    const SUMMARY: &'static str;
    /// The entry of the navigation to which the page belongs.
    const SECTION: Section;
    /// The parameters in the path and the query.
    const PARAMS: &'static [Param] = &[];

    /// Asks the cluster for all that the page shows.
    async fn load(call: &Call) -> Result<Self, Problem>;

    /// Renders the page.
    fn page(&self, call: &Call) -> Page;

    /// Renders the page for [`Call::mistake`], unless a form with the parameters of the query will do.
    fn page_of_mistake(_call: &Call) -> Option<Page> {
        None
    }
}

/// A view without its type.
#[derive(Clone, Copy)]
pub struct ViewRoute {
    /// The value of [`View::PATH`].
    pub path: &'static str,
    /// The value of [`View::SECTION`].
    pub section: Section,
    pub(super) summary: &'static str,
    pub(super) params: &'static [Param],
    pub(super) schema: fn(&mut SchemaGenerator) -> Schema,
    show: for<'a> fn(&'a Call) -> LocalBoxFuture<'a, Result<Outcome, Problem>>,
    page_of_mistake: fn(&Call) -> Option<Page>,
}

impl ViewRoute {
    pub(super) fn of<V: View>() -> ViewRoute {
        ViewRoute {
            path: V::PATH,
            section: V::SECTION,
            summary: V::SUMMARY,
            params: V::PARAMS,
            schema: SchemaGenerator::subschema_for::<V>,
            show: show::<V>,
            page_of_mistake: V::page_of_mistake,
        }
    }

    /// Checks the parameters of `call`, and returns the page or its JSON.
    pub async fn respond(&self, call: &Call) -> Result<Outcome, Problem> {
        let shown = async { (self.show)(&call.with_url_values(self.params)?).await };
        shown.await.or_else(|problem| self.form_again(call, problem))
    }

    /// Returns the form as it was typed if `problem` is about one of its fields, and otherwise fails with `problem`.
    fn form_again(&self, call: &Call, problem: Problem) -> Result<Outcome, Problem> {
        let is_in_query = |param: &&Param| call.request().path_fields.first(param.name).is_none();
        let fields = Vec::from_iter(self.params.iter().filter(is_in_query).copied());
        let is_wrong = |param: &Param| problem.parameter == Some(param.name);
        if !call.is_page() || !fields.iter().any(|param| is_wrong(param) && !matches!(param.kind, ParamKind::Fixed)) {
            return Err(problem);
        }
        let is_shown = |param: &Param| is_wrong(param) || ![PAGE.name, LIMIT.name].contains(&param.name);
        let (fields, status) = (Vec::from_iter(fields.into_iter().filter(is_shown)), problem.status);
        let call = call.with_mistake(self.params, problem)?;
        let plain = || Page::new(self.section.label(), ui::filters(&call, &fields, "Filter"));
        Ok(Outcome::Page { status, page: Box::new((self.page_of_mistake)(&call).unwrap_or_else(plain)), json: None })
    }
}

fn show<V: View>(call: &Call) -> LocalBoxFuture<'_, Result<Outcome, Problem>> {
    Box::pin(async move {
        let view = V::load(call).await?;
        Ok(if call.is_page() { as_page(view.page(call), call) } else { Outcome::Reply(Reply::json(200, &view)) })
    })
}

fn as_page(page: Page, call: &Call) -> Outcome {
    Outcome::Page { status: 200, page: Box::new(page), json: Some(call.url().api()) }
}
