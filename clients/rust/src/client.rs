use crate::deadline::Deadline;
use crate::http::{call, escape, event_path, raw_call, Http};
use crate::publisher::Publishers;
use crate::values::{record, Entry, Member};
use crate::{builders::ceil_ms, raw_state, session::Session, Error, Options, Result};
use serde::{de::DeserializeOwned, Deserialize, Serialize};
use serde_json::{json, Value};
use std::{collections::BTreeMap, fmt, sync::Arc, time::Duration};

/// Uses one overlay of the daemon of this host. Its clones share the connections. These end with
/// the last clone, publisher, subscription, registration, lookup or handler.
#[derive(Clone)]
pub struct Client {
    owner: Arc<Owner>,
    timeout: Option<Duration>,
}

struct Owner(Arc<Session>, Publishers);

impl Drop for Owner {
    fn drop(&mut self) {
        self.0.close(Deadline::after(self.0.http.timeout));
    }
}

impl fmt::Debug for Client {
    fn fmt(&self, out: &mut fmt::Formatter) -> fmt::Result {
        out.write_str("Client")
    }
}

impl Client {
    /// Fails only for wrong options: the daemon need not run yet.
    pub fn new(options: Options) -> Result<Self> {
        let session = Session::new(Arc::new(Http::new(options.complete()?)));
        Ok(Self { owner: Arc::new(Owner(Arc::new(session), Publishers::default())), timeout: None })
    }

    /// A clone with another timeout for each call, also for the calls of what it returns.
    #[must_use]
    pub fn within(&self, timeout: Duration) -> Self {
        Self { owner: self.owner.clone(), timeout: Some(timeout) }
    }

    /// Flushes its publishers, deregisters its instances, ends all else that it and its clones have
    /// made, and wakes all calls that wait.
    pub fn close(&self) {
        let last = Deadline::after(self.chosen_timeout());
        self.publishers().close(last);
        self.session().close(self.deadline().min(last));
    }

    /// Waits until the daemon has all registrations and subscriptions of this client.
    pub fn ready(&self) -> Result<()> {
        self.session().ready(self.deadline())
    }

    /// Calls any route, with JSON both ways; `()` is no body. A path without a leading `/` is below
    /// the overlay.
    pub fn request<T>(&self, method: &str, path: &str, body: impl Serialize) -> Result<T>
    where
        T: DeserializeOwned,
    {
        let call = call(method, path, serde_json::to_value(body)?, self.deadline());
        Ok(T::deserialize(self.session().http.request(&call)?)?)
    }

    /// Returns the id of the event. It waits while a member cannot keep up.
    pub fn publish(&self, topic: &str, payload: impl AsRef<[u8]>) -> Result<String> {
        self.publish_after(topic, payload, &[])
    }

    /// Subscribers get the events with these ids first.
    pub fn publish_after(
        &self,
        topic: &str,
        data: impl AsRef<[u8]>,
        ids: &[&str],
    ) -> Result<String> {
        let deadline = self.deadline();
        if self.session().link.lock().has_waiting_parts {
            self.session().ready(deadline)?; // An earlier subscription must get this event.
        }
        let path = event_path(topic, ids);
        let answer =
            self.session().http.request(&raw_call("POST", &path, data.as_ref(), deadline))?;
        Ok(String::deserialize(&answer["id"])?)
    }

    /// Also the dead.
    pub fn members(&self) -> Result<Vec<Member>> {
        Ok(Vec::deserialize(&self.request::<Value>("GET", "members", ())?["members"])?)
    }

    /// The record of the member with this name or id, or else of this one.
    pub fn record(&self, member: Option<&str>) -> Result<BTreeMap<String, String>> {
        let path =
            member.map_or("record".into(), |name| format!("members/{}/record", escape(name)));
        let items = record(&self.request::<Value>("GET", &path, ())?["items"])?;
        Ok(items.into_iter().filter_map(|(key, value)| Some((key, value?))).collect())
    }

    pub fn set_record(&self, key: &str, value: &str) -> Result<()> {
        let path = format!("record/{}", escape(key));
        self.request::<Value>("PUT", &path, json!({ "value": value })).map(drop)
    }

    pub fn delete_record(&self, key: &str) -> Result<()> {
        self.delete_key("record", key)
    }

    /// A key of the shared map.
    pub fn get(&self, key: &str) -> Result<Option<Entry>> {
        let deadline = self.deadline();
        self.read_key(key, "", deadline)?.map_or(Ok(None), |first| self.whole(first, deadline))
    }

