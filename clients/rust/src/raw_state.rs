//! The response to a read of the key-value store with `raw=1`: a line of JSON, then the bytes of
//! its values. It is an error if the bytes do not have the sizes that the JSON states.

use crate::{connection::Fallible, Entry};
use serde::Deserialize;
use serde_json::Value;

const WRONG_SIZE: &str = "the values of the response have a wrong size";

pub struct Page {
    pub entries: Vec<Entry>,
    /// `None` on the last page.
    pub next: Option<String>,
}

pub fn entry(body: &[u8]) -> Fallible<Entry> {
    let (head, bytes) = split(body)?;
    Ok(entries(&[head], bytes)?.remove(0))
}

pub fn page(body: &[u8]) -> Fallible<Page> {
    let (head, bytes) = split(body)?;
    let heads = head["entries"].as_array().ok_or("the response has no entries")?;
    Ok(Page { entries: entries(heads, bytes)?, next: Option::deserialize(&head["next"])? })
}

fn split(body: &[u8]) -> Fallible<(Value, &[u8])> {
    let end = body.iter().position(|byte| *byte == b'\n').ok_or("the response is not raw")?;
    Ok((serde_json::from_slice(&body[..end])?, &body[end + 1..]))
}

fn entries(heads: &[Value], mut bytes: &[u8]) -> Fallible<Vec<Entry>> {
    let mut all = Vec::with_capacity(heads.len());
    for head in heads {
        let mut entry = Entry::deserialize(head)?;
        if entry.kind == "value" {
            let size = usize::deserialize(&head["value_bytes"])?;
            entry.value = bytes.get(..size).ok_or(WRONG_SIZE)?.to_vec();
            bytes = &bytes[size..];
        }
        all.push(entry);
    }
    bytes.is_empty().then_some(all).ok_or_else(|| WRONG_SIZE.into())
}

#[cfg(test)]
mod tests {
    #[test]
    fn a_value_must_have_its_stated_size() {
        let read = |rest: &str| {
            let body = format!(r#"{{"key": "k", "type": "value", "value_bytes": 2}}{rest}"#);
            super::entry(body.as_bytes()).ok().map(|entry| entry.value)
        };
        assert_eq!(read("\na\n"), Some(b"a\n".to_vec()));
        assert_eq!(["", "\na", "\nabc"].map(read), [None, None, None]);
    }
}
