use crate::background_log::log_later;
use crate::error::{unavailable, Error, Refusal, Result};
use crate::http::{call, escape};
use crate::part::{Handle, Kind, Part};
use crate::{client::if_present, deadline::Deadline, raw_state, Client, Entry};
use serde::Deserialize;
use serde_json::{json, Value};
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::{Duration, Instant};

const OWN_WRITE_WAIT: Duration = Duration::from_secs(1);
const OWN_WRITE_INTERVAL: Duration = Duration::from_millis(20);

/// A copy of the keys below a prefix. Reads use whole keys, and do not wait.
#[derive(Debug)]
#[must_use = "dropping it ends the following"]
pub struct FollowedKeys(Handle<Entries>);

#[derive(Default)]
pub struct Entries {
    prefix: String,
    current: BTreeMap<String, Arc<Entry>>,
    /// The keys that differ from the last call of `changes`, each with the entry that it had then.
    reported: BTreeMap<String, Option<Arc<Entry>>>,
    is_known: bool,
    problem: Option<Refusal>, // Why the daemon does not keep them current.
    has_logged_outside_key: bool,
}

impl Entries {
    /// Whether the copy follows the key, and has another version. A missing key has `None`.
    fn lacks(&self, key: &str, version: Option<&str>) -> bool {
        self.problem.is_none()
            && key.starts_with(&self.prefix)
            && self.current.get(key).map(|it| it.version.as_str()) != version
    }

    fn set(&mut self, key: String, entry: Option<Arc<Entry>>) {
        let old = match &entry {
            Some(entry) => self.current.insert(key.clone(), entry.clone()),
            None => self.current.remove(&key),
        };
        let before = self.reported.remove(&key).unwrap_or(old);
        if before != entry {
            self.reported.insert(key, before);
        }
    }

    fn is_answered(&self) -> bool {
        self.is_known || matches!(&self.problem, Some(it) if it.status != 503)
    }
}

impl Kind for Entries {
    fn body(&self) -> Option<Value> {
        Some(json!({ "prefix": self.prefix }))
    }

    fn take(&mut self, item: &Value) -> Result<()> {
        if item["type"] == "stale" {
            self.problem = Some(Refusal::deserialize(&item["problem"])?);
        } else if item["type"] == "keys" {
            let changed = Vec::<Entry>::deserialize(&item["changed"])?;
            let removed = match item["is_whole"] == true {
                true => self.current.keys().cloned().collect(),
                false => Vec::<String>::deserialize(&item["removed"])?,
            };
            removed.into_iter().for_each(|key| self.set(key, None));
            changed.into_iter().for_each(|it| self.set(it.key.clone(), Some(Arc::new(it))));
            (self.is_known, self.problem) = (true, None);
        }
        Ok(())
    }

    fn warning(&self) -> Option<String> {
        let problem = self.problem.clone().filter(|_| self.is_known)?;
        Some(format!("followed keys are stale: {}", Error::Refused(problem)))
    }
}

impl Client {
    /// Waits for the present keys that begin with `prefix`, and keeps a copy of them current.
    pub fn follow(&self, prefix: &str) -> Result<FollowedKeys> {
        FollowedKeys::open(self, prefix, self.deadline())
    }

    /// Waits until the current copies of the key have this write or a newer one.
    pub(crate) fn await_copies(&self, Entry { key, version, .. }: &Entry, of_caller: Deadline) {
        let (session, deadline) = (self.session(), of_caller.min(Deadline::after(OWN_WRITE_WAIT)));
        let (path, mut version) = (format!("state/{}?raw=1", escape(key)), Some(version.clone()));
        let parts: Vec<_> =
            session.link.lock().slots.values().filter_map(|it| it.copy.clone()).collect();
        for part in parts {
            while session.link.lock().is_fresh(Instant::now()) {
                let is_done = |it: &Part<Entries>| {
                    !it.has_list || it.error.is_some() || !it.kind.lacks(key, version.as_deref())
                };
                if is_done(&part.wait(deadline.left().min(OWN_WRITE_INTERVAL), is_done)) {
                    break;
                }
                // Versions have no order, and the copy can skip one that was replaced.
                let read = call("GET", &path, Value::Null, deadline);
                let latest = session.http.once_as(&read, &|_, body| raw_state::entry(body));
                version = match if_present(latest) {
                    Ok(entry) => entry.map(|it| it.version),
                    Err(_) => return, // The write has succeeded, so this ends only the wait.
                };
            }
        }
    }
}

impl FollowedKeys {
    /// The first key outside the prefix is logged as an error.
    pub fn get(&self, key: &str) -> Option<Arc<Entry>> {
        let Entries { prefix, current, has_logged_outside_key, .. } = &mut self.0.part.lock().kind;
        if !key.starts_with(prefix.as_str()) && !std::mem::replace(has_logged_outside_key, true) {
            log_later!(
                Error,
                "the key '{key}' is outside the followed prefix '{prefix}'; \
                 give the whole key, such as '{prefix}{key}'"
            );
        }
        current.get(key).cloned()
    }

    /// The value as UTF-8, or `default` if the key has none.
    pub fn text(&self, key: &str, default: &str) -> String {
        let entry = self.get(key).filter(|it| it.kind == "value");
        entry.map_or_else(|| default.into(), |it| String::from_utf8_lossy(&it.value).into_owned())
    }

    /// Sorted by key.
    pub fn entries(&self) -> Vec<Arc<Entry>> {
        self.0.part.lock().kind.current.values().cloned().collect()
    }

    /// True while the daemon does not keep the copy current.
    pub fn is_stale(&self) -> bool {
        let is_fresh = self.0.client.session().link.lock().is_fresh(Instant::now());
        let part = self.0.part.lock();
        !is_fresh || !part.has_list || part.error.is_some() || part.kind.problem.is_some()
    }

    /// Waits for keys that differ from the last call; at first all do. A deleted key has `None`.
    /// Empty after the timeout.
    pub fn changes(&self, timeout: Duration) -> Result<BTreeMap<String, Option<Arc<Entry>>>> {
        let mut part = self.0.wait(timeout, |it| !it.kind.reported.is_empty())?;
        let mut changes = std::mem::take(&mut part.kind.reported);
        changes.iter_mut().for_each(|(key, entry)| *entry = part.kind.current.get(key).cloned());
        Ok(changes)
    }

    pub fn close(&self) {
        self.0.close();
    }

    fn open(client: &Client, prefix: &str, deadline: Deadline) -> Result<Self> {
        let entries = Entries { prefix: prefix.into(), ..Entries::default() };
        let mut handle = Handle::add(client, "keys", entries)?;
        if let Some(slot) = client.session().link.lock().slots.get_mut(&handle.name) {
            slot.copy = Some(handle.part.clone());
        }
        let part = handle.wait(deadline.left(), |it| it.kind.is_answered())?;
        let (is_known, problem) = (part.kind.is_known, part.kind.problem.clone());
        drop(part);
        if is_known {
            return Ok(Self(handle));
        }
        handle.client = client.within(Duration::ZERO); // Its `drop` must not wait once more.
        let silence = unavailable("no keys have arrived; check that the daemon runs");
        Err(problem.map_or(silence, Error::Refused))
    }
}
