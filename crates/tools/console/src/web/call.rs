//! [`Call`]: one request of a user who is let in.

use std::cell::Cell;
use std::rc::Rc;
use std::str::FromStr;

use admin::access::acls::CLUSTER_NAME;
use admin::schemas::{Registry, Remote};
use bytes::Bytes;
use client::{Admin, Client, ErrorCode, Operation, Producer, ResourceType, Timestamp};
use host::Clock;
use http::HeaderMap;
use serde::de::DeserializeOwned;
use tokio::sync::watch;

use super::command::Command;
use super::gate::Connector;
use super::param::Param;
use super::permissions::Permissions;
use super::permits::{Permit, Permits};
use super::problem::Problem;
use super::public_address::base_url;
use super::reader_thread::ReaderThread;
use super::url::Url;
use super::values::{Fields, Values};
use super::visitor::Visitor;

/// One request of a user who is let in, with the values of its parameters. Clones are cheap.
#[derive(Clone)]
pub struct Call {
    request: Rc<CallRequest>,
    values: Rc<Values>,
    /// The client of this call alone; `None` for the one that the user's requests share.
    own_client: Option<Client>,
    /// The choices of the preview that the request confirms; null for other requests.
    choices: Rc<serde_json::Value>,
    /// The problem of a wrong value, for a page that shows its form again.
    mistake: Option<Rc<Problem>>,
}

/// The parts of a request that don't depend on the parameters of its route.
pub struct CallRequest {
    /// The state that all calls share.
    pub context: Rc<CallContext>,
    /// The user who has sent the request.
    pub visitor: Rc<Visitor>,
    pub version: http::Version,
    /// The encoded path.
    pub path: String,
    /// The values in the path, under the names that the route gives them.
    pub path_fields: Fields,
    pub query: Fields,
    pub headers: HeaderMap,
    pub body: Bytes,
    /// A channel whose sender is dropped when the login ends.
    pub login: watch::Receiver<()>,
}

/// The settings and limits that all calls of a console share.
pub struct CallContext {
    is_read_only: bool,
    command_options: Vec<String>,
    schema_registry: Option<Remote>,
    /// `false` for a console that one person runs.
    serves_applications: bool,
    searches: Permits,
    streams: Permits,
}

impl CallContext {
    /// Creates the context of a console. `command_options` are the options by which a command reaches the cluster.
    /// Schemas come from `schema_registry`, or else from the cluster.
    pub fn new(is_read_only: bool, command_options: Vec<String>, schema_registry: Option<Remote>) -> CallContext {
        let (searches, streams) = (Permits::new(4, 2), Permits::new(32, 8));
        CallContext { is_read_only, command_options, schema_registry, serves_applications: false, searches, streams }
    }

    /// Sets whether applications reach the registry at the console's port.
    pub fn serving_applications(self, serves_applications: bool) -> CallContext {
        CallContext { serves_applications, ..self }
    }
}

/// A kind of work that may outlast its request.
#[derive(Clone, Copy)]
pub enum LongWork {
    /// Work that keeps a core busy, such as searching records or comparing schemas: 4 at a time, 2 for each user.
    Search,
    /// Work that mostly waits, such as following or exporting a topic: 32 at a time, 8 for each user.
    Stream,
}

impl Call {
    /// Creates a call that has no values yet.
    pub fn new(request: CallRequest) -> Call {
        Call {
            request: Rc::new(request),
            values: Rc::default(),
            own_client: None,
            choices: Rc::default(),
            mistake: None,
        }
    }

    /// Returns the same request with `values` for its parameters.
    pub fn with_values(&self, values: Values) -> Call {
        Call { values: Rc::new(values), ..self.clone() }
    }

    /// Returns the same request with a client that has its own connections. A node responds in order, so a change that
    /// waits for a quorum would otherwise hold all pages of its user.
    pub fn with_own_client(&self) -> Call {
        Call { own_client: Some(self.connector().client()), ..self.clone() }
    }

    /// Returns the same request as the confirmation of a preview with `choices`.
    pub fn with_choices(&self, choices: serde_json::Value) -> Call {
        Call { choices: Rc::new(choices), ..self.clone() }
    }

    /// Returns the same request with the values of its address as they were typed, of which one has the `mistake`.
    pub fn with_mistake(&self, params: &[Param], mistake: Problem) -> Result<Call, Problem> {
        let values = Values::of_form(params, &self.request.path_fields.or(&self.request.query))?;
        Ok(Call { mistake: Some(Rc::new(mistake)), ..self.with_values(values) })
    }

