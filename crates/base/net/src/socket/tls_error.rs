//! The reasons for which an encrypted connection fails.

use std::io;

use rustls::{AlertDescription, CertificateError, Error, PeerIncompatible};

/// The reason for which an encrypted connection failed, for the log and for metrics.
#[derive(Debug, thiserror::Error)]
pub(crate) enum TlsError {
    /// The first byte that the peer sent does not begin a TLS record.
    #[error("the peer does not use TLS on this encrypted listener (in Kafka's clients: security.protocol=SSL)")]
    NotTls,
    /// The peer closed the connection before the TLS handshake was complete.
    #[error(
        "the peer closed the connection during the TLS handshake; it may not trust the certificate of this listener"
    )]
    Closed,
    /// The peer closed or reset the connection before its first byte, as the TCP health check of a load balancer does.
    /// No handshake has begun, so none has failed.
    #[error("the peer closed the connection without sending a byte")]
    Unused,
    /// The listener refuses the peer, or the peer the listener, for example because of a certificate.
    #[error("{text}: {0}", text = HandshakeFailure::from(.0).text())]
    Refused(Error),
    /// The socket failed, or has no bytes for now.
    #[error(transparent)]
    Io(#[from] io::Error),
}

impl From<Error> for TlsError {
    fn from(error: Error) -> TlsError {
        TlsError::Refused(error)
    }
}

impl From<TlsError> for io::Error {
    fn from(error: TlsError) -> io::Error {
        match error {
            TlsError::Io(error) => error,
            error => io::Error::new(io::ErrorKind::InvalidData, error.to_string()),
        }
    }
}

/// The reason for which a TLS handshake failed. Metrics count each of them, and the log explains it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum HandshakeFailure {
    /// The peer sent something else than TLS.
    NotTls,
    /// The certificate of the listener has expired.
    ServerExpired,
    /// The peer does not trust the CA that signed the certificate of the listener.
    ServerNotTrusted,
    /// The peer refuses the certificate of the listener for another reason, such as its names, or without a reason.
    ServerRefused,
    /// The listener requires a certificate, and the peer has none.
    ClientMissing,
    /// The certificate of the peer has expired, or is not valid yet.
    ClientExpired,
    /// The truststore lacks the CA that signed the certificate of the peer.
    ClientNotTrusted,
    /// The certificate of the peer cannot be used for another reason.
    ClientRefused,
    /// The peer and the listener have no version of TLS in common.
    NoCommonVersion,
    /// The peer and the listener have no cipher suite, key exchange or kind of signature in common.
    NoCommonCipher,
    /// The peer did not complete the TLS handshake in time.
    TimedOut,
    /// The peer closed the connection without a reason.
    Closed,
    /// The TLS handshake failed for another reason, such as a message that is not valid.
    Other,
}

impl HandshakeFailure {
    /// All reasons for failed TLS handshakes, in the order of the enum.
    pub const ALL: [HandshakeFailure; 13] = [
        HandshakeFailure::NotTls,
        HandshakeFailure::ServerExpired,
        HandshakeFailure::ServerNotTrusted,
        HandshakeFailure::ServerRefused,
        HandshakeFailure::ClientMissing,
        HandshakeFailure::ClientExpired,
        HandshakeFailure::ClientNotTrusted,
        HandshakeFailure::ClientRefused,
        HandshakeFailure::NoCommonVersion,
        HandshakeFailure::NoCommonCipher,
        HandshakeFailure::TimedOut,
        HandshakeFailure::Closed,
        HandshakeFailure::Other,
    ];

