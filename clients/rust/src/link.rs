//! The state of a session: its parts, and the requests that are due for them. It does no I/O.

use crate::deadline::Deadline;
use crate::keys::Entries;
use crate::lookup::Instances;
use crate::part::{Kind, SharedPart};
use crate::{Error, Result};
use serde_json::Value;
use std::collections::BTreeMap;
use std::time::{Duration, Instant};
use std::{net::TcpStream, sync::Weak};

/// Half of the daemon's limit. From here on, each new part replaces a lookup that nobody uses.
const PARTS_KEPT_MAX: usize = 128;

/// Lock it before a part.
#[derive(Default)]
pub struct Link {
    pub stream: Option<Stream>,
    pub is_closed: bool,
    pub has_waiting_parts: bool, // Their callers have returned before the daemon had them.
    pub failure: Option<Error>,  // The last one since the daemon had all parts.
    pub failures: u32,
    pub denial: Option<Error>, // The last attempt to open the stream got 400, 401 or 403.
    pub is_unreachable: bool,  // The last attempt has failed without a refusal.
    pub start_deadline: Option<Deadline>, // Nobody waits longer for the first attempt.
    pub recoveries: u64,       // How often a line has ended a silence.
    pub slots: BTreeMap<u64, Slot>,
    queue: BTreeMap<u64, u64>, // Names by ticket, until they are answered.
    ready_after: u64,          // The last ticket that adds or restores a part.
    count: u64,                // Gives names, tickets and the order of uses.
}

pub struct Stream {
    pub id: String,
    pub socket: Weak<TcpStream>,
    pub heartbeat: Duration,
    pub heard_at: Instant,
}

#[derive(Default)]
pub struct Slot {
    /// `None` if only its deletion is left. The handle outlives it, so no `drop` of the
    /// application runs with the lock.
    pub part: Option<SharedPart<dyn Kind>>,
    /// The part again, if it follows keys.
    pub copy: Option<SharedPart<Entries>>,
    pub watchers: usize, // Callers that would get a refusal.
    ticket: Option<u64>, // Its place in the queue, until its request begins.
    was_put: bool,       // In the present stream.
    is_leaving: bool,
    failure: Option<String>,
    lookup: Option<SharedLookup>,
}

pub struct SharedLookup {
    pub key: String,
    pub part: SharedPart<Instances>,
    pub users: usize,
    pub used_at: u64,
}

pub struct Job {
    pub session: String,
    pub name: u64,
    pub ticket: u64,
    pub request: Request,
}

pub enum Request {
    Put { route: &'static str, body: Value },
    Delete { failure: Option<String> },
}

impl Link {
    pub fn has_all_parts(&self) -> bool {
        self.stream.is_some() && self.queue.range(..=self.ready_after).next().is_none()
    }

    pub fn has_work(&self) -> bool {
        !self.queue.is_empty()
    }

    pub fn is_answered(&self, ticket: u64) -> bool {
        !self.queue.contains_key(&ticket)
    }

    pub fn is_fresh(&self, now: Instant) -> bool {
        matches!(&self.stream, Some(it) if now <= it.heard_at + 3 * it.heartbeat)
    }

    pub fn hear(&mut self, now: Instant) {
        let was_silent = !self.is_fresh(now);
        if let Some(stream) = &mut self.stream {
            self.recoveries += u64::from(was_silent);
            stream.heard_at = now;
        }
    }

    pub fn names(&self) -> Vec<u64> {
        self.slots.keys().copied().collect()
    }

    pub fn part(&self, name: u64) -> Option<&SharedPart<dyn Kind>> {
        self.slots.get(&name)?.part.as_ref()
    }

    /// Returns its name, and a ticket of `watch`.
    pub fn insert(
        &mut self,
        part: SharedPart<dyn Kind>,
        lookup: Option<SharedLookup>,
    ) -> Result<(u64, u64)> {
        if self.is_closed {
            return Err(Error::Closed);
        }
        let unused = self.lookups().filter(|(_, it)| it.users == 0);
        let oldest = unused.min_by_key(|(_, it)| it.used_at).map(|(name, _)| name);
        if let Some(name) = oldest.filter(|_| self.slots.len() >= PARTS_KEPT_MAX) {
            self.leave(name, None);
        }
        let name = self.next_number();
        part.lock().has_stream = self.stream.is_some();
        part.lock().is_unreachable = self.is_unreachable;
        self.slots.insert(name, Slot { part: Some(part), lookup, ..Slot::default() });
        self.ready_after = self.watch(name);
        Ok((name, self.ready_after))
    }

    /// Adds a user to the lookup with this key.
    pub fn share(&mut self, key: &str) -> Option<(u64, SharedPart<Instances>)> {
        let (name, equal) = self.lookups().find(|(_, it)| it.key == key)?;
        equal.users += 1;
        Some((name, equal.part.clone()))
    }

