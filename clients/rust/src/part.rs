//! What a session carries: subscriptions, registrations, lookups and handlers.

use crate::batch::ReceivedBatch;
use crate::{deadline::Deadline, monitor::Monitor, session::IfAway, Client, Error, Result};
use serde_json::Value;
use std::sync::{Arc, MutexGuard};
use std::{fmt, time::Duration};

/// What differs between the kinds of parts.
pub trait Kind: Send + 'static {
    /// `None`: do not put it now.
    fn body(&self) -> Option<Value>;
    fn accepted(&mut self, _body: &Value, _answer: &Value) {}
    /// The daemon has refused the part, or the token.
    fn refused(&mut self) {}
    /// The part was closed or refused, and gets no further item.
    fn ended(&self) {}
    /// An attempt to open the stream has failed without a refusal.
    fn unreachable(&self) {}
    fn take(&mut self, item: &Value) -> Result<()>;
    fn take_batch(&mut self, _batch: ReceivedBatch) {}
    /// For the log, after `take`.
    fn warning(&self) -> Option<String> {
        None
    }
}

pub struct Part<K: ?Sized> {
    pub route: &'static str,
    pub is_attached: bool, // The daemon has it in the current session.
    pub is_deleted: bool,  // The daemon has confirmed that.
    pub has_stream: bool,
    pub is_unreachable: bool, // As in the `Link`.
    pub has_list: bool,       // The present stream has brought it its instances or keys.
    pub error: Option<Error>,
    pub kind: K,
}

pub type SharedPart<K> = Arc<Monitor<Part<K>>>;

pub fn new_part<K>(route: &'static str, kind: K) -> SharedPart<K> {
    Arc::new(Monitor::new(Part {
        route,
        is_attached: false,
        is_deleted: false,
        has_stream: false,
        is_unreachable: false,
        has_list: false,
        error: None,
        kind,
    }))
}

/// The application's share of a part. It keeps the client alive.
pub struct Handle<K> {
    pub client: Client,
    pub name: u64,
    pub part: SharedPart<K>,
    pub is_shared: bool, // Otherwise its `drop` ends the part.
}

impl<K: Kind> Handle<K> {
    pub fn add(client: &Client, route: &'static str, kind: K) -> Result<Self> {
        let (session, deadline, part) =
            (client.session(), client.deadline(), new_part(route, kind));
        session.start(deadline)?;
        let (name, ticket) = session.link.update(|link| link.insert(part.clone(), None))?;
        let handle = Self { client: client.clone(), name, part, is_shared: false };
        handle.settle(ticket, deadline)?;
        Ok(handle)
    }
}

impl<K> Handle<K> {
    /// Waits until the part is put, and returns a refusal. It follows `Link::watch`.
    pub fn settle(&self, ticket: u64, deadline: Deadline) -> Result<()> {
        let link = &self.client.session().link;
        link.wait(deadline.left(), |link| link.is_closed || link.is_answered(ticket))
            .unwatch(self.name);
        self.part.lock().error.clone().map_or(Ok(()), Err)
    }

    /// Also returns after the timeout. Fails when the part has ended.
    pub fn wait(
        &self,
        timeout: Duration,
        is_done: impl Fn(&Part<K>) -> bool,
    ) -> Result<MutexGuard<'_, Part<K>>> {
        let part = self.part.wait(timeout, |part| part.error.is_some() || is_done(part));
        part.error.clone().map_or(Ok(part), Err)
    }

    pub fn close(&self) {
        self.client.session().remove(self.name, None, self.client.deadline(), IfAway::GiveUp);
    }
}

impl<K> Drop for Handle<K> {
    fn drop(&mut self) {
        if !self.is_shared {
            self.close();
        }
    }
}

impl<K> fmt::Debug for Handle<K> {
    fn fmt(&self, out: &mut fmt::Formatter) -> fmt::Result {
        self.name.fmt(out)
    }
}

/// Ends after the first error, and leaves that out if it is `Closed`.
pub fn until_closed<T>(mut next: impl FnMut() -> Result<T>) -> impl Iterator<Item = Result<T>> {
    let mut has_failed = false;
    std::iter::from_fn(move || {
        let result = (!has_failed).then(&mut next)?;
        has_failed = result.is_err();
        (!matches!(result, Err(Error::Closed))).then_some(result)
    })
}
