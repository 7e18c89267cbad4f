use serde::Deserialize;
use std::{fmt, time::Duration};

pub type Result<T, E = Error> = std::result::Result<T, E>;

#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Error {
    /// The daemon has refused a request, which has changed nothing.
    Refused(Refusal),
    /// No daemon has answered, or the daemon does not know the outcome. With `was_sent` the request
    /// may have had its effect.
    Unavailable { reason: String, was_sent: bool },
    /// The application has closed the client, or this part of it.
    Closed,
    /// An option or an argument is wrong, or JSON does not fit its type.
    Invalid(String),
    /// The list of the service with this name is current, and empty.
    NoInstance(String),
    /// All failures of a publisher since its last flush, in order.
    PublishFailed(Vec<PublishFailure>),
}

/// Events of a publisher that have failed for one cause. It numbers its events from 0.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PublishFailure {
    pub first: u64,
    pub last: u64,
    pub error: Error,
}

impl PublishFailure {
    /// Whether they may have been published.
    pub fn was_sent(&self) -> bool {
        matches!(self.error, Error::Unavailable { was_sent: true, .. })
    }
}

impl fmt::Display for PublishFailure {
    fn fmt(&self, out: &mut fmt::Formatter) -> fmt::Result {
        let verb = if self.was_sent() { "may not have been" } else { "were not" };
        write!(out, "the events {} to {} {verb} published: {}", self.first, self.last, self.error)
    }
}

/// How a call by name has failed. In an attempt, `?` gives `Other`.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum CallError<E> {
    /// The request has not reached the instance, so another one may get it.
    NotSent(E),
    /// The instance has not answered. The request may have had its effect.
    NoAnswer(E),
    /// It is not the fault of the instance, and no other one is tried.
    Other(E),
    /// No attempt was made.
    Lookup(Error),
}

impl<E> From<E> for CallError<E> {
    fn from(error: E) -> Self {
        Self::Other(error)
    }
}

impl<E: fmt::Display> fmt::Display for CallError<E> {
    fn fmt(&self, out: &mut fmt::Formatter) -> fmt::Result {
        match self {
            Self::NotSent(error) => write!(out, "the request was not sent: {error}"),
            Self::NoAnswer(error) => write!(out, "the instance has not answered: {error}"),
            Self::Other(error) => error.fmt(out),
            Self::Lookup(error) => error.fmt(out),
        }
    }
}

impl<E: fmt::Debug + fmt::Display> std::error::Error for CallError<E> {}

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
            Self::NoInstance(name) => {
                write!(out, "'{name}' has no instance; see 'grapevine status'")
            }
            Self::PublishFailed(all) => all.first().map_or(Ok(()), |first| first.fmt(out)),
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
