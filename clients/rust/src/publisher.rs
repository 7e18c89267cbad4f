use crate::background_log::{self, log_later};
use crate::batch::{entries, BatchEntry};
use crate::deadline::Deadline;
use crate::error::{unavailable, Error, PublishFailure, Result};
use crate::http::{event_path, pause_after, publication};
use crate::monitor::{lock, spawn, Monitor};
use crate::outbox::{Batch, Outbox};
use crate::{session::Session, Client};
use std::sync::{Arc, Mutex, Weak};
use std::{fmt, mem, ops::Range, time::Duration};

const TOPIC_BYTES_MAX: usize = 128;
const PAYLOAD_BYTES_MAX: usize = 1 << 20;
const BUSY_TIME_MAX: Duration = Duration::from_secs(60); // The daemon waits 30 for a slow member.

/// Publishes many events in order, from a buffer of 1 MiB. Dropping it flushes.
pub struct Publisher {
    client: Client,
    outbox: Arc<Monitor<Outbox>>,
}

impl Client {
    /// For many events, this is much faster than `publish`.
    pub fn publisher(&self) -> Result<Publisher> {
        self.session().http.check_open()?;
        let (outbox, now) = (Arc::<Monitor<Outbox>>::default(), Deadline::after(Duration::ZERO));
        let session = self.session().clone();
        let sender = Sender { session, outbox: outbox.clone(), deadline: now };
        spawn(move || sender.run())?;
        self.publishers().add(&outbox);
        Ok(Publisher { client: self.clone(), outbox })
    }
}

impl Publisher {
    /// Appends the event to the buffer, and waits while that is full.
    pub fn publish(&self, topic: &str, payload: impl AsRef<[u8]>) -> Result<()> {
        let entry = BatchEntry { topic, payload: payload.as_ref() };
        if topic.len() > TOPIC_BYTES_MAX {
            return Err(Error::Invalid("the topic has more than 128 bytes; shorten it".into()));
        }
        if entry.payload.len() > PAYLOAD_BYTES_MAX {
            return Err(Error::Invalid("the payload has more than 1 MiB; split it".into()));
        }
        let time = self.client.chosen_timeout();
        let mut outbox = self.outbox.wait(time, |it| it.is_closed || it.fits(entry));
        if outbox.is_closed {
            return Err(Error::Closed);
        }
        if !outbox.fits(entry) {
            return Err(unavailable("the publisher's buffer is still full; allow more time"));
        }
        let was_empty = outbox.is_empty();
        outbox.add(entry);
        drop(outbox);
        if was_empty {
            self.outbox.update(|_| ()); // It wakes the sender.
        }
        Ok(())
    }

    /// Waits for all earlier events. [`Error::PublishFailed`] has the failures since the last flush.
    pub fn flush(&self) -> Result<()> {
        if !wait_for_answers(&self.outbox, self.client.chosen_timeout()) {
            let reason = "the events are still being sent; flush again".into();
            return Err(Error::Unavailable { reason, was_sent: true });
        }
        let failures = mem::take(&mut self.outbox.lock().failures);
        failures.is_empty().then_some(()).ok_or(Error::PublishFailed(failures))
    }

    /// Refuses further events, and flushes.
    pub fn close(&self) -> Result<()> {
        self.outbox.update(|it| it.is_closed = true);
        self.flush()
    }
}

impl Drop for Publisher {
    fn drop(&mut self) {
        // A `drop` does not wait again for what a caller has given up.
        if !self.outbox.update(|it| mem::replace(&mut it.is_closed, true))
            && !wait_for_answers(&self.outbox, self.client.chosen_timeout())
        {
            log::warn!("a publisher was dropped before all its events were sent");
        }
    }
}

impl fmt::Debug for Publisher {
    fn fmt(&self, out: &mut fmt::Formatter) -> fmt::Result {
        out.write_str("Publisher")
    }
}

fn wait_for_answers(outbox: &Monitor<Outbox>, timeout: Duration) -> bool {
    let (count, deadline) = (outbox.lock().added_count, Deadline::after(timeout));
    let is_done = outbox.wait(timeout, |it| it.done_count >= count).done_count >= count;
    if !outbox.lock().failures.is_empty() {
        background_log::flush(deadline.left());
    }
    is_done
}