    /// Returns the same request with the checked values that its path and its query give for `params`.
    pub fn with_url_values(&self, params: &[Param]) -> Result<Call, Problem> {
        let fields = self.request.path_fields.or(&self.request.query);
        let values = if self.is_page() { Values::of_form(params, &fields) } else { Values::of_query(params, &fields) }?;
        values.check(params)?;
        Ok(self.with_values(values))
    }

    /// Returns the parts of the request that don't depend on the parameters of its route.
    pub fn request(&self) -> &CallRequest {
        &self.request
    }

    /// Returns the values of all parameters.
    pub fn values(&self) -> &Values {
        &self.values
    }

    /// Returns the choices of the preview that the request confirms; `None` if it confirms none.
    pub fn previewed_choices<T: DeserializeOwned>(&self) -> Option<T> {
        T::deserialize(&*self.choices).ok()
    }

    /// Returns the problem of a wrong value, if the page is to show only its form.
    pub fn mistake(&self) -> Option<&Problem> {
        self.mistake.as_deref()
    }

    /// Returns a client that acts as the user, from the browser's address.
    pub fn client(&self) -> &Client {
        self.own_client.as_ref().unwrap_or_else(|| self.request.visitor.clients.client())
    }

    /// Returns a client for administration that acts as the user.
    pub fn admin(&self) -> Admin {
        self.client().admin()
    }

    /// Returns the schema registry. That of the cluster shows only what the user may see.
    pub fn registry(&self) -> Registry {
        Registry::of(self.client(), self.remote_registry())
    }

    /// Returns the registry that the console uses instead of the cluster's.
    pub fn remote_registry(&self) -> Option<&Remote> {
        self.request.context.schema_registry.as_ref()
    }

    /// Returns the URL at which applications reach the registry; `None` if the console doesn't know it.
    pub fn registry_url(&self) -> Option<String> {
        let own = || self.request.context.serves_applications.then(|| base_url(&self.request.headers));
        self.registry().url().map(str::to_owned).or_else(own)
    }

    /// Returns a producer that acts as the user. Requests share it, so a caller must not close it, and calls
    /// [`Producer::end_batches`] after its records.
    pub fn producer(&self) -> &Producer {
        self.request.visitor.clients.producer()
    }

    /// Returns the place of the thread that waits for the user's next read.
    pub fn idle_reader(&self) -> &Cell<Option<ReaderThread>> {
        &self.request.visitor.clients.idle_reader
    }

    /// Returns a source of clients with their own connections, for another thread or for reads that wait.
    pub fn connector(&self) -> Connector {
        self.request.visitor.connector.clone()
    }

    /// Returns the name of the user; `None` for an anonymous one.
    pub fn user(&self) -> Option<&str> {
        self.request.visitor.user.as_deref()
    }

    /// Returns what the user may do.
    pub fn permissions(&self) -> &Permissions {
        &self.request.visitor.permissions
    }

    /// Fails like a broker if the user lacks a permission. A page checks that before a request for one of its parts,
    /// because the broker would list and audit the denial, although the user has only opened a page.
    pub fn check_allowed(&self, operation: Operation, kind: ResourceType, name: &str) -> Result<(), Problem> {
        let (code, resource) = match kind {
            _ if self.permissions().allow(operation, kind, Some(name)) => return Ok(()),
            ResourceType::Topic => (ErrorCode::TOPIC_AUTHORIZATION_FAILED, "the topic"),
            ResourceType::Group => (ErrorCode::GROUP_AUTHORIZATION_FAILED, "the group"),
            _ => (ErrorCode::CLUSTER_AUTHORIZATION_FAILED, "the cluster"),
        };
        let message = format!("This part needs the permission {operation:?} on {resource}.");
        Err(Problem { code: Some(code.name().to_owned()), ..Problem::new(403, message) })
    }

    /// Fails like [`Call::check_allowed`] if the user may not describe the cluster.
    pub fn check_sees_cluster(&self) -> Result<(), Problem> {
        self.check_allowed(Operation::Describe, ResourceType::Cluster, CLUSTER_NAME)
    }

    /// Returns whether the console refuses all changes.
    pub fn is_read_only(&self) -> bool {
        self.request.context.is_read_only
    }

