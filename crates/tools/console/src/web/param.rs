//! [`Param`]: one declaration of a parameter gives its parsing, its field in a form and its OpenAPI text.

/// A parameter of a route. Its value comes from the path, the query, a form or a JSON body.
#[derive(Clone, Copy)]
pub struct Param {
    /// The name in URLs, forms and JSON.
    pub name: &'static str,
    /// The label of the field in a form.
    pub label: &'static str,
    /// A sentence that explains the parameter, below the field and in the OpenAPI description.
    pub help: &'static str,
    /// The kind of values that the parameter takes.
    pub kind: ParamKind,
    /// `true` if a request without a value is refused.
    pub is_required: bool,
    /// The value of a request that gives none.
    pub default: Option<&'static str>,
    /// The placeholder of the empty field.
    pub example: Option<&'static str>,
    /// `true` if a form has the field only with a value, or after a refusal that names the parameter.
    pub is_on_demand: bool,
    /// `true` if the value may be a time, to which the script adds the viewer's offset from UTC.
    pub takes_time: bool,
}

/// The kind of values that a parameter takes.
#[derive(Clone, Copy)]
pub enum ParamKind {
    /// One line of text.
    Text,
    /// Text of several lines, or of any length. The values of all other kinds have at most 32,000 bytes.
    Multiline,
    /// A list: one item on each line in a form, an array of strings in JSON, a repeated name in a query.
    Lines,
    /// A whole number.
    Integer,
    /// A number that may have a fraction, or as a string a unit. The page that takes it checks it.
    Number,
    /// `true` or `false`.
    Flag,
    /// One of these values. Each has a label for the form.
    Choice(&'static [(&'static str, &'static str)]),
    /// Text that no page shows and no URL contains.
    Password,
    /// Text that the link to a form gives. The form shows it, and the user can't edit it. It may be empty.
    Fixed,
}

impl Param {
    /// Declares an optional parameter without a default.
    pub const fn new(name: &'static str, label: &'static str, kind: ParamKind, help: &'static str) -> Param {
        Param {
            name,
            label,
            help,
            kind,
            is_required: false,
            default: None,
            example: None,
            is_on_demand: false,
            takes_time: false,
        }
    }

    /// Refuses requests without a value of the parameter.
    pub const fn required(self) -> Param {
        Param { is_required: true, ..self }
    }

    /// Sets the value of a request that gives none.
    pub const fn default(self, value: &'static str) -> Param {
        Param { default: Some(value), ..self }
    }

    /// Leaves the field out of a form until a refusal names the parameter.
    pub const fn on_demand(self) -> Param {
        Param { is_on_demand: true, ..self }
    }

    /// Declares that the value may be a time. The help then says which zone a time without an offset has.
    pub const fn taking_time(self) -> Param {
        Param { takes_time: true, ..self }
    }

    /// Returns the help for a page, or for the API.
    pub fn whole_help(&self, is_page: bool) -> String {
        let zone = if is_page { "the zone that the console shows" } else { "UTC" };
        if self.takes_time {
            format!("{} A time without an offset is in {zone}.", self.help)
        } else {
            self.help.to_owned()
        }
    }

    /// Sets the placeholder of the empty field.
    pub const fn example(self, placeholder: &'static str) -> Param {
        Param { example: Some(placeholder), ..self }
    }
}
