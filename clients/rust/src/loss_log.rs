//! Reports the gaps of one subscription, with a limit on the rate of its lines.

use crate::background_log::log_later;
use crate::deadline::Deadline;
use crate::monitor::{spawn, Monitor};
use std::{mem, sync::Arc, time::Duration};

/// All libraries have this value: see "Losses" in clients/conformance/README.md.
const LINE_INTERVAL: Duration = Duration::from_secs(10);

#[derive(Clone, Default)]
pub struct LossLog(Arc<Monitor<Losses>>);

#[derive(Default)]
struct Losses {
    topics: String,
    count: u64, // Lost events that no line has reported yet.
    next_line: Option<Deadline>,
}

impl LossLog {
    pub fn new(topics: &[&str]) -> Self {
        let topics = if topics.is_empty() { ">".into() } else { topics.join(", ") };
        Self(Arc::new(Monitor::new(Losses { topics, ..Losses::default() })))
    }

    pub fn add(&self, count: u64) {
        let mut losses = self.0.lock();
        let has_timer = losses.count > 0;
        let wait = losses.next_line.map_or(Duration::ZERO, |it| it.left());
        losses.count += count;
        drop(losses);
        if has_timer {
            return;
        }
        let log = self.clone();
        let timer = move || {
            drop(log.0.wait(wait, |it| it.count == 0));
            log.flush();
        };
        if wait.is_zero() || spawn(timer).is_err() {
            self.flush();
        }
    }

    pub fn flush(&self) {
        self.0.update(|Losses { topics, count, next_line }| {
            if let count @ 1.. = mem::take(count) {
                log_later!(
                    Warn,
                    "the subscription to '{topics}' has lost {count} event(s), counted over all \
                     topics: the program has read too slowly, or a daemon was stopped or cut off; \
                     read faster or raise retention_bytes, and read the present state again"
                );
                *next_line = Some(Deadline::after(LINE_INTERVAL));
            }
        });
    }
}
