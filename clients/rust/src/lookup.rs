use crate::background_log::log_later;
use crate::balancer::{by_weight, Attempts, Balancer};
use crate::error::{unavailable, CallError, Error, Result};
use crate::monitor::lock;
use crate::part::{new_part, until_closed, Handle, Kind, Part};
use crate::{deadline::Deadline, link::SharedLookup, saved_list::SavedList, Client, Instance};
use serde::Deserialize;
use serde_json::{json, Value};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::atomic::{AtomicBool, Ordering::SeqCst};
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::{Duration, Instant};

const LIST_WAIT: Duration = Duration::from_secs(1); // Then a lookup takes the saved list.
const RESTART_WAIT: Duration = Duration::from_secs(4);

/// All lookups of a process share one wait for a daemon that may be restarting.
static RESTART_DEADLINE: Mutex<Option<Deadline>> = Mutex::new(None);

/// A copy of the chosen instances of a service. Pickers return `None` if it is empty.
///
/// Equal lookups share the copy. Without `close`, the client keeps it current for the next one.
#[derive(Debug)]
pub struct Lookup {
    handle: Handle<Instances>,
    service: String,
    is_closed: AtomicBool,
}

pub struct Instances {
    wanted: Value,
    available: BTreeMap<String, Arc<Instance>>, // By HOST_ID/ID.
    /// The part of the scores of `owner` that does not depend on the key: one seed for each unit of
    /// weight. The first `owner` after a change makes them.
    seeds: Option<Vec<(u64, Arc<Instance>)>>,
    balancer: Balancer,
    version: u64,
    reported_outage: Option<(u64, u64)>,
    saved: SavedList,
    load_at: Option<Deadline>, // `None` once it has had a list, or has looked for the saved one.
    hold_limit: Deadline,
    is_full_wait: bool, // The caller has time for the whole wait.
    is_held: bool,      // Nobody has followed the saved list, so `load_at` was postponed.
    is_from_daemon: bool,
}

type Locked<'a> = MutexGuard<'a, Part<Instances>>;

#[derive(PartialEq, Eq)]
enum Repeat {
    IfNotSent,
    IfNoAnswer,
}

impl Kind for Instances {
    fn body(&self) -> Option<Value> {
        Some(self.wanted.clone())
    }

    fn refused(&mut self) {
        self.load_at = None;
        self.saved.erase();
    }

    fn unreachable(&self) {
        if self.is_from_daemon {
            self.saved.mark_followed();
        }
    }

    fn take(&mut self, item: &Value) -> Result<()> {
        if item["type"] == "instances" {
            self.apply(item)?;
            self.saved.save(item);
            self.is_from_daemon = true;
        }
        Ok(())
    }
}

impl Instances {
    fn new(
        wanted: Value,
        saved: SavedList,
        load_at: Deadline,
        hold_limit: Deadline,
        is_full_wait: bool,
    ) -> Self {
        let (available, balancer, load_at) = (BTreeMap::new(), Balancer::default(), Some(load_at));
        Self {
            wanted,
            available,
            seeds: None,
            balancer,
            version: 0,
            reported_outage: None,
            saved,
            load_at,
            hold_limit,
            is_full_wait,
            is_held: false,
            is_from_daemon: false,
        }
    }

    fn apply(&mut self, item: &Value) -> Result<()> {
        let changed = Vec::<Instance>::deserialize(&item["changed"])?;
        let removed = std::collections::HashSet::<&str>::deserialize(&item["removed"])?;
        self.available.retain(|key, _| item["is_whole"] != true && !removed.contains(&**key));
        let keyed = |each: Instance| (format!("{}/{}", each.host_id, each.id), Arc::new(each));
        self.available.extend(changed.into_iter().map(keyed));
        self.balancer
            .update(self.available.values().filter(|it| !it.is_avoided).cloned().collect());
        (self.version, self.load_at, self.seeds) = (self.version + 1, None, None);
        Ok(())
    }
}

impl Part<Instances> {
    fn is_load_due(&self) -> bool {
        let is_early = self.is_unreachable && !self.kind.is_held;
        matches!(self.kind.load_at, Some(at) if is_early || at.is_over())
    }

