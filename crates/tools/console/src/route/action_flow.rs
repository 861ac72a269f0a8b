//! The steps of an action: its form, its preview and its application, by a browser or by the API.

use maud::Html;
use serde::Serialize;
use serde_json::value::RawValue;

use super::action::{ActionRoute, Done, Plan};
use super::outcome::Outcome;
use super::receipt::{self, PREVIEWED, Receipt};
use super::required_permissions;
use crate::ui::{self, ActionForm, Page};
use crate::web::{Call, Command, Fields, Param, ParamKind, Problem, Reply, Url, Values};

/// The parameter that every action has in the API.
pub(super) const PREVIEW: Param =
    Param::new("preview", "Preview", ParamKind::Flag, "Only return the plan, and change nothing.");

#[derive(Serialize)]
struct ActionResponse {
    applied: bool,
    plan: Box<RawValue>,
    command: Command,
    message: Option<String>,
    previewed: Option<String>,
}

/// The content of a form beside its fields.
#[derive(Default)]
struct FormState {
    preview: Option<(Html, Command, Receipt)>,
    problem: Option<Problem>,
}

impl ActionRoute {
    /// Returns the form with the values of the link, and with a preview if no required value is missing.
    pub async fn open_form(&self, call: &Call) -> Result<Outcome, Problem> {
        let mut linked = call.request().query.clone();
        linked.0.retain(|(name, _)| !self.params.iter().any(|param| param.name == name && is_password(param)));
        let mut call = self.with_fields(&call.with_own_client(), &linked)?;
        if call.values().check_kinds(self.params).is_ok() {
            let prefilled = (self.prefill)(&call).await?.into_iter().map(|(name, value)| (name.to_owned(), value));
            call = self.with_fields(&call, &linked.or(&Fields(prefilled.collect())))?;
        }
        let is_complete = self.params.iter().all(|param| call.values().check_presence(param).is_ok());
        let state = if is_complete { self.preview(&call).await } else { FormState::default() };
        Ok(self.form(&call, 200, state))
    }

    /// Responds to a posted form: with a preview, or by applying values whose preview the form has shown.
    pub async fn submit_form(&self, call: &Call) -> Result<Outcome, Problem> {
        let posted = call.form()?;
        let wants_to_apply = posted.first("step") == Some("apply");
        if wants_to_apply && call.is_read_only() {
            return Err(Problem::read_only());
        }
        let call = self.with_fields(&call.with_own_client(), &self.completed(call, &posted))?;
        if !wants_to_apply {
            return Ok(self.form(&call, 200, self.preview(&call).await));
        }
        let applied = async {
            let plan = self.confirmed_plan(&call, Receipt::parse(posted.first(PREVIEWED.name).unwrap_or_default()));
            plan.await?.carry_out(&call).await.map_err(Problem::of_change)
        };
        Ok(match applied.await {
            Ok(Done { message, next }) => Outcome::Notice { message, next },
            Err(outdated) if receipt::is_outdated(&outdated) => {
                let state = self.preview(&call).await;
                self.form(&call, 409, FormState { problem: state.problem.or(Some(outdated)), ..state })
            }
            Err(problem) => self.form(&call, problem.status, FormState { preview: None, problem: Some(problem) }),
        })
    }

    /// Applies the action with the values of a JSON body, or only plans it.
    pub async fn respond_to_api(&self, call: &Call) -> Result<Outcome, Problem> {
        if call.media_type() != "application/json" {
            return Err(Problem::new(415, "The body must have the media type application/json."));
        }
        // Otherwise a request with `?preview=true` would be applied.
        if !call.request().query.0.is_empty() {
            return Err(Problem::new(400, "An action takes its values in the body, not in the query."));
        }
        let values = Values::of_json(&[self.params, &[PREVIEW, PREVIEWED]].concat(), call.body())?;
        let call = call.with_own_client().with_values(values);
        call.values().check_kinds(&[PREVIEW])?;
        let applied = !call.flag(&PREVIEW);
        if applied && call.is_read_only() {
            return Err(Problem::read_only());
        }
        let plan = match call.text(&PREVIEWED).filter(|_| applied) {
            Some(previewed) => self.confirmed_plan(&call, Receipt::parse(previewed)).await?,
            None => self.checked_plan(&call).await?,
        };
        let previewed = (!applied).then(|| Receipt::of(&*plan, &call, self.params).to_string());
        let (json, command) = (RawValue::from_string(plan.json()).expect("a plan is JSON"), plan.same_command(&call));
        let message =
            if applied { Some(plan.carry_out(&call).await.map_err(Problem::of_change)?.message) } else { None };
        Ok(Outcome::Reply(Reply::json(200, &ActionResponse { applied, plan: json, command, message, previewed })))
    }