    /// Returns how many users are left.
    pub fn unshare(&mut self, name: u64) -> Option<usize> {
        let now = self.next_number();
        let lookup = self.slots.get_mut(&name)?.lookup.as_mut()?;
        (lookup.users, lookup.used_at) = (lookup.users - 1, now);
        Some(lookup.users)
    }

    /// Returns a ticket. Without a stream, that counts as answered.
    pub fn enqueue(&mut self, name: u64) -> u64 {
        let mut ticket = self.next_number();
        if let Some(slot) = self.slots.get_mut(&name).filter(|_| self.stream.is_some()) {
            ticket = *slot.ticket.get_or_insert(ticket);
            self.queue.insert(ticket, name);
        }
        ticket
    }

    /// Like `enqueue`, for a caller that waits. `unwatch` must follow.
    pub fn watch(&mut self, name: u64) -> u64 {
        self.slots.entry(name).and_modify(|slot| slot.watchers += 1);
        self.enqueue(name)
    }

    pub fn unwatch(&mut self, name: u64) {
        self.slots.entry(name).and_modify(|slot| slot.watchers -= 1);
        self.has_waiting_parts = !self.has_all_parts();
    }

    /// Ends a part, and begins its deletion.
    pub fn leave(&mut self, name: u64, failure: Option<&str>) -> Option<()> {
        let slot = self.slots.get_mut(&name).filter(|slot| !slot.is_leaving)?;
        let is_registration = slot.part.as_ref()?.update(|part| {
            part.error = Some(Error::Closed);
            part.kind.ended();
            part.route == "registrations"
        });
        (slot.is_leaving, slot.lookup) = (true, None);
        slot.failure = failure.filter(|_| is_registration).map(String::from);
        self.enqueue(name);
        // A restarted daemon still lists an instance, which must be put before it can be deleted.
        (!is_registration).then(|| self.abandon(name))
    }

    /// The part is never put again.
    pub fn abandon(&mut self, name: u64) {
        match self.slots.get_mut(&name) {
            Some(slot) if slot.was_put => slot.part = None,
            _ => self.forget(name),
        }
    }

    pub fn deleted(&mut self, name: u64) {
        self.part(name).into_iter().for_each(|part| part.lock().is_deleted = true);
        self.forget(name);
    }

    pub fn forget(&mut self, name: u64) {
        if let Some(ticket) = self.slots.remove(&name).and_then(|slot| slot.ticket) {
            self.finish(ticket);
        }
    }

    /// Takes the first ticket. `None` if that needs no request; otherwise `finish` must follow.
    pub fn begin(&mut self) -> Option<Job> {
        let (&ticket, &name) = self.queue.iter().next()?;
        let request = self.request_for(name);
        if request.is_none() {
            self.finish(ticket);
        }
        Some(Job { session: self.stream.as_ref()?.id.clone(), name, ticket, request: request? })
    }

    pub fn finish(&mut self, ticket: u64) {
        self.queue.remove(&ticket);
        self.note_progress();
    }

    /// After each change of the stream, the daemon has no parts.
    pub fn set_stream(&mut self, stream: Option<Stream>) {
        let has_stream = stream.is_some();
        (self.stream, self.denial) = (stream, None);
        self.is_unreachable &= !has_stream;
        self.queue.clear();
        self.slots.retain(|_, slot| slot.part.is_some());
        for slot in self.slots.values_mut() {
            (slot.ticket, slot.was_put) = (None, false);
            if let Some(part) = &slot.part {
                part.update(|it| {
                    (it.is_attached, it.has_list, it.has_stream) = (false, false, has_stream);
                    it.is_unreachable = self.is_unreachable;
                });
            }
        }
        self.names().into_iter().for_each(|name| self.ready_after = self.enqueue(name));
        self.note_progress();
    }

    fn request_for(&mut self, name: u64) -> Option<Request> {
        let slot = self.slots.get_mut(&name)?;
        slot.ticket = None;
        if slot.is_leaving && slot.was_put {
            return Some(Request::Delete { failure: slot.failure.clone() });
        }
        let mut part = slot.part.as_ref()?.lock();
        let (route, body) = (part.route, part.kind.body().filter(|_| !part.is_attached));
        part.is_attached |= body.is_some();
        slot.was_put |= body.is_some();
        drop(part);
        if slot.is_leaving && slot.was_put {
            self.enqueue(name);
        } else if slot.is_leaving {
            self.deleted(name); // An operator has deregistered it.
        }
        Some(Request::Put { route, body: body? })
    }

    fn note_progress(&mut self) {
        if self.has_all_parts() {
            (self.has_waiting_parts, self.failure, self.failures) = (false, None, 0);
        }
    }

    fn lookups(&mut self) -> impl Iterator<Item = (u64, &mut SharedLookup)> {
        self.slots.iter_mut().filter_map(|(name, slot)| Some((*name, slot.lookup.as_mut()?)))
    }

    fn next_number(&mut self) -> u64 {
        self.count += 1;
        self.count
    }
}
