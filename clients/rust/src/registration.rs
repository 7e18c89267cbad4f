use crate::error::{unavailable, Error, Result};
use crate::http::{call, escape, pause_after};
use crate::part::{Handle, Kind};
use crate::{builders::ceil_ms, Client, Service};
use crate::{deadline::Deadline, session::IfAway};
use serde::{Deserialize, Serialize};
use serde_json::{json, Value};
use std::{str::FromStr, thread::sleep, time::Duration};

const CONFIRM_WAIT_MAX: Duration = Duration::from_secs(120); // The daemon refuses a longer wait.
const UNCONFIRMED_WAIT: Duration = Duration::from_secs(1); // Lookups need at most half of this.
const ANSWER_GRACE: Duration = Duration::from_secs(2); // What a busy daemon may need for an answer.

/// What an application says of itself. A critical instance is in no list.
#[derive(Clone, Copy, Debug, Deserialize, Serialize, PartialEq, Eq)]
#[serde(rename_all = "lowercase")]
pub enum Health {
    Passing,
    Warning,
    Critical,
}

impl FromStr for Health {
    type Err = Error;

    fn from_str(text: &str) -> Result<Self> {
        Ok(Self::deserialize(json!(text))?)
    }
}

/// Programs on one host that use a service.
#[derive(Clone, Debug, Default, Deserialize)]
#[serde(default)]
pub struct Reader {
    pub host: String,
    pub kind: String,
    pub who: String,
    pub count: u64,
    /// `confirmed`, `assumed`, `behind` or `refused`.
    pub state: String,
    pub reason: String,
}

/// It is not confirmed and has no readers if the daemon gave no answer.
#[derive(Clone, Debug, Default, Deserialize)]
pub struct DrainResult {
    pub is_confirmed: bool,
    pub readers: Vec<Reader>,
}

impl DrainResult {
    /// The readers that may still send requests to the instance.
    pub fn behind(&self) -> impl Iterator<Item = &Reader> {
        self.readers.iter().filter(|each| each.state != "confirmed" && each.state != "assumed")
    }
}

/// An instance that is listed until it is dropped or closed. If a panic drops it, it has crashed.
#[derive(Debug)]
#[must_use = "dropping it deregisters the instance"]
pub struct Registration(Handle<Offer>);

struct Offer {
    service: Value,
    is_asked_to_end: bool,
    is_removed: bool,
}

impl Kind for Offer {
    fn body(&self) -> Option<Value> {
        (!self.is_removed).then(|| self.service.clone())
    }

    fn take(&mut self, item: &Value) -> Result<()> {
        self.is_removed |= item["type"] == "removed";
        self.is_asked_to_end |= self.is_removed || item["type"] == "drain";
        Ok(())
    }
}

impl Client {
    pub fn register(&self, Service(service): Service) -> Result<Registration> {
        let offer = Offer { service, is_asked_to_end: false, is_removed: false };
        Handle::add(self, "registrations", offer).map(Registration)
    }
}

impl Registration {
    /// Sets its health until the next report.
    pub fn report(&self, status: Health, output: &str) -> Result<()> {
        let mut part = self.0.wait(Duration::ZERO, |_| true)?;
        (part.kind.service["status"], part.kind.service["output"]) = (json!(status), json!(output));
        part.is_attached = false;
        drop(part);
        let session = self.0.client.session();
        let ticket = session.link.update(|link| link.watch(self.0.name));
        self.0.settle(ticket, self.0.client.deadline())
    }

    /// Waits until an operator asks it to end, or deregisters it. False after the timeout.
    pub fn wait_for_drain(&self, timeout: Duration) -> Result<bool> {
        Ok(self.0.wait(timeout, |part| part.kind.is_asked_to_end)?.kind.is_asked_to_end)
    }

    /// Leaves all lists, then waits until the readers of the service have the new list: at most for
    /// the timeout or two minutes. That includes the wait for a daemon that is away.
    pub fn drain(&self, timeout: Duration) -> DrainResult {
        let deadline = Deadline::after(timeout.min(CONFIRM_WAIT_MAX));
        self.delete(deadline).and_then(|()| self.confirm(deadline)).unwrap_or_else(|error| {
            log::warn!("the drain cannot be confirmed: {error}");
            sleep(UNCONFIRMED_WAIT.min(deadline.left()));
            DrainResult::default()
        })
    }

    /// Leaves all lists, then waits for a fixed time.
    pub fn drain_for(&self, wait: Duration) {
        match self.delete(Deadline::after(wait.max(ANSWER_GRACE))) {
            Ok(()) => sleep(wait),
            Err(error) => log::warn!("the drain cannot be confirmed: {error}"),
        }
    }

    pub fn close(&self) {
        self.0.close();
    }

    /// Ends it so that it counts as crashed, for this reason.
    pub fn fail(&self, reason: &str) {
        let client = &self.0.client;
        client.session().remove(self.0.name, Some(reason), client.deadline(), IfAway::GiveUp);
    }

    fn delete(&self, deadline: Deadline) -> Result<()> {
        self.0.client.session().remove(self.0.name, None, deadline, IfAway::Wait);
        let is_deleted = self.0.part.lock().is_deleted;
        is_deleted.then_some(()).ok_or_else(|| unavailable("the daemon has not answered"))
    }

    fn confirm(&self, deadline: Deadline) -> Result<DrainResult> {
        let name = escape(self.0.part.lock().kind.service["name"].as_str().unwrap_or_default());
        let path = format!("services/{name}/confirm");
        let (http, mut failures) = (&self.0.client.session().http, 0);
        let last = Deadline::after(deadline.left() + ANSWER_GRACE);
        loop {
            let body = json!({"drain": true, "wait_ms": ceil_ms(deadline.left())});
            let error = match http.once(&call("POST", &path, body, last)) {
                Err(error) if matches!(error.status(), None | Some(503)) => error,
                other => return Ok(DrainResult::deserialize(other?)?),
            };
            http.sleep(pause_after(failures).min(deadline.left()))?;
            failures += 1;
            if deadline.is_over() {
                return Err(error);
            }
        }
    }
}
