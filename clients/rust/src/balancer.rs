//! Chooses among the instances of a service, and remembers failures. It has no clock and no lock.

use crate::Instance;
use std::collections::{hash_map::RandomState, HashMap};
use std::hash::{BuildHasher, Hasher};
use std::sync::Arc;
use std::time::{Duration, Instant};

// All libraries have these values, from clients/conformance/README.md.
const FAILED_TIME: Duration = Duration::from_secs(10);
const ATTEMPTS_MAX: usize = 10;
const REPETITIONS_MAX: u32 = 2;
const CALLS_PER_REPETITION: u32 = 5;
const BUDGET: u32 = 500 * CALLS_PER_REPETITION;

#[derive(Default)]
pub struct Balancer {
    pub chosen: Vec<Arc<Instance>>, // Without those that this host avoids.
    failed_until: Vec<Option<Instant>>, // In the same order.
    spent: u32,
}

/// What one call has done so far.
#[derive(Default)]
pub struct Attempts {
    tried: Vec<Arc<Instance>>,
    repetitions: u32,
}

fn key(instance: &Instance) -> (&str, &str) {
    (&instance.host_id, &instance.id)
}

impl Balancer {
    pub fn update(&mut self, chosen: Vec<Arc<Instance>>) {
        let old = self.chosen.iter().zip(&self.failed_until);
        let failed: HashMap<_, _> =
            old.filter_map(|(it, until)| Some((key(it), (*until)?))).collect();
        self.failed_until = chosen.iter().map(|it| failed.get(&key(it)).copied()).collect();
        self.chosen = chosen;
    }

    pub fn pick(&self, now: Instant, tried: &[Arc<Instance>]) -> Option<Arc<Instance>> {
        let all = self.chosen.iter().zip(&self.failed_until);
        let untried = all.filter(|(it, _)| tried.iter().all(|other| key(other) != key(it)));
        let working = untried.clone().filter(|(_, until)| **until <= Some(now));
        by_weight(working.map(|(it, _)| it)).or_else(|| by_weight(untried.map(|(it, _)| it)))
    }

    pub fn failed(&mut self, instance: &Instance, now: Instant) {
        if let Some(at) = self.position(instance) {
            self.failed_until[at] = Some(now + FAILED_TIME);
        }
    }

    pub fn succeeded(&mut self, instance: &Instance) {
        if let Some(at) = self.position(instance) {
            self.failed_until[at] = None;
        }
    }

    pub fn first(&mut self, call: &mut Attempts, now: Instant) -> Option<Arc<Instance>> {
        self.spent = self.spent.saturating_sub(1);
        self.next(call, now)
    }

    pub fn next(&self, call: &mut Attempts, now: Instant) -> Option<Arc<Instance>> {
        let picked = self.pick(now, &call.tried).filter(|_| call.tried.len() < ATTEMPTS_MAX)?;
        call.tried.push(picked.clone());
        Some(picked)
    }

    /// For a request that was sent. The budget keeps repetitions from overloading the service.
    pub fn repeat(&mut self, call: &mut Attempts, now: Instant) -> Option<Arc<Instance>> {
        let cost = self.position(call.tried.last()?).map_or(0, |_| CALLS_PER_REPETITION);
        if call.repetitions == REPETITIONS_MAX || self.spent + cost > BUDGET {
            return None;
        }
        let picked = self.next(call, now)?;
        call.repetitions += 1;
        self.spent += cost;
        Some(picked)
    }

    fn position(&self, instance: &Instance) -> Option<usize> {
        self.chosen.iter().position(|each| key(each) == key(instance))
    }
}

pub fn by_weight<'a>(
    all: impl Iterator<Item = &'a Arc<Instance>> + Clone,
) -> Option<Arc<Instance>> {
    // Each `RandomState` has other random keys.
    let random = RandomState::new().build_hasher().finish();
    let (drawn, mut sum) = (random.checked_rem(all.clone().map(|each| each.weight).sum())?, 0);
    all.into_iter().find_map(|each| {
        sum += each.weight;
        (sum > drawn).then(|| each.clone())
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn two() -> Vec<Arc<Instance>> {
        let one = |weight: u64| Instance { id: weight.to_string(), weight, ..Instance::default() };
        vec![one(1000).into(), one(1).into()]
    }

    #[test]
    fn a_failure_lasts_ten_seconds_or_until_the_instance_leaves() {
        let (mut balancer, start) = (Balancer::default(), Instant::now());
        let is_picked = |from: &Balancer, ms| {
            (0..20).any(|_| from.pick(start + Duration::from_millis(ms), &[]).unwrap().weight > 1)
        };
        balancer.update(two());
        balancer.failed(&two()[0], start);
        balancer.update(two());
        assert!(!is_picked(&balancer, 9999) && is_picked(&balancer, 10_000));
        balancer.update(Vec::new());
        balancer.update(two());
        assert!(is_picked(&balancer, 0));
    }

    #[test]
    fn a_repetition_is_free_if_the_instance_has_left() {
        let mut balancer = Balancer { spent: BUDGET, ..Balancer::default() };
        let (call, now) = (&mut Attempts::default(), Instant::now());
        balancer.update(two());
        let first = balancer.first(call, now).unwrap();
        assert!(balancer.repeat(call, now).is_none());
        balancer.update(two().into_iter().filter(|it| *it != first).collect());
        assert!(balancer.repeat(call, now).is_some());
    }
}
