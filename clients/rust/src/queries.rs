use crate::background_log::log_later;
use crate::http::{call, escape, Http};
use crate::part::{Handle, Kind};
use crate::values::{base64, bytes, name};
use crate::{builders::ceil_ms, Client, Result};
use crate::{deadline::Deadline, monitor::spawn};
use serde::Deserialize;
use serde_json::{json, Value};
use std::{sync::Arc, time::Duration};

const RUNNING_QUERIES_MAX: usize = 64;

/// What a handler gets.
#[derive(Clone, Debug, Deserialize)]
pub struct Query {
    id: String,
    /// The name of the member that asks.
    #[serde(rename = "from", deserialize_with = "name")]
    pub sender: String,
    #[serde(flatten, deserialize_with = "bytes")]
    pub payload: Vec<u8>,
}

/// What a handler returns. An error is logged, and the query gets no answer.
pub type Reply = Result<Vec<u8>, Box<dyn std::error::Error + Send + Sync>>;

/// The answer of the member with this name.
#[derive(Clone, Debug, Deserialize)]
pub struct Answer {
    #[serde(deserialize_with = "name")]
    pub member: String,
    #[serde(flatten, deserialize_with = "bytes")]
    pub payload: Vec<u8>,
}

#[derive(Clone, Debug)]
pub struct QueryResult {
    pub answers: Vec<Answer>,
    /// The names of the members that should have answered, each with the reason.
    pub missing: std::collections::BTreeMap<String, String>,
}

/// Answers the queries of one name, each in a thread, until it is dropped.
#[derive(Debug)]
#[must_use = "dropping it ends the handler"]
pub struct Handler(Handle<Dispatcher>);

struct Dispatcher {
    name: String,
    http: Arc<Http>,
    function: Arc<dyn Fn(Query) -> Reply + Send + Sync>, // Each running query has a clone.
}

impl Kind for Dispatcher {
    fn body(&self) -> Option<Value> {
        Some(json!({ "name": self.name }))
    }

    fn take(&mut self, item: &Value) -> Result<()> {
        if item["type"] != "query" {
            return Ok(());
        }
        let query = Query::deserialize(&item["query"])?;
        let (name, http, function) = (self.name.clone(), self.http.clone(), self.function.clone());
        let path = format!("queries/{}/answer", escape(&query.id));
        let reply = move || match function(query).map(|it| json!({ "payload_base64": base64(it) }))
        {
            Ok(body) => {
                match http.request(&call("POST", &path, body, Deadline::after(http.timeout))) {
                    Err(error) if error.status() != Some(404) => log_failure(&name, error),
                    _ => {} // After 404 another application was faster, or nobody waits.
                }
            }
            Err(error) => log_failure(&name, error),
        };
        if Arc::strong_count(&self.function) > RUNNING_QUERIES_MAX + 1 {
            log_failure(&self.name, format!("{RUNNING_QUERIES_MAX} are running"));
        } else if let Err(error) = spawn(reply) {
            log_failure(&self.name, error);
        }
        Ok(())
    }
}

fn log_failure(name: &str, reason: impl std::fmt::Display) {
    log_later!(Error, "no answer to the query '{name}': {reason}");
}

impl Client {
    /// Collects the answers of the members that match all conditions, such as `dc=fra`.
    pub fn ask(
        &self,
        name: &str,
        payload: impl AsRef<[u8]>,
        conditions: &[&str],
        timeout: Duration,
    ) -> Result<QueryResult> {
        let body = json!({"name": name, "payload_base64": base64(payload), "filter": conditions,
            "timeout_ms": ceil_ms(timeout)});
        let call = call("POST", "queries", body, self.deadline_with(timeout));
        let wire = self.session().http.request(&call)?;
        let text = |value: &Value| value.as_str().unwrap_or_default().to_string();
        let missing = wire["missing"].as_array().into_iter().flatten();
        let missing = missing.map(|each| (text(&each["name"]), text(&each["reason"]))).collect();
        Ok(QueryResult { answers: Vec::deserialize(&wire["answers"])?, missing })
    }

    pub fn serve<F>(&self, name: &str, function: F) -> Result<Handler>
    where
        F: Fn(Query) -> Reply + Send + Sync + 'static,
    {
        let (name, http, function) = (name.into(), self.session().http.clone(), Arc::new(function));
        Handle::add(self, "handlers", Dispatcher { name, http, function }).map(Handler)
    }
}

impl Handler {
    /// Ends it. Calls that are running continue.
    pub fn close(&self) {
        self.0.close();
    }
}
