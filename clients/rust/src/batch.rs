//! The format in which many events travel together, as in docs/reference/batches.md.

use crate::error::{unavailable, Result};
use crate::Event;
use serde::Deserialize;
use serde_json::Value;

const HEAD_BYTES: usize = 5;

#[derive(Clone, Copy)]
pub struct BatchEntry<'a> {
    pub topic: &'a str,
    pub payload: &'a [u8],
}

impl BatchEntry<'_> {
    pub fn size(self) -> usize {
        HEAD_BYTES + self.topic.len() + self.payload.len()
    }

    pub fn append_to(self, bytes: &mut Vec<u8>) {
        bytes.push(self.topic.len() as u8);
        bytes.extend_from_slice(&(self.payload.len() as u32).to_be_bytes());
        bytes.extend_from_slice(self.topic.as_bytes());
        bytes.extend_from_slice(self.payload);
    }
}

/// It ends before a malformed entry.
pub fn entries(mut rest: &[u8]) -> impl Iterator<Item = BatchEntry<'_>> {
    std::iter::from_fn(move || {
        let length = u32::from_be_bytes(rest.get(1..HEAD_BYTES)?.try_into().ok()?);
        let topic_end = HEAD_BYTES + usize::from(rest[0]);
        let topic = std::str::from_utf8(rest.get(HEAD_BYTES..topic_end)?).ok()?;
        let payload = rest[topic_end..].get(..length as usize)?;
        rest = &rest[topic_end + payload.len()..];
        Some(BatchEntry { topic, payload })
    })
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct Head {
    cursor: String,
    life: String,
    offset: u64,
    publisher: String,
    epoch: u64,
    channel: u64,
    sequence: u64,
    published_at_ms: i64,
}

/// An item `batch` of a subscription. It makes events and cursors only when they are asked for.
pub struct ReceivedBatch {
    head: Head,
    bytes: Vec<u8>,
    taken_bytes: usize,
    taken_count: u64,
}

impl ReceivedBatch {
    pub fn new(item: &Value, bytes: Vec<u8>) -> Result<Self> {
        if entries(&bytes).map(BatchEntry::size).sum::<usize>() != bytes.len() {
            return Err(unavailable("the daemon has sent a bad batch; check its URL"));
        }
        Ok(Self { head: Head::deserialize(item)?, bytes, taken_bytes: 0, taken_count: 0 })
    }

    pub fn is_finished(&self) -> bool {
        self.taken_bytes == self.bytes.len()
    }

    pub fn take(&mut self) -> Option<Event> {
        let BatchEntry { topic, payload } =
            entries(&self.bytes[self.taken_bytes..]).find(|entry| {
                self.taken_bytes += entry.size();
                self.taken_count += 1;
                !entry.topic.is_empty()
            })?;
        let Head { ref publisher, epoch, channel, published_at_ms, .. } = self.head;
        let sequence = self.head.sequence + self.taken_count - 1;
        let id = match channel {
            0 => format!("{publisher}-{epoch}-{sequence}"),
            _ => format!("{publisher}-{epoch}-{sequence}-{channel}"),
        };
        let (topic, payload, publisher) = (topic.into(), payload.into(), publisher.clone());
        Some(Event { id, topic, payload, publisher, sequence, published_at_ms })
    }

    /// The entries of the cursor that have changed so far.
    pub fn cursor(&self) -> String {
        if self.taken_count == 0 {
            return String::new();
        }
        let Head { cursor, life, offset, publisher, epoch, channel, sequence, .. } = &self.head;
        let (offset, sequence) = (offset + self.taken_count, sequence + self.taken_count - 1);
        let comma = if cursor.is_empty() { "" } else { "," };
        format!("{cursor}{comma}at:{life}-{offset},{publisher}-{epoch}-{channel}:{sequence}")
    }
}