    /// Returns the values of the labels `reason` and `cause` that metrics use. The cause is more exact.
    pub fn labels(self) -> (&'static str, &'static str) {
        const SERVER: &str = "server_certificate_refused";
        const CLIENT: &str = "client_certificate_refused";
        match self {
            HandshakeFailure::NotTls => ("not_tls", "plaintext"),
            HandshakeFailure::ServerExpired => (SERVER, "expired"),
            HandshakeFailure::ServerNotTrusted => (SERVER, "not_trusted"),
            HandshakeFailure::ServerRefused => (SERVER, "other"),
            HandshakeFailure::ClientMissing => (CLIENT, "missing"),
            HandshakeFailure::ClientExpired => (CLIENT, "expired"),
            HandshakeFailure::ClientNotTrusted => (CLIENT, "not_trusted"),
            HandshakeFailure::ClientRefused => (CLIENT, "other"),
            HandshakeFailure::NoCommonVersion => ("no_common_version_or_cipher", "version"),
            HandshakeFailure::NoCommonCipher => ("no_common_version_or_cipher", "cipher"),
            HandshakeFailure::TimedOut => ("timed_out", "deadline"),
            HandshakeFailure::Closed => ("other", "closed"),
            HandshakeFailure::Other => ("other", "other"),
        }
    }

    /// Returns the reason in words for an operator, as the beginning of a line that ends with the error of `rustls`.
    fn text(self) -> &'static str {
        match self {
            HandshakeFailure::ServerExpired => "the peer refuses the certificate of this listener, which has expired",
            HandshakeFailure::ServerNotTrusted => {
                "the peer does not trust the CA that signed the certificate of this listener"
            }
            HandshakeFailure::ServerRefused => {
                "the peer refuses the certificate of this listener, perhaps because it lacks the name that the peer uses"
            }
            HandshakeFailure::ClientMissing => "the peer has no certificate, which this listener requires",
            HandshakeFailure::ClientExpired => "the certificate of the peer is not valid at this time",
            HandshakeFailure::ClientNotTrusted => {
                "the truststore of this listener lacks the CA that signed the certificate of the peer"
            }
            HandshakeFailure::ClientRefused => "the certificate of the peer cannot be used",
            HandshakeFailure::NoCommonVersion => {
                "the peer supports no version of TLS in ssl.enabled.protocols of this listener"
            }
            HandshakeFailure::NoCommonCipher => "the peer and this listener have no cipher suite in common",
            _ => "TLS",
        }
    }
}

impl From<&Error> for HandshakeFailure {
    fn from(error: &Error) -> HandshakeFailure {
        match error {
            Error::AlertReceived(alert) => match alert {
                AlertDescription::CertificateExpired => HandshakeFailure::ServerExpired,
                AlertDescription::UnknownCA => HandshakeFailure::ServerNotTrusted,
                AlertDescription::BadCertificate
                | AlertDescription::CertificateUnknown
                | AlertDescription::CertificateRevoked
                | AlertDescription::UnsupportedCertificate => HandshakeFailure::ServerRefused,
                AlertDescription::ProtocolVersion => HandshakeFailure::NoCommonVersion,
                AlertDescription::HandshakeFailure | AlertDescription::InsufficientSecurity => {
                    HandshakeFailure::NoCommonCipher
                }
                AlertDescription::CloseNotify | AlertDescription::UserCanceled => HandshakeFailure::Closed,
                _ => HandshakeFailure::Other,
            },
            Error::NoCertificatesPresented => HandshakeFailure::ClientMissing,
            Error::InvalidCertificate(reason) => match reason {
                CertificateError::Expired
                | CertificateError::ExpiredContext { .. }
                | CertificateError::NotValidYet
                | CertificateError::NotValidYetContext { .. } => HandshakeFailure::ClientExpired,
                CertificateError::UnknownIssuer => HandshakeFailure::ClientNotTrusted,
                _ => HandshakeFailure::ClientRefused,
            },
            Error::PeerIncompatible(reason) => match reason {
                PeerIncompatible::Tls12NotOffered
                | PeerIncompatible::Tls12NotOfferedOrEnabled
                | PeerIncompatible::SupportedVersionsExtensionRequired
                | PeerIncompatible::ServerDoesNotSupportTls12Or13 => HandshakeFailure::NoCommonVersion,
                _ => HandshakeFailure::NoCommonCipher,
            },
            _ => HandshakeFailure::Other,
        }
    }
}

impl From<&TlsError> for HandshakeFailure {
    fn from(error: &TlsError) -> HandshakeFailure {
        match error {
            TlsError::NotTls => HandshakeFailure::NotTls,
            TlsError::Refused(error) => error.into(),
            TlsError::Closed | TlsError::Unused | TlsError::Io(_) => HandshakeFailure::Closed,
        }
    }
}
