//! Reads the login configuration of Java (JAAS) that Kafka's key `sasl.jaas.config` contains, and files
//! with sections of such modules.
//!
//! ```text
//! org.apache.kafka.common.security.plain.PlainLoginModule required username="admin" password="secret" user_alice="hers";
//! ```
//!
//! The texts follow Java's `StreamTokenizer`, as in Kafka: quotes are double or single, a backslash protects the next
//! character, and comments begin with a slash.

use std::collections::BTreeMap;
use std::fmt;
use std::iter::Peekable;
use std::str::Chars;

use crate::plain::PlainUsers;

/// The options that a login has. Errors may name them.
const NAMES: [&str; 3] = ["username", "password", "tokenauth"];
/// The beginning of the options of PLAIN that name the users of a broker.
const USER_PREFIX: &str = "user_";

/// The options of the only login module in a configuration.
#[derive(Clone, PartialEq, Eq)]
pub struct LoginModule {
    /// The Java class of the module.
    pub class: String,
    /// The names and values of the options, in order.
    options: Vec<(String, String)>,
}

/// A JAAS file (`java.security.auth.login.config`), with sections such as `KafkaServer { MODULE; MODULE; };`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct JaasLoginSections(Vec<(String, Vec<LoginModule>)>);

/// The reason why a login configuration can't be read. The text names only options that a login has, because any other
/// word may be a part of a password.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum JaasError {
    /// The text has no login module.
    #[error("it has no login module, such as org.apache.kafka.common.security.scram.ScramLoginModule")]
    Empty,
    /// The word `required` is missing after the class.
    #[error("the word `required` is missing after the class of the login module")]
    Flag,
    /// An option that a login has, such as `password`, has no value.
    #[error("the option `{0}` has no value: write {0}=\"VALUE\"")]
    Value(&'static str),
    /// A word is not `NAME=VALUE`. It may be the rest of a value without quotes.
    #[error("a word is not NAME=VALUE: write a value with blanks or signs in quotes, as in password=\"VALUE\"")]
    Word,
    /// A value has no closing quote.
    #[error("a quote is missing at the end of a value")]
    Quote,
    /// The semicolon at the end is missing.
    #[error("a semicolon is missing at the end")]
    Semicolon,
    /// The text has another login module after the first one.
    #[error("it has more than one login module")]
    Several,
    /// A section of a file lacks its name or a brace.
    #[error("a section is not NAME {{ MODULE required OPTIONS; }};")]
    Section,
    /// A value in a file has `${NAME}`, and Java has no such system property.
    #[error("a value has ${{NAME}}, but KAFKA_OPTS has no -DNAME=VALUE; config providers don't apply to JAAS files")]
    Property,
    /// A name or value in the line with this number, from 1, has U+FFFD, which replaces bytes that are no text.
    #[error("line {0}: this line is not UTF-8; save the file as UTF-8")]
    NotText(usize),
}

#[derive(Debug, PartialEq, Eq)]
enum Token {
    Text(String),
    Equals,
    Semicolon,
    Open,
    Close,
}

impl LoginModule {
    /// Parses a login configuration with one module.
    pub fn parse(text: &str) -> Result<LoginModule, JaasError> {
        let mut tokens = tokens(text, false)?.into_iter();
        let module = LoginModule::read(&mut tokens)?;
        tokens.next().map_or(Ok(module), |_| Err(JaasError::Several))
    }

    /// Reads one module, with the semicolon at its end.
    fn read(tokens: &mut impl Iterator<Item = Token>) -> Result<LoginModule, JaasError> {
        let Some(Token::Text(class)) = tokens.next() else { return Err(JaasError::Empty) };
        match tokens.next() {
            Some(Token::Text(flag)) if is_flag(&flag) => {}
            _ => return Err(JaasError::Flag),
        }
        let mut options = Vec::new();
        loop {
            let name = match tokens.next() {
                Some(Token::Text(name)) => name,
                Some(Token::Semicolon) => return Ok(LoginModule { class, options }),
                Some(Token::Equals | Token::Open) => return Err(JaasError::Word),
                None | Some(Token::Close) => return Err(JaasError::Semicolon),
            };
            match (tokens.next(), tokens.next()) {
                (Some(Token::Equals), Some(Token::Text(value))) => options.push((name, value)),
                _ => return Err(without_value(&name)),
            }
        }
    }

    /// Returns the value of an option, such as `username`; `None` if it isn't set. The last value of a repeated option
    /// counts.
    pub fn option(&self, name: &str) -> Option<&str> {
        self.options.iter().rev().find(|(other, _)| other == name).map(|(_, value)| value.as_str())
    }

    /// Returns the names and values of the SASL extensions, which the options `extension_NAME` have (KIP-342).
    pub fn extensions(&self) -> Vec<(String, String)> {
        let extension =
            |(name, value): &(String, String)| Some((name.strip_prefix("extension_")?.into(), value.into()));
        self.options.iter().filter_map(extension).collect()
    }

