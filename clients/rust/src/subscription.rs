use crate::batch::ReceivedBatch;
use crate::loss_log::LossLog;
use crate::part::{until_closed, Handle, Kind};
use crate::{Client, Error, Filter, Item, Result};
use serde::Deserialize;
use serde_json::{json, Value};
use std::collections::{BTreeMap, VecDeque};
use std::mem;
use std::time::{Duration, Instant};

const DELIVERED: [&str; 8] =
    ["event", "gap", "missed", "state_reload", "member", "record", "state", "service"];

/// Delivers items in order, until it is dropped or closed.
#[derive(Debug)]
#[must_use = "dropping it ends the subscription"]
pub struct Subscription(Handle<Queue>);

enum Unread {
    /// With its cursor, and whether that is whole.
    Single(Option<Item>, String, bool),
    Batch(ReceivedBatch),
}

#[derive(Default)]
struct Queue {
    filter: Value,
    unread: VecDeque<Unread>,           // The daemon limits their size.
    position: BTreeMap<String, String>, // The entries of the cursor, by their keys.
    losses: LossLog,
}

impl Queue {
    fn pass(&mut self, cursor: &str) {
        for entry in cursor.split_terminator(',') {
            self.position.insert(entry.split(':').next().unwrap_or(entry).into(), entry.into());
        }
    }

    fn cursor(&mut self) -> String {
        if let Some(Unread::Batch(begun)) = self.unread.front() {
            self.pass(&begun.cursor());
        }
        self.passed()
    }

    fn passed(&self) -> String {
        self.position.values().cloned().collect::<Vec<_>>().join(",")
    }

    fn pop(&mut self) -> Option<Item> {
        let (item, cursor, is_whole) = match self.unread.front_mut()? {
            Unread::Single(item, cursor, is_whole) => (item.take(), mem::take(cursor), *is_whole),
            Unread::Batch(batch) => match batch.take().map(Item::Event) {
                item if batch.is_finished() => (item, batch.cursor(), false),
                item => return item,
            },
        };
        self.unread.pop_front();
        if is_whole {
            self.position.clear();
        }
        self.pass(&cursor);
        item
    }
}

impl Kind for Queue {
    fn body(&self) -> Option<Value> {
        let mut body = self.unread.is_empty().then(|| self.filter.clone())?;
        if !self.position.is_empty() {
            body["cursor"] = json!(self.passed());
            body.as_object_mut()?.remove("from");
        }
        Some(body)
    }

    fn accepted(&mut self, body: &Value, answer: &Value) {
        if body["cursor"].is_null() {
            let newer = self.cursor(); // Items can be taken before the answer arrives.
            self.pass(answer["cursor"].as_str().unwrap_or_default());
            self.pass(&newer);
        }
    }

    fn take(&mut self, wire: &Value) -> Result<()> {
        let [kind, cursor] = ["type", "cursor"].map(|key| wire[key].as_str().unwrap_or_default());
        let item = DELIVERED.contains(&kind).then(|| Item::deserialize(wire)).transpose()?;
        if let Some(Item::Gap { first, last, .. }) = &item {
            self.losses.add(last.saturating_sub(*first) + 1);
        }
        let is_whole = matches!(kind, "position" | "paused");
        self.unread.push_back(Unread::Single(item, cursor.into(), is_whole));
        Ok(())
    }

    fn ended(&self) {
        self.losses.flush();
    }

    fn take_batch(&mut self, batch: ReceivedBatch) {
        self.unread.push_back(Unread::Batch(batch));
    }
}

impl Client {
    /// Follows what the filter names.
    pub fn subscribe(&self, Filter(mut filter): Filter) -> Result<Subscription> {
        let is_named = |key: &str| filter[key] == true || !filter[key][0].is_null();
        let has_others = ["members", "records", "state", "services"].into_iter().any(is_named);
        let has_list = ["topics", "state", "services"].iter().any(|key| filter[key].is_array());
        if has_list && !is_named("topics") && !has_others {
            let why = "the lists of the subscription are empty";
            return Err(Error::Invalid(format!("{why}; name something, or '>' for all topics")));
        }
        filter["events"] = json!(is_named("topics") || !has_others);
        let cursor = filter.as_object_mut().and_then(|all| all.remove("cursor"));
        let losses = LossLog::new(&Vec::deserialize(&filter["topics"]).unwrap_or_default());
        let mut queue = Queue { filter, losses, ..Queue::default() };
        queue.pass(cursor.as_ref().and_then(Value::as_str).unwrap_or_default());
        Handle::add(self, "subscriptions", queue).map(Subscription)
    }
}

impl Subscription {
    /// Waits for each item. It ends when the subscription is closed, or after the first error.
    pub fn iter(&self) -> impl Iterator<Item = Result<Item>> + '_ {
        until_closed(|| self.recv_timeout(Duration::MAX)).filter_map(Result::transpose)
    }

    /// The next item, or `None` after the timeout.
    pub fn recv_timeout(&self, timeout: Duration) -> Result<Option<Item>> {
        let begun = Instant::now();
        loop {
            let left = timeout.saturating_sub(begun.elapsed());
            let mut part = self.0.wait(left, |part| !part.kind.unread.is_empty())?;
            if part.kind.unread.is_empty() {
                return Ok(None);
            }
            let item = part.kind.pop();
            if part.kind.unread.is_empty() && !part.is_attached {
                drop(part);
                self.0.client.session().link.update(|link| link.enqueue(self.0.name));
            }
            if item.is_some() {
                return Ok(item);
            }
        }
    }

    /// The position after the last item that you have received. Store it to continue there.
    pub fn cursor(&self) -> String {
        self.0.part.lock().kind.cursor()
    }

    /// Ends it, and wakes those who wait for an item.
    pub fn close(&self) {
        self.0.close();
    }
}

#[cfg(feature = "stream")]
mod stream {
    use crate::{monitor::lock, Error, Item, Result, Subscription};
    use std::task::{Context, Poll};

    impl futures_core::Stream for Subscription {
        type Item = Result<Item>;

        fn poll_next(
            self: std::pin::Pin<&mut Self>,
            task: &mut Context,
        ) -> Poll<Option<Self::Item>> {
            *lock(&self.0.part.waker) = Some(task.waker().clone());
            match self.recv_timeout(std::time::Duration::ZERO) {
                Ok(None) => Poll::Pending,
                Err(Error::Closed) => Poll::Ready(None),
                Ok(Some(item)) => Poll::Ready(Some(Ok(item))),
                Err(error) => {
                    self.0.part.lock().error = Some(Error::Closed);
                    Poll::Ready(Some(Err(error)))
                }
            }
        }
    }
}
