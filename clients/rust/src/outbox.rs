//! The unsent events and the failures of a publisher. It does no I/O.

use crate::{batch::BatchEntry, Error, PublishFailure};
use std::{collections::VecDeque, ops::Range};

const BYTES_MAX: usize = 1 << 20; // At the limit, the caller waits.
const BATCH_BYTES_MAX: usize = 128 << 10; // At these limits of the daemon, the next batch begins.
const BATCH_EVENTS_MAX: u64 = 1024;
const FAILURES_MAX: usize = 1024; // At the limit, the last range grows, and its outcome is unknown.

pub struct Batch {
    pub numbers: Range<u64>,
    pub entries: Vec<u8>,
}

#[derive(Default)]
pub struct Outbox {
    pub is_closed: bool,
    pub added_count: u64,
    pub done_count: u64,
    pub failures: Vec<PublishFailure>,
    batches: VecDeque<Batch>,
    bytes: usize,
}

impl Outbox {
    pub fn is_empty(&self) -> bool {
        self.batches.is_empty()
    }

    pub fn fits(&self, entry: BatchEntry) -> bool {
        self.is_empty() || self.bytes + entry.size() <= BYTES_MAX
    }

    pub fn add(&mut self, entry: BatchEntry) {
        let number = self.added_count;
        let has_room = |batch: &Batch| {
            number - batch.numbers.start < BATCH_EVENTS_MAX
                && batch.entries.len() + entry.size() <= BATCH_BYTES_MAX
        };
        if !matches!(self.batches.back(), Some(last) if has_room(last)) {
            self.batches.push_back(Batch { numbers: number..number, entries: Vec::new() });
        }
        let last = self.batches.len() - 1;
        entry.append_to(&mut self.batches[last].entries);
        self.batches[last].numbers.end += 1;
        self.added_count += 1;
        self.bytes += entry.size();
    }

    pub fn take(&mut self) -> Option<Batch> {
        let batch = self.batches.pop_front()?;
        self.bytes -= batch.entries.len();
        Some(batch)
    }

    /// Returns the number of the next event.
    pub fn discard(&mut self) -> u64 {
        while self.take().is_some() {}
        self.added_count
    }

    pub fn add_failure(&mut self, next: PublishFailure) {
        let is_full = self.failures.len() == FAILURES_MAX;
        match self.failures.last_mut() {
            Some(old) if continues(old, &next) => old.last = next.last,
            Some(old) if is_full => {
                let reason = "too many failures to list; flush more often".into();
                (old.last, old.error) = (next.last, Error::Unavailable { reason, was_sent: true });
            }
            _ => self.failures.push(next),
        }
    }
}

fn continues(old: &PublishFailure, next: &PublishFailure) -> bool {
    let is_alike = match (&old.error, &next.error) {
        (Error::Refused(a), Error::Refused(b)) => a.status == b.status && a.field == b.field,
        (Error::Unavailable { was_sent: a, .. }, Error::Unavailable { was_sent: b, .. }) => a == b,
        (a, b) => a == b,
    };
    is_alike && old.last + 1 == next.first
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_buffer_and_its_batches_are_bounded() {
        for (size, first_batch) in [(8, BATCH_EVENTS_MAX), (1024, 128)] {
            let (mut outbox, payload) = (Outbox::default(), vec![0; size - 6]);
            let entry = BatchEntry { topic: "t", payload: &payload };
            while outbox.fits(entry) {
                outbox.add(entry);
            }
            assert_eq!(outbox.added_count as usize, BYTES_MAX / size);
            assert_eq!(outbox.take().unwrap().numbers, 0..first_batch);
        }
    }

    #[test]
    fn failures_beyond_the_limit_have_an_unknown_outcome() {
        let mut outbox = Outbox::default();
        for first in (0..).step_by(2).take(FAILURES_MAX + 1) {
            outbox.add_failure(PublishFailure { first, last: first, error: Error::Closed });
        }
        let end = outbox.failures.last().unwrap();
        assert_eq!((end.first, end.last, end.was_sent()), (2046, 2048, true));
    }
}
