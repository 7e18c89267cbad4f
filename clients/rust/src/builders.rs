//! What applications give. The daemon judges the values, and has defaults for all that is not set.

use crate::Health;
use serde_json::{json, Value};
use std::{collections::BTreeMap, convert::identity as same, time::Duration};

/// Defines methods that convert their argument and set it as a field of the JSON.
macro_rules! setters {
    ($($(#[$doc:meta])* $name:ident($kind:ty) => $key:literal, $convert:expr;)*) => {$(
        $(#[$doc])*
        #[must_use]
        pub fn $name(mut self, value: $kind) -> Self {
            self.0[$key] = json!($convert(value));
            self
        }
    )*};
}

/// Rounds up, so that a short time does not become none.
pub fn ceil_ms(time: Duration) -> u64 {
    time.saturating_add(Duration::from_nanos(999_999)).as_millis().try_into().unwrap_or(u64::MAX)
}

/// What to follow. If it names nothing: all events. One that has only empty lists is refused.
#[derive(Clone, Debug, Default)]
pub struct Filter(pub(crate) Value);

impl Filter {
    setters! {
        /// Patterns, such as `orders.*` or `orders.>`.
        topics(&[&str]) => "topics", same;
        members(bool) => "members", same;
        records(bool) => "records", same;
        /// Prefixes of keys of the shared map.
        keys(&[&str]) => "state", same;
        services(&[&str]) => "services", same;
        /// Continues after an earlier subscription. An empty cursor counts as none.
        cursor(&str) => "cursor", same;
        /// Without a cursor, begins with the oldest item that the daemon has.
        oldest_first(bool) => "from", |is_oldest| if is_oldest { "oldest" } else { "now" };
    }
}

/// Describes an instance.
#[derive(Clone)]
pub struct Service(pub(crate) Value);

impl Service {
    pub fn new(name: &str) -> Self {
        Self(json!({ "name": name }))
    }

    setters! {
        port(impl Into<i64>) => "port", Into::<i64>::into;
        /// Unique on the host. Default: `NAME-PORT`.
        id(&str) => "id", same;
        address(&str) => "address", same;
        tags(&[&str]) => "tags", same;
        metadata(&[(&str, &str)]) => "metadata", map;
        weight(impl Into<i64>) => "weight", Into::<i64>::into;
        status(Health) => "status", same;
        checks(&[Check]) => "checks", list;
        /// Makes it a problem if the service has fewer available instances.
        needs(impl Into<i64>) => "needs", Into::<i64>::into;
        /// Which instances readers use, such as `near` or `tag:primary,tag:standby`.
        policy(&str) => "policy", same;
        /// It runs at its address. All hosts that register it are listed as one instance.
        external(bool) => "external", same;
    }
}

/// A test that the daemon repeats.
#[derive(Clone)] // Not `Debug`, because a header can be a secret.
pub struct Check(Value);

impl Check {
    /// Of the type `http`, `tcp`, `ttl` or `process`.
    pub fn new(kind: &str) -> Self {
        Self(json!({ "type": kind }))
    }

    setters! {
        /// For http a path or a URL; for tcp a port, or an address with a port.
        target(&str) => "target", same;
        name(&str) => "name", same;
        method(&str) => "method", same;
        headers(&[(&str, &str)]) => "headers", map;
        /// Accepts any certificate.
        insecure(bool) => "insecure", same;
        interval(Duration) => "interval_ms", ceil_ms;
        timeout(Duration) => "timeout_ms", ceil_ms;
        /// The longest time between two reports.
        ttl(Duration) => "ttl_ms", ceil_ms;
        /// Good results in a row until it passes.
        rise(u32) => "rise", same;
        /// Bad results in a row until it is critical.
        fall(u32) => "fall", same;
        /// Deregisters the instance when it has been critical for this time.
        remove_after(Duration) => "remove_after_ms", ceil_ms;
    }
}

fn map<'a>(pairs: &[(&'a str, &'a str)]) -> BTreeMap<&'a str, &'a str> {
    pairs.iter().copied().collect()
}

fn list(checks: &[Check]) -> Vec<&Value> {
    checks.iter().map(|check| &check.0).collect()
}
