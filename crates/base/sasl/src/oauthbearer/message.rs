//! The client's message of OAUTHBEARER (RFC 7628, section 3.1).

use config_types::Password;

use crate::server_error::CredentialError;

/// The separator between the parts of the message, and the client's answer to an error.
pub const SEPARATOR: char = '\u{1}';

/// The client's message with its token.
#[derive(Debug)]
pub struct BearerMessage<'m> {
    /// The user as whom the client wants to act; `None` for the one in the token.
    pub acts_as: Option<&'m str>,
    /// The token, a JWT.
    pub token: &'m str,
}

impl<'m> BearerMessage<'m> {
    pub fn parse(message: &'m [u8]) -> Result<BearerMessage<'m>, CredentialError> {
        const MALFORMED: CredentialError = CredentialError::Malformed("the one with the token");
        let text = str::from_utf8(message).map_err(|_| MALFORMED)?;
        let (header, pairs) = text.split_once(SEPARATOR).ok_or(MALFORMED)?;
        let mut header = header.split(',');
        let (binding, acts_as, end) = (header.next(), header.next(), header.next());
        let acts_as = match acts_as {
            Some("") => None,
            Some(acts_as) => Some(acts_as.strip_prefix("a=").ok_or(MALFORMED)?),
            None => return Err(MALFORMED),
        };
        match binding {
            Some("n" | "y") if end == Some("") && header.next().is_none() => {}
            Some(binding) if binding.starts_with("p=") => return Err(CredentialError::ChannelBinding),
            _ => return Err(MALFORMED),
        }
        let pairs = pairs.strip_suffix(SEPARATOR).ok_or(MALFORMED)?;
        let authorization = pairs.split(SEPARATOR).find_map(|pair| pair.strip_prefix("auth=")).ok_or(MALFORMED)?;
        let (scheme, token) = authorization.split_once(' ').ok_or(MALFORMED)?;
        let token = token.trim_matches(' ');
        let is_token = |byte: u8| byte.is_ascii_alphanumeric() || b"-._~+/=".contains(&byte);
        match scheme.eq_ignore_ascii_case("bearer") && !token.is_empty() && token.bytes().all(is_token) {
            true => Ok(BearerMessage { acts_as, token }),
            false => Err(MALFORMED),
        }
    }
}

/// Returns the client's message with `token`, and with the names and values of `extensions` (KIP-342).
pub fn with_token(token: &Password, extensions: &[(String, String)]) -> Vec<u8> {
    let extensions = String::from_iter(extensions.iter().map(|(name, value)| format!("{name}={value}{SEPARATOR}")));
    format!("n,,{SEPARATOR}auth=Bearer {}{SEPARATOR}{extensions}{SEPARATOR}", token.reveal()).into_bytes()
}