    /// Returns the users of PLAIN: each option `user_NAME` has the password of NAME.
    pub fn plain_users(&self) -> PlainUsers {
        let users = self.options.iter().filter_map(|(name, value)| Some((name.strip_prefix(USER_PREFIX)?, &**value)));
        PlainUsers::new(users)
    }
}

impl JaasLoginSections {
    /// Parses a JAAS file. As in Java, `${NAME}` in a value stands for the system property NAME in `properties`.
    pub fn parse(text: &str, properties: &BTreeMap<String, String>) -> Result<JaasLoginSections, JaasError> {
        let (mut tokens, mut sections) = (tokens(text, true)?.into_iter().peekable(), Vec::new());
        while let Some(first) = tokens.next() {
            let (Token::Text(name), Some(Token::Open)) = (first, tokens.next()) else { return Err(JaasError::Section) };
            let mut modules = Vec::new();
            while tokens.next_if_eq(&Token::Close).is_none() {
                tokens.peek().ok_or(JaasError::Section)?;
                let mut module = LoginModule::read(&mut tokens)?;
                for (_, value) in &mut module.options {
                    *value = expanded(value, properties)?;
                }
                modules.push(module);
            }
            tokens.next_if_eq(&Token::Semicolon);
            sections.push((name, modules));
        }
        Ok(JaasLoginSections(sections))
    }

    /// Returns the modules of a broker for `listener`: those of the section `LISTENER.KafkaServer`, or else those of
    /// `KafkaServer`. Empty without both.
    pub fn of_listener(&self, listener: &str) -> &[LoginModule] {
        let section = |name: &str| self.0.iter().find(|(other, _)| other.eq_ignore_ascii_case(name));
        let found = section(&format!("{listener}.KafkaServer")).or_else(|| section("KafkaServer"));
        found.map_or(&[], |(_, modules)| modules)
    }
}

/// Replaces each `${NAME}` in `value` by the system property NAME.
fn expanded(mut value: &str, properties: &BTreeMap<String, String>) -> Result<String, JaasError> {
    let mut text = String::new();
    while let Some((before, after)) = value.split_once("${")
        && let Some((name, after)) = after.split_once('}')
    {
        text.extend([before, properties.get(name).ok_or(JaasError::Property)?]);
        value = after;
    }
    Ok(text + value)
}

impl fmt::Debug for LoginModule {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("LoginModule").field("class", &self.class).finish_non_exhaustive()
    }
}

/// Returns the error for the option `name`, which has no value.
fn without_value(name: &str) -> JaasError {
    NAMES.into_iter().find(|known| *known == name).map_or(JaasError::Word, JaasError::Value)
}

fn is_flag(word: &str) -> bool {
    ["required", "requisite", "sufficient", "optional"].iter().any(|flag| flag.eq_ignore_ascii_case(word))
}

/// Splits `text` into words, quoted texts and signs. Braces are signs only in a file.
fn tokens(text: &str, is_file: bool) -> Result<Vec<Token>, JaasError> {
    let signs = if is_file { ";={}" } else { ";=" };
    let checked = |word: String, rest: &Peekable<Chars<'_>>| {
        if is_file && word.contains(char::REPLACEMENT_CHARACTER) {
            let rest_len: usize = rest.clone().map(char::len_utf8).sum();
            return Err(JaasError::NotText(text[..text.len() - rest_len].lines().count()));
        }
        Ok(Token::Text(word))
    };
    let (mut tokens, mut rest) = (Vec::new(), text.chars().peekable());
    while let Some(&next) = rest.peek() {
        match next {
            ..=' ' => drop(rest.next()),
            _ if signs.contains(next) => {
                rest.next();
                tokens.push(match next {
                    ';' => Token::Semicolon,
                    '{' => Token::Open,
                    '}' => Token::Close,
                    _ => Token::Equals,
                });
            }
            '/' => skip_comment(&mut rest),
            '"' | '\'' => {
                rest.next();
                tokens.push(checked(quoted(&mut rest, next)?, &rest)?);
            }
            _ => {
                let mut word = String::new();
                while let Some(letter) = rest.next_if(|c| *c > ' ' && !signs.contains(*c) && !"/\"'".contains(*c)) {
                    word.push(letter);
                }
                tokens.push(checked(word, &rest)?);
            }
        }
    }
    Ok(tokens)
}

/// Skips a comment, which ends with the line, or with `*/` if it begins with `/*`.
fn skip_comment(rest: &mut Peekable<Chars<'_>>) {
    rest.next();
    if rest.next_if_eq(&'*').is_none() {
        while rest.next_if(|c| !matches!(c, '\n' | '\r')).is_some() {}
        return;
    }
    let mut last = ' ';
    for next in rest {
        if (last, next) == ('*', '/') {
            return;
        }
        last = next;
    }
}

/// Reads a text up to the closing `quote`.
fn quoted(rest: &mut Peekable<Chars<'_>>, quote: char) -> Result<String, JaasError> {
    let mut text = String::new();
    loop {
        match rest.next() {
            None | Some('\n' | '\r') => return Err(JaasError::Quote),
            Some(end) if end == quote => return Ok(text),
            Some('\\') => text.push(escaped(rest).ok_or(JaasError::Quote)?),
            Some(letter) => text.push(letter),
        }
    }
}

