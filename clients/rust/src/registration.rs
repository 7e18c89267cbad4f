use crate::error::{unavailable, Error, Result};
use crate::http::{call, escape};
use crate::session::{Handle, Kind};
use crate::{builders::ceil_ms, Client, Service};
use serde::{Deserialize, Serialize};
use serde_json::{json, Value};
use std::{str::FromStr, thread::sleep, time::Duration};

const CONFIRM_WAIT_MAX: Duration = Duration::from_secs(120); // The daemon refuses a longer wait.
const UNCONFIRMED_WAIT: Duration = Duration::from_secs(1); // Lookups need at most half of this.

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
        self.0.client.session().attach(self.0.name)
    }

    /// Waits until an operator asks it to end, or deregisters it. False after the timeout.
    pub fn wait_for_drain(&self, timeout: Duration) -> Result<bool> {
        Ok(self.0.wait(timeout, |part| part.kind.is_asked_to_end)?.kind.is_asked_to_end)
    }

    /// Leaves all lists, then waits until the readers of the service have the new list: at most for
    /// the timeout or two minutes. If the daemon cannot confirm, it logs why and waits one second.
    pub fn drain(&self, timeout: Duration) -> DrainResult {
        self.confirm(timeout.min(CONFIRM_WAIT_MAX)).unwrap_or_else(|error| {
            log::warn!("the drain cannot be confirmed: {error}");
            sleep(UNCONFIRMED_WAIT);
            DrainResult::default()
        })
    }

    /// Leaves all lists, then waits for a fixed time.
    pub fn drain_for(&self, wait: Duration) {
        self.close();
        sleep(wait);
    }

    pub fn close(&self) {
        self.0.close();
    }

    /// Ends it so that it counts as crashed, for this reason.
    pub fn fail(&self, reason: &str) {
        self.0.client.session().remove(self.0.name, Some(reason));
    }

    fn confirm(&self, extra_time: Duration) -> Result<DrainResult> {
        // Without a stream, a daemon that has restarted may still list the instance.
        self.0.close().then_some(()).ok_or_else(|| unavailable("there is no connection"))?;
        let name = escape(self.0.part.lock().kind.service["name"].as_str().unwrap_or_default());
        let path = format!("services/{name}/confirm");
        let mut call = call("POST", &path, json!({"drain": true, "wait_ms": ceil_ms(extra_time)}));
        call.extra_time = extra_time;
        Ok(DrainResult::deserialize(self.0.client.session().http.once(&call)?)?)
    }
}