/// Those of one client.
#[derive(Default)]
pub struct Publishers(Mutex<Vec<Weak<Monitor<Outbox>>>>);

impl Publishers {
    fn add(&self, outbox: &Arc<Monitor<Outbox>>) {
        let mut all = lock(&self.0);
        all.retain(|each| each.strong_count() > 0);
        all.push(Arc::downgrade(outbox));
    }

    pub fn close(&self, deadline: Deadline) {
        let all: Vec<_> = lock(&self.0).iter().filter_map(Weak::upgrade).collect();
        all.iter().for_each(|outbox| outbox.update(|it| it.is_closed = true));
        for outbox in all {
            wait_for_answers(&outbox, deadline.left());
        }
    }
}

/// Sends an outbox in its own thread, with one request at a time.
struct Sender {
    session: Arc<Session>,
    outbox: Arc<Monitor<Outbox>>,
    deadline: Deadline, // Of the last request.
}

impl Sender {
    fn run(mut self) {
        while let Some(batch) = self.next_batch() {
            let next = self.send(batch);
            self.outbox.update(|it| it.done_count = next);
        }
    }

    fn next_batch(&self) -> Option<Batch> {
        drop(self.outbox.wait(Duration::MAX, |it| it.is_closed || !it.is_empty()));
        self.outbox.update(Outbox::take)
    }

    /// Returns the number of the first event that has no outcome yet.
    fn send(&mut self, batch: Batch) -> u64 {
        if let Err(error) = self.post("batches", &batch.entries) {
            match error.status() {
                _ if self.is_general(&error) => return self.give_up(batch.numbers, error),
                Some(400..=499) => return self.send_singly(batch),
                _ => self.fail(batch.numbers.clone(), error),
            }
        }
        batch.numbers.end
    }

    fn send_singly(&mut self, batch: Batch) -> u64 {
        for (number, entry) in batch.numbers.clone().zip(entries(&batch.entries)) {
            if let Err(error) = self.post(&event_path(entry.topic, &[]), entry.payload) {
                if self.is_general(&error) {
                    return self.give_up(number..number + 1, error);
                }
                self.fail(number..number + 1, error);
            }
        }
        batch.numbers.end
    }

    fn post(&mut self, path: &str, body: &[u8]) -> Result<()> {
        let (http, busy_until) = (&self.session.http, Deadline::after(BUSY_TIME_MAX));
        let mut failures = 0;
        loop {
            self.deadline = Deadline::after(http.timeout);
            if self.session.link.lock().has_waiting_parts {
                self.session.ready(self.deadline)?; // An earlier subscription must get the events.
            }
            match http.request(&publication(path, body, self.deadline)) {
                Err(Error::Refused(no))
                    if no.status == 429 && no.retry_after < busy_until.left() =>
                {
                    http.sleep(pause_after(failures).max(no.retry_after))?;
                }
                other => return other.map(drop),
            }
            failures += 1;
        }
    }

    /// Whether each later request would wait as long, and fail in the same way.
    fn is_general(&self, error: &Error) -> bool {
        match error {
            Error::Unavailable { was_sent: true, .. } => self.deadline.is_over(),
            _ => matches!(error.status(), None | Some(401 | 429 | 503)),
        }
    }

    /// Fails all later events too, and returns as `send` does.
    fn give_up(&self, numbers: Range<u64>, mut error: Error) -> u64 {
        let next = self.outbox.update(Outbox::discard);
        self.fail(numbers.clone(), error.clone());
        if let Error::Unavailable { was_sent, .. } = &mut error {
            *was_sent = false;
        }
        if numbers.end < next {
            self.fail(numbers.end..next, error);
        }
        next
    }

    fn fail(&self, numbers: Range<u64>, error: Error) {
        let failure = PublishFailure { first: numbers.start, last: numbers.end - 1, error };
        log_later!(Error, "{failure}");
        self.outbox.lock().add_failure(failure);
    }
}