    /// Returns whether the request is for a page, and not for the API.
    pub fn is_page(&self) -> bool {
        self.request.path.starts_with("/ui/")
    }

    /// Returns the present time.
    pub fn now(&self) -> Timestamp {
        Timestamp(Clock::real().now_ms())
    }

    /// Returns the value of `param`, or else its default.
    pub fn text(&self, param: &Param) -> Option<&str> {
        self.values.text(param)
    }

    /// Returns the value of a parameter that is required or has a default.
    pub fn required(&self, param: &Param) -> &str {
        self.text(param).unwrap_or_default()
    }

    /// Returns the items of a list.
    pub fn lines(&self, param: &Param) -> Vec<&str> {
        self.values.lines(param)
    }

    /// Returns whether a flag is set.
    pub fn flag(&self, param: &Param) -> bool {
        self.values.flag(param)
    }

    /// Returns the value of `param` as a number. Refuses a value that doesn't fit into `T`.
    pub fn number<T: FromStr>(&self, param: &Param) -> Result<Option<T>, Problem> {
        self.text(param).map(|text| text.parse().map_err(|_| no_number(param, text))).transpose()
    }

    /// Returns the address of the request, with the values that it gives for the parameters of its route.
    pub fn url(&self) -> Url {
        let in_query = self.values.given().filter(|(name, _)| self.request.path_fields.first(name).is_none());
        Url::new(&self.request.path, in_query.map(|(name, value)| (name.to_owned(), value.to_owned())).collect())
    }

    /// Returns the value of a header; `None` if it is missing or not ASCII.
    pub fn header(&self, name: &str) -> Option<&str> {
        self.request.headers.get(name)?.to_str().ok()
    }

    /// Returns the media type of the body in lower case, without parameters such as `charset`.
    pub fn media_type(&self) -> String {
        let content_type = self.header("content-type").unwrap_or_default();
        content_type.split(';').next().unwrap_or_default().trim().to_ascii_lowercase()
    }

    /// Returns the body of the request.
    pub fn body(&self) -> &Bytes {
        &self.request.body
    }

    /// Returns the fields of a posted form. Refuses a form without the user's token in its field `token`.
    pub fn form(&self) -> Result<Fields, Problem> {
        let fields = Fields::parse(self.body())?;
        let (visitor, token) = (&self.request.visitor, fields.first("token").unwrap_or_default());
        // Without a session each node has its own token. The guards have checked the origin, if the browser names it.
        let may_be_of_other_node =
            !visitor.has_session && self.header("origin").is_some() && token.len() == visitor.form_token.reveal().len();
        match may_be_of_other_node || visitor.form_token.matches(token) {
            true => Ok(fields),
            false => Err(Problem::new(403, "The form is from an earlier login or start, so nothing was changed.")
                .advice("Go back, load the page again, and repeat the step.")),
        }
    }

    /// Returns the command `ottla WORDS...`, with the options by which it reaches this cluster as the user.
    pub fn command(&self, words: &[&str]) -> Command {
        let CallRequest { context, visitor, .. } = &*self.request;
        Command::new(words, &[context.command_options.as_slice(), visitor.login_options.as_slice()].concat())
    }

    /// Returns a command like [`Call::command`] that also reaches the console's registry.
    pub fn schema_command(&self, words: &[&str]) -> Command {
        self.command(words).connecting_with("--schema-registry", self.registry().url())
    }

    /// Takes a place for long work. Refuses with 429 if the user, or all users together, have too much of it.
    pub fn begin(&self, work: LongWork) -> Result<Permit, Problem> {
        let (permits, what) = match work {
            LongWork::Search => (&self.request.context.searches, "reads of records and checks of schemas"),
            LongWork::Stream => (&self.request.context.streams, "streams and exports"),
        };
        permits.try_take(&self.request.visitor.holder()).ok_or_else(|| {
            Problem::new(429, format!("Too many {what} are running.")).advice("Stop one, or try again in a moment.")
        })
    }

    /// Returns a future that is ready when the login has ended or the console stops. Streams must end then.
    pub fn ended(&self) -> impl Future<Output = ()> + Send + use<> {
        let mut login = self.request.login.clone();
        async move { while login.changed().await.is_ok() {} }
    }
}

fn no_number(param: &Param, text: &str) -> Problem {
    let fault = if text.parse::<i128>().is_ok() { "is out of range" } else { "must be a whole number" };
    Problem::invalid(param, format!("{} {fault}.", param.label))
}