    fn expects_list(&self) -> bool {
        self.has_stream || (self.kind.is_held && self.kind.load_at.is_some())
    }

    /// Takes the saved list, if the daemon has had its chance.
    fn load_if_due(&mut self) {
        if self.is_load_due() && !self.kind.is_held && self.kind.saved.is_unfollowed() {
            let rest = RESTART_WAIT.saturating_sub(self.kind.saved.waited());
            let own = self.kind.hold_limit.min(Deadline::after(rest));
            let end = own.min(*lock(&RESTART_DEADLINE).get_or_insert(own));
            if self.kind.is_full_wait && !end.is_over() {
                self.kind.saved.mark_wait();
            }
            self.kind.load_at = Some(end);
            self.kind.is_held = true;
        }
        if self.is_load_due() && self.error.is_none() {
            self.kind.load_at = None;
            if let Some(Err(error)) = self.kind.saved.load().map(|item| self.kind.apply(&item)) {
                log_later!(Warn, "cannot use a saved list: {error}");
            }
        }
    }
}

impl Client {
    /// Keeps a copy of the available instances that have all these tags.
    pub fn lookup(&self, name: &str, tags: &[&str]) -> Result<Lookup> {
        let wanted = json!({"name": name, "tags": BTreeSet::from_iter(tags)});
        let (session, deadline, key) = (self.session(), self.deadline(), wanted.to_string());
        let (mut found, mut ticket) = (session.link.lock().share(&key), None);
        let load_at = Deadline::after(LIST_WAIT);
        // The caller keeps half of its time for the saved list.
        let hold_time = RESTART_WAIT.min(deadline.left() / 2);
        let (hold_limit, is_full_wait) = (Deadline::after(hold_time), hold_time == RESTART_WAIT);
        if found.is_none() {
            let mut saved = SavedList::new(&session.http.options, &wanted);
            if let Err(error) = session.start(deadline.min(load_at)) {
                if error.status().is_some() {
                    saved.erase();
                }
                return Err(error);
            }
            found = session.link.update(|link| {
                link.share(&key).or_else(|| {
                    let kind = Instances::new(wanted, saved, load_at, hold_limit, is_full_wait);
                    let part = new_part("lookups", kind);
                    let shared = SharedLookup { key, part: part.clone(), users: 1, used_at: 0 };
                    let (number, put) = link.insert(part.clone(), Some(shared)).ok()?;
                    ticket = Some(put);
                    Some((number, part))
                })
            });
        }
        let (number, part) = found.ok_or(Error::Closed)?;
        let handle = Handle { client: self.clone(), name: number, part, is_shared: true };
        let lookup = Lookup { handle, service: name.into(), is_closed: false.into() };
        ticket.map_or(Ok(()), |ticket| lookup.handle.settle(ticket, deadline.min(load_at)))?;
        if lookup.wait_until(Duration::ZERO, |_| true)?.kind.version > 0 {
            return Ok(lookup);
        }
        session.start(deadline)?;
        // While the daemon is away the copy is empty and stale, which is no error.
        drop(lookup.wait_until(deadline.left(), |it| it.kind.version > 0 || !it.expects_list())?);
        Ok(lookup)
    }
}

impl Lookup {
    /// Gives a picked instance to `attempt`, and another one after [`CallError::NotSent`]. Returns
    /// the last result. It cannot interrupt an attempt, but begins none after the timeout.
    pub fn call<T, E>(
        &self,
        timeout: Duration,
        attempt: impl FnMut(&Instance) -> Result<T, CallError<E>>,
    ) -> Result<T, CallError<E>> {
        self.try_instances(Repeat::IfNotSent, Deadline::after(timeout), attempt)
    }

    /// Like [`call`](Self::call), but it also tries another instance after [`CallError::NoAnswer`].
    pub fn call_idempotent<T, E>(
        &self,
        timeout: Duration,
        attempt: impl FnMut(&Instance) -> Result<T, CallError<E>>,
    ) -> Result<T, CallError<E>> {
        self.try_instances(Repeat::IfNoAnswer, Deadline::after(timeout), attempt)
    }

