//! The OpenAPI 3.1 description of the routes.

use schemars::SchemaGenerator;
use schemars::generate::SchemaSettings;
use serde_json::{Map, Value, json};

use super::action::ActionRoute;
use super::action_flow::PREVIEW;
use super::endpoint::Endpoint;
use super::receipt::PREVIEWED;
use super::view::ViewRoute;
use crate::web::{Param, ParamKind, Problem};

/// The collected operations of the API, and the schemas to which they refer.
pub struct OpenApi {
    paths: Map<String, Value>,
    schemas: SchemaGenerator,
}

impl OpenApi {
    /// Creates a description without operations.
    pub fn new() -> OpenApi {
        let mut settings = SchemaSettings::draft2020_12().for_serialize();
        settings.definitions_path = "/components/schemas".into();
        OpenApi { paths: Map::new(), schemas: settings.into_generator() }
    }

    /// Adds the JSON of a view.
    pub fn add_view(&mut self, view: &ViewRoute) {
        let content = json_content((view.schema)(&mut self.schemas).to_value());
        self.add_get(&format!("/api/v1{}", view.path), view.summary, view.params, content);
    }

    /// Adds an endpoint if it lies below `/api`.
    pub fn add_endpoint(&mut self, endpoint: &Endpoint) {
        if endpoint.path.starts_with("/api/") {
            self.add_get(endpoint.path, endpoint.summary, endpoint.params, json!({ endpoint.media_type: {} }));
        }
    }

    fn add_get(&mut self, path: &str, summary: &str, params: &[Param], content: Value) {
        let parameters: Vec<Value> = params.iter().map(|param| parameter(path, param)).collect();
        let operation = json!({
            "operationId": operation_id(path),
            "summary": summary,
            "tags": ["Views"],
            "parameters": parameters,
            "responses": responses(content),
        });
        self.paths.insert(path.to_owned(), json!({ "get": operation }));
    }

    /// Adds an action.
    pub fn add_action(&mut self, action: &ActionRoute) {
        let params = || action.params.iter().chain([&PREVIEW, &PREVIEWED]);
        let properties: Map<String, Value> = params().map(|param| (param.name.to_owned(), schema(param))).collect();
        let required: Vec<&str> = params().filter(|param| must_be_given(param)).map(|param| param.name).collect();
        let body = json!({
            "type": "object",
            "properties": properties,
            "required": required,
            "additionalProperties": false,
        });
        let result = json!({
            "type": "object",
            "properties": {
                "applied": { "type": "boolean", "description": "False for a preview." },
                "plan": (action.schema)(&mut self.schemas).to_value(),
                "command": { "type": "string", "description": "The command that does the same." },
                "message": { "type": ["string", "null"], "description": "The result in words; null for a preview." },
                "previewed": { "type": ["string", "null"], "description": "The value that confirms this preview." },
            },
            "required": ["applied", "plan", "command", "message", "previewed"],
        });
        let operation = json!({
            "operationId": action.name.replace('-', "_"),
            "summary": action.title,
            "description": action.summary,
            "tags": ["Actions"],
            "requestBody": { "required": true, "content": json_content(body) },
            "responses": responses(json_content(result)),
        });
        self.paths.insert(format!("/api/v1/actions/{}", action.name), json!({ "post": operation }));
    }

    /// Returns the document. `base` has its fixed parts, and the operations that don't follow from routes.
    pub fn finish(mut self, mut base: Value) -> Value {
        let problem = self.schemas.subschema_for::<Problem>().to_value();
        let error = json!({ "type": "object", "properties": { "error": problem }, "required": ["error"] });
        base["components"]["responses"]["Error"] =
            json!({ "description": "The request has failed.", "content": json_content(error) });
        base["info"]["version"] = env!("CARGO_PKG_VERSION").into();
        for (name, schema) in self.schemas.take_definitions(true) {
            base["components"]["schemas"][name] = schema;
        }
        for (path, item) in self.paths {
            base["paths"][path] = item;
        }
        base
    }
}

/// Returns a name such as `get_topics_by_topic_records`, which changes only with the path.
fn operation_id(path: &str) -> String {
    let name = path.trim_start_matches("/api/v1/").replace('{', "by_").replace('}', "").replace(['/', '-', '.'], "_");
    format!("get_{}", if name.is_empty() { "overview" } else { &name })
}

fn json_content(schema: Value) -> Value {
    json!({ "application/json": { "schema": schema } })
}

fn responses(content: Value) -> Value {
    json!({
        "200": { "description": "Success.", "content": content },
        "default": { "$ref": "#/components/responses/Error" },
    })
}

fn parameter(path: &str, param: &Param) -> Value {
    let is_in_path = path.contains(&format!("{{{}}}", param.name));
    json!({
        "name": param.name,
        "in": if is_in_path { "path" } else { "query" },
        "required": is_in_path || must_be_given(param),
        "description": param.whole_help(false),
        "schema": schema(param),
    })
}

fn must_be_given(param: &Param) -> bool {
    param.is_required && param.default.is_none()
}

fn schema(param: &Param) -> Value {
    let mut schema = match param.kind {
        ParamKind::Text | ParamKind::Multiline | ParamKind::Fixed => json!({ "type": "string" }),
        ParamKind::Password => json!({ "type": "string", "format": "password" }),
        ParamKind::Lines => json!({ "type": "array", "items": { "type": "string" } }),
        ParamKind::Integer => json!({ "type": "integer", "format": "int64" }),
        ParamKind::Number => json!({ "type": "number" }),
        ParamKind::Flag => json!({ "type": "boolean" }),
        ParamKind::Choice(choices) => {
            let values: Vec<&str> = choices.iter().map(|(value, _)| *value).collect();
            json!({ "type": "string", "enum": values })
        }
    };
    schema["description"] = param.whole_help(false).into();
    if let Some(default) = param.default {
        schema["default"] = match param.kind {
            ParamKind::Integer | ParamKind::Number | ParamKind::Flag => default.parse::<Value>().unwrap_or_default(),
            ParamKind::Lines => default.lines().collect(),
            _ => default.into(),
        };
    }
    schema
}