/// Reads the characters after a backslash: a letter such as `n`, up to three octal digits, or any other character,
/// which stands for itself.
fn escaped(rest: &mut Peekable<Chars<'_>>) -> Option<char> {
    let first = rest.next()?;
    let Some(mut code) = first.to_digit(8) else {
        return Some(match first {
            'a' => '\u{7}',
            'b' => '\u{8}',
            'f' => '\u{c}',
            'n' => '\n',
            'r' => '\r',
            't' => '\t',
            'v' => '\u{b}',
            other => other,
        });
    };
    let digits_max = if first <= '3' { 2 } else { 1 };
    for _ in 0..digits_max {
        let Some(digit) = rest.next_if(|c| c.is_digit(8)) else { break };
        code = code * 8 + digit.to_digit(8)?;
    }
    char::from_u32(code)
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    #[test]
    fn only_the_comments_of_a_file_may_have_bytes_that_are_no_text() {
        let parse = |value: &str| {
            let text = format!("/*\n\u{fffd} */ KafkaServer {{\nM required password={value}; // \u{fffd}\n}};");
            JaasLoginSections::parse(&text, &BTreeMap::new()).err()
        };
        assert_eq!(parse("a"), None);
        assert_eq!([parse("a\u{fffd}"), parse("'\u{fffd}'")], [const { Some(JaasError::NotText(3)) }; 2]);
    }

    #[test]
    fn the_configurations_of_kafkas_manual_are_read() {
        let text = "org.apache.kafka.common.security.plain.PlainLoginModule required\n username=\"admin\"\n".to_owned()
            + "password='admin-\"secret' // a comment\n user_admin=\"admin-secret\" user_alice=\"a\\\"\\\\\\101\\u\";";
        let module = LoginModule::parse(&text).unwrap();
        assert_eq!(module.class, "org.apache.kafka.common.security.plain.PlainLoginModule");
        assert_eq!((module.option("username"), module.option("password")), (Some("admin"), Some("admin-\"secret")));
        assert_eq!((module.option("user_alice"), module.option("serviceName")), (Some("a\"\\Au"), None));
        assert_eq!(module.plain_users().len(), 2);
        assert!(!format!("{module:?}").contains("secret"));
        let unquoted = LoginModule::parse("a.B REQUIRED/* c; */username=alice tokenauth=true;").unwrap();
        assert_eq!((unquoted.option("username"), unquoted.option("tokenauth")), (Some("alice"), Some("true")));
    }

    #[test]
    fn mistakes_are_named_without_secrets() {
        for (text, error) in [
            ("", JaasError::Empty),
            ("// a.B required;", JaasError::Empty),
            ("a.B;", JaasError::Flag),
            ("a.B username=\"x\";", JaasError::Flag),
            ("a.B required username;", JaasError::Value("username")),
            ("a.B required username=;", JaasError::Value("username")),
            ("a.B required password=my secret;", JaasError::Word),
            ("a.B required password=my=secret;", JaasError::Word),
            ("a.B required password==secret;", JaasError::Value("password")),
            ("a.B required password=my user_secret;", JaasError::Word),
            ("a.B required password=\"x;", JaasError::Quote),
            ("a.B required password=\"x\"", JaasError::Semicolon),
            ("a.B required; c.D required;", JaasError::Several),
        ] {
            let refused = LoginModule::parse(text).unwrap_err();
            assert!(!refused.to_string().contains("secret") && !format!("{refused:?}").contains("secret"), "{refused}");
            assert_eq!(refused, error, "{text}");
        }
        let split = LoginModule::parse("a.B required password=my secret=word;").unwrap();
        assert!(!format!("{split:?}").contains("secret"));
    }

    #[test]
    fn a_listener_has_its_own_section_of_a_file_or_the_common_one() {
        let text = "// users\r\nKafkaServer{ a.Plain required user_a=\"}${secret}\"; a.Scram required; };\r\n\
                    in.KafkaServer { a.Scram required username=node; };\nClient { a.Zoo required password=\"z\"; };";
        let properties = BTreeMap::from([("secret".to_owned(), "s".to_owned())]);
        let sections = JaasLoginSections::parse(text, &properties).unwrap();
        let common = sections.of_listener("OUT");
        assert_eq!((common.len(), common[0].option("user_a")), (2, Some("}s")));
        assert_eq!(sections.of_listener("IN")[0].option("username"), Some("node"));
        for (text, error) in [
            ("a.B required;", JaasError::Section),
            ("KafkaServer { a.B required;", JaasError::Section),
            ("KafkaServer { a.B required x=y };", JaasError::Semicolon),
            ("KafkaServer { a.B required user_a=\"${env:A}\"; };", JaasError::Property),
        ] {
            assert_eq!(JaasLoginSections::parse(text, &properties), Err(error), "{text}");
        }
    }

    proptest! {
        #[test]
        fn no_text_causes_a_panic(text in "[a-z \"'=;{}$/*\\\\0-9\n]{0,60}") {
            let _ = LoginModule::parse(&text);
            let _ = JaasLoginSections::parse(&text, &BTreeMap::new());
        }
    }
}