    /// Picks by weight, without those that have failed in the last 10 seconds, unless all have.
    pub fn pick(&self) -> Option<Arc<Instance>> {
        self.use_list().0.kind.balancer.pick(Instant::now(), &[])
    }

    pub fn failed(&self, instance: &Instance) {
        self.handle.part.lock().kind.balancer.failed(instance, Instant::now());
    }

    /// True while the daemon does not keep the copy current.
    pub fn is_stale(&self) -> bool {
        self.is_closed.load(SeqCst) || self.inspect(Instant::now()).1.is_some()
    }

    pub fn instances(&self) -> Vec<Arc<Instance>> {
        self.use_list().0.kind.balancer.chosen.clone()
    }

    /// Picks by their weights.
    pub fn random(&self) -> Option<Arc<Instance>> {
        by_weight(self.use_list().0.kind.balancer.chosen.iter())
    }

    /// Picks one of those on the host with the shortest round trip.
    pub fn nearest(&self) -> Option<Arc<Instance>> {
        let (part, distance) = (self.use_list().0, |it: &Instance| it.rtt_us.unwrap_or(u64::MAX));
        let best = part.kind.balancer.chosen.iter().map(|each| distance(each)).min()?;
        by_weight(part.kind.balancer.chosen.iter().filter(|each| distance(each) == best))
    }

    /// Picks the same as `grapevine owners KEY --service NAME`, in every language.
    pub fn owner(&self, key: &str) -> Option<Arc<Instance>> {
        let (mut part, wanted) = (self.use_list().0, hash(key));
        let Instances { available, seeds, .. } = &mut part.kind;
        let seeds = seeds.get_or_insert_with(|| available.iter().flat_map(seeds_of).collect());
        let best = seeds.iter().max_by_key(|(seed, _)| scatter(wanted ^ seed));
        best.map(|(_, instance)| instance.clone())
    }

    /// Waits for at least `count` instances. False after the timeout.
    pub fn wait(&self, count: usize, timeout: Duration) -> Result<bool> {
        Ok(self
            .wait_until(timeout, |part| part.kind.balancer.chosen.len() >= count)?
            .kind
            .balancer
            .chosen
            .len()
            >= count)
    }