    /// Returns `call` with the values of `fields`. Refuses a link that lacks a value which no field can give.
    fn with_fields(&self, call: &Call, fields: &Fields) -> Result<Call, Problem> {
        let values = Values::of_form(self.params, fields)?;
        let checked = self.fixed_params().try_for_each(|param| values.check_presence(param));
        checked.map_err(|problem| problem.advice("Open this form from the page of the thing that it changes."))?;
        Ok(call.with_values(values))
    }

    /// Returns the posted fields with the corrections that the habits of browsers need.
    fn completed(&self, call: &Call, posted: &Fields) -> Fields {
        // A browser changes the line breaks in a hidden field, but not those in the address of the form.
        let in_url = |param: &Param| Some((param.name.to_owned(), call.request().query.first(param.name)?.to_owned()));
        let fixed = Fields(self.fixed_params().filter_map(in_url).collect());
        // A browser leaves out a box that isn't checked, also if it is checked by default.
        let flags = self.params.iter().filter(|param| matches!(param.kind, ParamKind::Flag) && param.default.is_some());
        let unchecked = Fields(flags.map(|param| (param.name.to_owned(), "false".to_owned())).collect());
        fixed.or(posted).or(&unchecked)
    }

    fn fixed_params(&self) -> impl Iterator<Item = &'static Param> {
        self.params.iter().filter(|param| is_fixed(param))
    }

    async fn checked_plan(&self, call: &Call) -> Result<Box<dyn Plan>, Problem> {
        call.values().check(self.params)?;
        (self.plan)(call).await
    }

    /// Returns the plan of a confirmation, if it is the one that was `previewed`.
    async fn confirmed_plan(&self, call: &Call, previewed: Receipt) -> Result<Box<dyn Plan>, Problem> {
        previewed.check_values(call, self.params)?;
        let plan = self.checked_plan(&call.with_choices(previewed.choices.clone())).await?;
        previewed.check_plan(&Receipt::of(&*plan, call, self.params)).map(|()| plan)
    }

    async fn preview(&self, call: &Call) -> FormState {
        let values = Fields(call.values().given().map(|(name, value)| (name.to_owned(), value.to_owned())).collect());
        let plan = match required_permissions::missing(call.permissions(), self.name, &values) {
            Some(needed) => Err(Problem::new(403, "You may not do this.").advice(format!("You need {needed}."))),
            None => self.checked_plan(call).await,
        };
        match plan {
            Ok(plan) => {
                let receipt = Receipt::of(&*plan, call, self.params);
                FormState { preview: Some((plan.markup(), plan.same_command(call), receipt)), problem: None }
            }
            Err(problem) => FormState { preview: None, problem: Some(problem) },
        }
    }

    fn form(&self, call: &Call, status: u16, state: FormState) -> Outcome {
        let mut hidden = vec![("token", call.request().visitor.form_token.reveal().to_owned())];
        hidden.extend(state.preview.as_ref().map(|(.., receipt)| (PREVIEWED.name, receipt.to_string())));
        // An empty fixed field is a value, so an absent one has no field.
        let shown = self.params.iter().filter(|param| !is_fixed(param) || call.text(param).is_some());
        let refused = state.problem.as_ref().and_then(|problem| problem.parameter);
        let shown = shown.filter(|param| !param.is_on_demand || call.flag(param) || refused == Some(param.name));
        let with_value = |url: Url, param: &Param| url.with_some(param.name, call.text(param));
        let form = ActionForm {
            title: self.title,
            summary: self.summary,
            url: self.fixed_params().fold(Url::action(self.name), with_value),
            is_destructive: self.is_destructive,
            is_read_only: call.is_read_only(),
            hidden,
            fields: shown.map(|param| (param, call.values().shown(param))).collect(),
            preview: state.preview.map(|(markup, command, _)| (markup, command)),
            problem: state.problem.as_ref(),
        };
        Outcome::Page { status, page: Box::new(Page::new(self.title, ui::action_form(&form))), json: None }
    }
}

fn is_fixed(param: &Param) -> bool {
    matches!(param.kind, ParamKind::Fixed)
}

fn is_password(param: &Param) -> bool {
    matches!(param.kind, ParamKind::Password)
}
