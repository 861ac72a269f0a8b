//! [`FaultRoute`]: the HTTP route by which tests ask for faults.

use std::io;
use std::rc::Rc;
use std::sync::Arc;
use std::time::Duration;

use http::header::CONTENT_TYPE;
use http::{HeaderValue, Method, Response, StatusCode};
use net::http::{HttpLimits, HttpListener, HttpOptions, HttpRequest, HttpServer, Responder, ResponseBody};
use serde_json::{Value, json};

use crate::error::FaultError;
use crate::injector::FaultInjector;
use crate::ledger::Origin;
use crate::order::FaultOrder;

const PATH: &str = "/faults";
const JSON: &str = "application/json";
/// The size of the largest order. The names in it have at most 32,767 bytes.
const ORDER_BYTES_MAX: usize = 256 << 10;
const LIMITS: HttpLimits = HttpLimits {
    keep_alive: false,
    connections_max: 256,
    connections_per_address_max: usize::MAX,
    head_bytes_max: 8 << 10,
    head_deadline: Duration::from_secs(30),
    body_deadline: Duration::from_secs(30),
    write_deadline: Duration::from_secs(30),
    bodies_bytes_max: 16 * ORDER_BYTES_MAX,
};

/// A server on a free port of 127.0.0.1 that takes orders for faults, until it is dropped.
pub struct FaultRoute(HttpServer);

/// A refused request: its status, and the reason.
type Failure = (StatusCode, String);

impl FaultRoute {
    /// Starts the server for the cluster of `injector`.
    ///
    /// # Errors
    /// The system refuses a port or a thread.
    pub fn start(injector: Arc<FaultInjector>) -> io::Result<FaultRoute> {
        let responder = move || -> Responder {
            Rc::new(move |request| {
                let injector = Arc::clone(&injector);
                Box::pin(async move { response(carry_out(request, &injector).await) })
            })
        };
        let options = HttpOptions { thread_name: "faults", limits: LIMITS, tls: None };
        HttpServer::serve(HttpListener::bind("127.0.0.1:0")?, options, Box::new(responder)).map(FaultRoute)
    }

    /// Returns the URL of the route.
    pub fn url(&self) -> String {
        format!("http://{}{PATH}", self.0.local_addr())
    }
}

async fn carry_out(request: HttpRequest, injector: &FaultInjector) -> Result<Value, Failure> {
    let not_found = |what: &str| (StatusCode::NOT_FOUND, format!("there is no {what}"));
    let rest = request.head.uri.path().strip_prefix(PATH).ok_or_else(|| not_found("such route"))?;
    match (&request.head.method, rest.trim_start_matches('/')) {
        (&Method::POST, "") => {
            let fault = read_order(request).await?.checked().map_err(failure)?;
            Ok(json!(injector.inject(fault, Origin::Test).await.map_err(failure)?))
        }
        (&Method::DELETE, "") => Ok(json!(injector.clear().await.map_err(failure)?)),
        (&Method::GET, "") => Ok(json!(injector.ledger.lock().list())),
        (&Method::GET, id) => {
            let report = id.parse().ok().and_then(|id| injector.ledger.lock().report(id));
            Ok(json!(report.ok_or_else(|| not_found(&format!("fault {id}")))?))
        }
        _ => {
            Err((StatusCode::METHOD_NOT_ALLOWED, format!("{PATH} takes GET, POST and DELETE, and {PATH}/ID takes GET")))
        }
    }
}

async fn read_order(request: HttpRequest) -> Result<FaultOrder, Failure> {
    // A page in a browser can send other types to any address.
    if !request.head.headers.get(CONTENT_TYPE).is_some_and(|kind| kind.as_bytes().starts_with(JSON.as_bytes())) {
        return Err((StatusCode::UNSUPPORTED_MEDIA_TYPE, format!("the header Content-Type must be {JSON}")));
    }
    let invalid = |reason: String| failure(FaultError::Invalid(reason));
    let body = request.body.read(ORDER_BYTES_MAX).await.map_err(|error| invalid(error.to_string()))?;
    serde_json::from_slice(&body).map_err(|error| invalid(error.to_string()))
}

fn failure(error: FaultError) -> Failure {
    match error {
        FaultError::Invalid(reason) => (StatusCode::BAD_REQUEST, reason),
        FaultError::Impossible(reason) => (StatusCode::CONFLICT, reason),
    }
}

fn response(outcome: Result<Value, Failure>) -> Response<ResponseBody> {
    let (status, body) =
        outcome.map_or_else(|(status, reason)| (status, json!({ "error": reason })), |body| (StatusCode::OK, body));
    let mut response = Response::new(ResponseBody::whole(format!("{body}\n").into()));
    *response.status_mut() = status;
    response.headers_mut().insert(CONTENT_TYPE, HeaderValue::from_static(JSON));
    response
}