    /// Sets a value, which expires after `ttl`. It waits up to a second until the followed keys of
    /// this client have the write.
    pub fn put(&self, key: &str, value: impl AsRef<[u8]>, ttl: Option<Duration>) -> Result<Entry> {
        let lifetime = ttl.map_or(String::new(), |ttl| format!("&ttl_ms={}", ceil_ms(ttl)));
        let path = format!("state/{}?with_value=0{lifetime}", escape(key));
        let (value, deadline) = (value.as_ref(), self.deadline());
        let answer = self.session().http.request(&raw_call("PUT", &path, value, deadline))?;
        let written = Entry { value: value.into(), ..Entry::deserialize(answer)? };
        self.await_copies(&written, deadline);
        Ok(written)
    }

    /// Changes a counter.
    pub fn add(&self, key: &str, amount: i64) -> Result<Entry> {
        let operation = if amount < 0 { "subtract" } else { "add" };
        self.change(key, json!({ operation: amount.unsigned_abs() }))
    }

    pub fn change_set(&self, key: &str, add: &[&str], remove: &[&str]) -> Result<Entry> {
        self.change(key, json!({"elements_add": add, "elements_remove": remove}))
    }

    pub fn delete(&self, key: &str) -> Result<()> {
        self.delete_key("state", key)
    }

    /// All keys of the shared map that begin with `prefix`, sorted.
    pub fn entries(&self, prefix: &str) -> Result<Vec<Entry>> {
        let (mut found, mut after, deadline) = (Vec::new(), String::new(), self.deadline());
        loop {
            let path = format!("state?raw=1&limit=1000&prefix={}&after={after}", escape(prefix));
            let read = call("GET", &path, Value::Null, deadline);
            let page = self.session().http.request_as(&read, &|_, body| raw_state::page(body))?;
            for first in page.entries {
                found.extend(self.whole(first, deadline)?);
            }
            after = escape(&page.next.unwrap_or_default());
            if after.is_empty() {
                return Ok(found);
            }
        }
    }

    pub(crate) fn session(&self) -> &Arc<Session> {
        &self.owner.0
    }

    pub(crate) fn publishers(&self) -> &Publishers {
        &self.owner.1
    }

    /// For a wait that only `within` bounds.
    pub(crate) fn chosen_timeout(&self) -> Duration {
        self.timeout.unwrap_or(Duration::MAX)
    }

    pub(crate) fn deadline(&self) -> Deadline {
        self.deadline_with(Duration::ZERO)
    }

    /// For a request that takes `extra_time` on purpose. The time of `within` is not extended.
    pub(crate) fn deadline_with(&self, extra_time: Duration) -> Deadline {
        let usual = self.session().http.timeout.saturating_add(extra_time);
        Deadline::after(self.timeout.unwrap_or(usual))
    }

    fn change(&self, key: &str, body: Value) -> Result<Entry> {
        self.request("PUT", &format!("state/{}", escape(key)), body)
    }

    /// Reads the further pages of a set, which can be deleted or replaced meanwhile.
    fn whole(&self, mut page: Entry, deadline: Deadline) -> Result<Option<Entry>> {
        if page.count <= page.elements.len() as i64 {
            return Ok(Some(page));
        }
        let mut all = Vec::new();
        while let Some(last) = page.elements.last() {
            let query = format!("&elements_after={}", escape(last));
            all.append(&mut page.elements);
            page = match self.read_key(&page.key, &query, deadline)? {
                Some(next) => next,
                None => return Ok(None),
            };
        }
        if page.kind == "set" {
            (page.count, page.elements) = (all.len() as i64, all);
        }
        Ok(Some(page))
    }

    fn read_key(&self, key: &str, query: &str, deadline: Deadline) -> Result<Option<Entry>> {
        let path = format!("state/{}?raw=1{query}", escape(key));
        let read = call("GET", &path, Value::Null, deadline);
        if_present(self.session().http.request_as(&read, &|_, body| raw_state::entry(body)))
    }

    fn delete_key(&self, map: &str, key: &str) -> Result<()> {
        if_present(self.request::<Value>("DELETE", &format!("{map}/{}", escape(key)), ())).map(drop)
    }
}

/// `None` for a missing key.
pub(crate) fn if_present<T>(result: Result<T>) -> Result<Option<T>> {
    match result {
        Err(Error::Refused(no)) if no.status == 404 && no.field == "key" => Ok(None),
        other => other.map(Some),
    }
}
