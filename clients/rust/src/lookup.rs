use crate::session::{until_closed, Handle, Kind};
use crate::{Client, Instance, Result};
use serde::Deserialize;
use serde_json::{json, Value};
use std::collections::{hash_map::RandomState, BTreeMap};
use std::hash::{BuildHasher, Hasher};
use std::{sync::Arc, time::Duration};

/// A copy of the chosen instances of a service. Pickers return `None` if it is empty.
#[derive(Debug)]
pub struct Lookup(Handle<Instances>);

#[derive(Default)]
struct Instances {
    wanted: Value,
    available: BTreeMap<String, Arc<Instance>>, // By HOST_ID/ID.
    chosen: Vec<Arc<Instance>>,                 // Without those that this host avoids.
    version: u64,
}

impl Kind for Instances {
    fn body(&self) -> Option<Value> {
        Some(self.wanted.clone())
    }

    fn take(&mut self, item: &Value) -> Result<()> {
        if item["type"] == "instances" {
            let changed = Vec::<Instance>::deserialize(&item["changed"])?;
            let removed = std::collections::HashSet::<&str>::deserialize(&item["removed"])?;
            self.available.retain(|key, _| item["is_whole"] != true && !removed.contains(&**key));
            let keyed = |each: Instance| (format!("{}/{}", each.host_id, each.id), Arc::new(each));
            self.available.extend(changed.into_iter().map(keyed));
            self.chosen = self.available.values().filter(|it| !it.is_avoided).cloned().collect();
            self.version += 1;
        }
        Ok(())
    }
}

impl Client {
    /// Keeps a copy of the available instances that have all these tags.
    pub fn lookup(&self, name: &str, tags: &[&str]) -> Result<Lookup> {
        let empty = Instances { wanted: json!({"name": name, "tags": tags}), ..Default::default() };
        let handle = Handle::add(self, "lookups", empty)?;
        // While the daemon is away the copy is empty, which is no error.
        drop(
            handle
                .wait(self.session().http.timeout, |it| it.kind.version > 0 || !it.is_attached)?,
        );
        Ok(Lookup(handle))
    }
}

impl Lookup {
    pub fn instances(&self) -> Vec<Arc<Instance>> {
        self.0.part.lock().kind.chosen.clone()
    }

    /// Picks by their weights.
    pub fn random(&self) -> Option<Arc<Instance>> {
        by_weight(self.0.part.lock().kind.chosen.iter())
    }

    /// Picks one of those on the host with the shortest round trip.
    pub fn nearest(&self) -> Option<Arc<Instance>> {
        let (part, distance) = (self.0.part.lock(), |it: &Instance| it.rtt_us.unwrap_or(u64::MAX));
        let best = part.kind.chosen.iter().map(|each| distance(each)).min()?;
        by_weight(part.kind.chosen.iter().filter(|each| distance(each) == best))
    }

    /// Picks the same as `grapevine owners KEY --service NAME`, in every language.
    pub fn owner(&self, key: &str) -> Option<Arc<Instance>> {
        let (part, wanted) = (self.0.part.lock(), hash(key));
        let best = part.kind.available.iter().max_by_key(|(name, instance)| {
            let own = hash(name);
            (0..instance.weight).map(|draw| scatter(wanted ^ scatter(own.wrapping_add(draw)))).max()
        });
        best.map(|(_, instance)| instance.clone())
    }

    /// Waits for at least `count` instances. False after the timeout.
    pub fn wait(&self, count: usize, timeout: Duration) -> Result<bool> {
        Ok(self.0.wait(timeout, |part| part.kind.chosen.len() >= count)?.kind.chosen.len() >= count)
    }

    /// The instances now and after each change, until the lookup is closed.
    pub fn changes(&self) -> impl Iterator<Item = Result<Vec<Arc<Instance>>>> + '_ {
        let mut seen = 0;
        until_closed(move || {
            let part = self.0.wait(Duration::MAX, |part| part.kind.version != seen)?;
            seen = part.kind.version;
            Ok(part.kind.chosen.clone())
        })
    }

    pub fn close(&self) {
        self.0.close();
    }
}

fn by_weight<'a>(all: impl Iterator<Item = &'a Arc<Instance>> + Clone) -> Option<Arc<Instance>> {
    // Each `RandomState` has other random keys.
    let random = RandomState::new().build_hasher().finish();
    let (drawn, mut sum) = (random.checked_rem(all.clone().map(|each| each.weight).sum())?, 0);
    all.into_iter().find_map(|each| {
        sum += each.weight;
        (sum > drawn).then(|| each.clone())
    })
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
