//! What applications get. Unknown fields are ignored, because newer daemons may add some.

use base64::{engine::general_purpose::STANDARD, Engine};
use serde::{de::Error, Deserialize, Deserializer};
use std::collections::BTreeMap;

/// A daemon of the overlay.
#[derive(Clone, Debug, Default, Deserialize, PartialEq, Eq)]
#[serde(default)]
pub struct Member {
    pub id: String,
    pub name: String,
    /// `alive`, `suspect`, `dead` or `left`.
    pub status: String,
    pub addresses: Vec<String>,
    pub labels: BTreeMap<String, String>,
    pub is_self: bool,
}

/// A service on one host.
#[derive(Clone, Debug, Default, Deserialize, PartialEq, Eq)]
#[serde(default)]
pub struct Instance {
    pub id: String,
    pub name: String,
    pub address: String,
    pub port: u16,
    pub tags: Vec<String>,
    pub metadata: BTreeMap<String, String>,
    pub weight: u64,
    pub status: String,
    pub is_available: bool,
    /// By this host. Only `owner` returns such an instance.
    pub is_avoided: bool,
    pub host: String,
    pub host_id: String,
    pub labels: BTreeMap<String, String>,
    pub rtt_us: Option<u64>,
}

impl Instance {
    /// Such as `10.0.0.7:80` or `[fd00::7]:80`. Without a port it is the address.
    pub fn endpoint(&self) -> String {
        match self.port {
            0 => self.address.clone(),
            port if self.address.contains(':') => format!("[{}]:{port}", self.address),
            port => format!("{}:{port}", self.address),
        }
    }

    /// Such as `http://[fd00::7]:80`, without a path. A zone id is escaped as in RFC 6874.
    pub fn url(&self) -> String {
        match self.endpoint().replace('%', "%25") {
            bare if self.port == 0 && bare.contains(':') => format!("http://[{bare}]"),
            endpoint => format!("http://{endpoint}"),
        }
    }
}

/// A key of the shared map.
#[derive(Clone, Debug, Default, Deserialize, PartialEq, Eq)]
#[serde(default)]
pub struct Entry {
    pub key: String,
    /// `value`, `counter` or `set`: says whether `value`, `count` or `elements` counts.
    #[serde(rename = "type")]
    pub kind: String,
    pub version: String,
    #[serde(flatten, deserialize_with = "bytes")]
    pub value: Vec<u8>,
    /// Of a set: all its elements. Writes and subscriptions list only 1,024 of them.
    #[serde(alias = "element_count")]
    pub count: i64,
    pub elements: Vec<String>,
}

/// What a member has published.
#[derive(Clone, Debug, Default, Deserialize, PartialEq, Eq)]
#[serde(default)]
pub struct Event {
    pub id: String,
    pub topic: String,
    #[serde(flatten, deserialize_with = "bytes")]
    pub payload: Vec<u8>,
    pub publisher: String,
    pub sequence: u64,
    pub published_at_ms: i64,
}

/// What a subscription delivers.
#[derive(Clone, Debug, Deserialize, PartialEq, Eq)]
#[serde(tag = "type", rename_all = "lowercase")]
#[non_exhaustive]
pub enum Item {
    Event(Event),
    /// These events of this publisher are lost. Their topics are unknown.
    Gap {
        publisher: String,
        first: u64,
        last: u64,
    },
    /// Items may be missing. If you keep a copy of members, records or keys, read them again.
    #[serde(alias = "state_reload")]
    Missed {
        #[serde(default)]
        reason: String,
    },
    /// A member has `joined`, `left`, `died` and so on.
    Member {
        kind: String,
        member: Member,
    },
    /// Keys of the record of the member with this id have changed. `None`: deleted.
    Record {
        member: String,
        #[serde(deserialize_with = "record")]
        changes: BTreeMap<String, Option<String>>,
    },
    /// A key of the shared map has changed. `None`: deleted.
    #[serde(rename = "state")]
    Key {
        key: String,
        entry: Option<Entry>,
    },
    /// An instance has `changed` or was `removed`.
    Service {
        kind: String,
        instance: Box<Instance>,
    },
}

/// The daemon sends bytes as text if they are UTF-8, and otherwise in base64.
#[derive(Deserialize)]
struct Bytes {
    #[serde(default)]
    key: String,
    #[serde(alias = "payload")]
    value: Option<String>,
    #[serde(alias = "payload_base64")]
    value_base64: Option<String>,
}

impl Bytes {
    fn decode<E: Error>(self) -> Result<(String, Option<Vec<u8>>), E> {
        let binary = self.value_base64.map(|text| STANDARD.decode(text).map_err(E::custom));
        Ok((self.key, binary.transpose()?.or_else(|| self.value.map(String::into_bytes))))
    }
}

pub fn base64(data: impl AsRef<[u8]>) -> String {
    STANDARD.encode(data)
}

pub fn bytes<'a, D: Deserializer<'a>>(from: D) -> Result<Vec<u8>, D::Error> {
    Bytes::deserialize(from)?.decode().map(|(_, bytes)| bytes.unwrap_or_default())
}

pub fn name<'a, D: Deserializer<'a>>(from: D) -> Result<String, D::Error> {
    Ok(Member::deserialize(from)?.name)
}

type Record = BTreeMap<String, Option<String>>;

pub fn record<'a, D: Deserializer<'a>>(from: D) -> Result<Record, D::Error> {
    let text = |bytes: Vec<u8>| String::from_utf8_lossy(&bytes).into_owned();
    let pairs = Vec::deserialize(from)?.into_iter().map(Bytes::decode);
    pairs.map(|pair| pair.map(|(key, bytes)| (key, bytes.map(text)))).collect()
}