    /// The instances now and after each change, until the lookup is closed.
    pub fn changes(&self) -> impl Iterator<Item = Result<Vec<Arc<Instance>>>> + '_ {
        let mut seen = 0;
        until_closed(move || {
            let part = self.wait_until(Duration::MAX, |part| part.kind.version != seen)?;
            seen = part.kind.version;
            Ok(part.kind.balancer.chosen.clone())
        })
    }

    pub fn close(&self) {
        if !self.handle.part.update(|_| self.is_closed.swap(true, SeqCst)) {
            self.handle.client.session().link.update(|link| {
                if link.unshare(self.handle.name) == Some(0) {
                    link.leave(self.handle.name, None);
                }
            });
        }
    }

    /// Takes the saved list meanwhile.
    fn wait_until(
        &self,
        timeout: Duration,
        is_done: impl Fn(&Part<Instances>) -> bool,
    ) -> Result<Locked<'_>> {
        let is_over = |it: &Part<Instances>| self.is_closed.load(SeqCst) || is_done(it);
        let mut part = self.handle.wait(timeout, |it| it.kind.load_at.is_some() || is_over(it))?;
        // That has not waited if the saved list may still be needed.
        let deadline = Deadline::after(timeout);
        while let Some(load_at) = part.kind.load_at {
            let was_held = part.kind.is_held;
            drop(part);
            drop(self.handle.wait(deadline.min(load_at).left(), |it| {
                it.kind.load_at.is_none() || it.is_load_due() || is_over(it)
            })?);
            self.handle.part.update(Part::load_if_due);
            let is_postponed =
                |it: &Part<Instances>| !was_held && it.kind.is_held && it.kind.load_at.is_some();
            part = self.handle.wait(deadline.left(), |it| is_postponed(it) || is_over(it))?;
            if !is_postponed(&part) {
                break;
            }
        }
        (!self.is_closed.load(SeqCst)).then_some(part).ok_or(Error::Closed)
    }

    /// A stale list comes with two numbers. It cannot become fresh without a change of one of them.
    fn inspect(&self, now: Instant) -> (Locked<'_>, Option<(u64, u64)>) {
        let (link, part) = (self.handle.client.session().link.lock(), self.handle.part.lock());
        let is_fresh = part.has_list && part.error.is_none() && link.is_fresh(now);
        let outage = (!is_fresh).then_some((part.kind.version, link.recoveries));
        (part, outage)
    }

    /// Also returns whether the list is stale, and warns of that once.
    fn use_list(&self) -> (Locked<'_>, bool) {
        let now = Instant::now();
        let (mut part, mut outage) = self.inspect(now);
        // This also holds while there is no list.
        if now >= part.kind.saved.touch_at {
            drop(part);
            self.handle.part.update(|it| {
                it.load_if_due();
                if it.kind.load_at.is_none() {
                    it.kind.saved.touch();
                }
            });
            (part, outage) = self.inspect(now);
        }
        if outage.is_some() && part.kind.reported_outage != outage {
            part.kind.reported_outage = outage;
            drop(part);
            log::warn!("the list of '{}' is stale: no daemon updates it", self.service);
            part = self.handle.part.lock();
        }
        (part, outage.is_some())
    }

    fn first(&self, attempts: &mut Attempts, deadline: Deadline) -> Result<Arc<Instance>> {
        drop(self.wait_until(deadline.left(), |part| part.kind.version > 0)?);
        let ((mut part, is_stale), name) = (self.use_list(), &self.service);
        Err(match part.kind.balancer.first(attempts, Instant::now()) {
            Some(instance) if !deadline.is_over() => return Ok(instance),
            Some(_) => unavailable(format!("the time for the call of '{name}' is over")),
            None if !is_stale => Error::NoInstance(name.clone()),
            None => unavailable(format!("no current list of '{name}'; check that the daemon runs")),
        })
    }

    fn try_instances<T, E>(
        &self,
        repeat: Repeat,
        deadline: Deadline,
        mut attempt: impl FnMut(&Instance) -> Result<T, CallError<E>>,
    ) -> Result<T, CallError<E>> {
        let mut attempts = Attempts::default();
        let mut picked = self.first(&mut attempts, deadline).map_err(CallError::<E>::Lookup)?;
        loop {
            let (result, now) = (attempt(&picked), Instant::now());
            let balancer = &mut self.handle.part.lock().kind.balancer;
            match result {
                Ok(_) => balancer.succeeded(&picked),
                Err(CallError::NotSent(_) | CallError::NoAnswer(_)) => {
                    balancer.failed(&picked, now)
                }
                Err(_) => {}
            }
            let next = match result {
                _ if deadline.is_over() => None,
                Err(CallError::NotSent(_)) => balancer.next(&mut attempts, now),
                Err(CallError::NoAnswer(_)) if repeat == Repeat::IfNoAnswer => {
                    balancer.repeat(&mut attempts, now)
                }
                _ => None,
            };
            match next {
                Some(instance) => picked = instance,
                None => return result,
            }
        }
    }
}

/// The list stays: a handler that looks up for each request must find it while the daemon is away.
impl Drop for Lookup {
    fn drop(&mut self) {
        if !self.is_closed.load(SeqCst) {
            self.handle.client.session().link.lock().unshare(self.handle.name);
        }
    }
}

fn seeds_of<'a>(
    (name, instance): (&String, &'a Arc<Instance>),
) -> impl Iterator<Item = (u64, Arc<Instance>)> + 'a {
    let own = hash(name);
    (0..instance.weight).map(move |draw| (scatter(own.wrapping_add(draw)), instance.clone()))
}

/// One step of splitmix64.
fn scatter(value: u64) -> u64 {
    let value = value.wrapping_add(0x9e3779b97f4a7c15);
    let value = (value ^ (value >> 30)).wrapping_mul(0xbf58476d1ce4e5b9);
    let value = (value ^ (value >> 27)).wrapping_mul(0x94d049bb133111eb);
    value ^ (value >> 31)
}

/// FNV-1a, scattered.
fn hash(text: &str) -> u64 {
    let step = |hash: u64, byte| (hash ^ u64::from(byte)).wrapping_mul(0x100000001b3);
    scatter(text.bytes().fold(0xcbf29ce484222325, step))
}
