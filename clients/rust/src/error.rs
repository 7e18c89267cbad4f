use serde::Deserialize;
use std::{fmt, time::Duration};

pub type Result<T, E = Error> = std::result::Result<T, E>;

#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Error {
    /// The daemon has refused a request, which has changed nothing.
    Refused(Refusal),
    /// No daemon has answered. With `was_sent` the request may have had its effect.
    Unavailable { reason: String, was_sent: bool },
    /// The application has closed the client, or this part of it.
    Closed,
    /// An option or an argument is wrong, or JSON does not fit its type.
    Invalid(String),
}

#[derive(Clone, Debug, Default, Deserialize, PartialEq, Eq)]
#[serde(default)]
pub struct Refusal {
    pub status: u16,
    pub detail: String,
    pub cure: String,
    pub field: String,
    #[serde(skip)]
    pub(crate) retry_after: Duration,
}

impl Error {
    /// The HTTP status of a refusal.
    pub fn status(&self) -> Option<u16> {
        match self {
            Self::Refused(refusal) => Some(refusal.status),
            _ => None,
        }
    }
}

pub fn unavailable(reason: impl ToString) -> Error {
    Error::Unavailable { reason: reason.to_string(), was_sent: false }
}

impl fmt::Display for Error {
    fn fmt(&self, out: &mut fmt::Formatter) -> fmt::Result {
        match self {
            Self::Refused(refusal) if refusal.cure.is_empty() => out.write_str(&refusal.detail),
            Self::Refused(refusal) => write!(out, "{}; {}", refusal.detail, refusal.cure),
            Self::Unavailable { reason, .. } | Self::Invalid(reason) => out.write_str(reason),
            Self::Closed => out.write_str("it is closed"),
        }
    }
}

impl std::error::Error for Error {}

impl From<serde_json::Error> for Error {
    fn from(error: serde_json::Error) -> Self {
        Self::Invalid(format!("unexpected JSON: {error}"))
    }
}
