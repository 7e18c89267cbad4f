//! The one stream of a client. A thread reads it, and restores its parts after each failure.

use crate::connection::read_line;
use crate::error::{unavailable, Error, Result};
use crate::http::{call, cut, escape, no_answer, pause_after, Http};
use crate::monitor::{lock, Monitor};
use crate::Client;
use serde_json::Value;
use std::sync::{Arc, Mutex, MutexGuard, Weak};
use std::thread::{self, JoinHandle};
use std::{collections::BTreeMap, fmt, io::BufReader, mem, net::TcpStream, time::Duration};

const SILENCE_MAX: Duration = Duration::from_secs(45); // Three heartbeats.
const LINE_BYTES_MAX: u64 = 64 << 20;

/// What differs between the kinds of parts.
pub trait Kind: Send + 'static {
    /// `None`: do not put it now.
    fn body(&self) -> Option<Value>;
    fn accepted(&mut self, _answer: &Value) {}
    fn take(&mut self, item: &Value) -> Result<()>;
}

/// What a session carries.
pub struct Part<K: ?Sized> {
    route: &'static str,
    pub is_attached: bool, // The daemon has it in the current session.
    pub error: Option<Error>,
    pub kind: K,
}

type AnyPart = Arc<Monitor<Part<dyn Kind>>>;

/// Lock in this order: `link`, `parts`, a part.
pub struct Session {
    pub http: Arc<Http>,
    link: Mutex<Link>, // Keeps the requests about parts in order.
    parts: Mutex<BTreeMap<u64, AnyPart>>,
    pub status: Monitor<Status>,
}

#[derive(Default)]
struct Link {
    id: Option<String>, // Only while there is a stream.
    socket: Weak<TcpStream>,
    part_count: u64,
}

#[derive(Default)]
pub struct Status {
    pub has_waiting_parts: bool, // Added while the daemon was away.
    is_ready: bool,
    failure: Option<Error>,
    thread: Option<JoinHandle<()>>,
}

impl Session {
    pub fn new(http: Arc<Http>) -> Self {
        Self { http, link: Mutex::default(), parts: Mutex::default(), status: Monitor::default() }
    }

    /// Waits for the first attempt to open the stream.
    fn start(self: &Arc<Self>) -> Result<()> {
        let (mut status, session) = (self.status.lock(), self.clone());
        if status.thread.is_none() && status.failure.is_none() {
            status.thread = Some(spawn(move || session.run())?);
        }
        drop(status);
        match &self.status.wait(Duration::MAX, |it| it.is_ready || it.failure.is_some()).failure {
            Some(error) if matches!(error.status(), Some(400 | 401 | 403)) => Err(error.clone()),
            _ => Ok(()),
        }
    }

    pub fn ready(self: &Arc<Self>) -> Result<()> {
        self.start()?;
        let is_over = |status: &Status| matches!(status.failure, None | Some(Error::Closed));
        match &self.status.wait(self.http.timeout, is_over).failure {
            None => Ok(()),
            Some(Error::Closed) => Err(Error::Closed),
            Some(error) => Err(unavailable(format!("not connected: {error}"))),
        }
    }

    /// Puts the part if the daemon lacks it. Returns a refusal, which ends the part.
    pub fn attach(&self, name: u64) -> Result<()> {
        self.put(&mut lock(&self.link), name)
    }

    /// Returns whether there is a stream afterwards.
    pub fn remove(&self, name: u64, failure: Option<&str>) -> bool {
        let mut link = lock(&self.link);
        self.delete(&mut link, name, failure);
        link.id.is_some()
    }

    pub fn close(&self) {
        let mut link = lock(&self.link);
        self.names().into_iter().for_each(|name| self.delete(&mut link, name, None));
        self.http.close();
        self.drop_stream(&mut link, Error::Closed);
        drop(link);
        let reader = self.status.lock().thread.take();
        // A panic of that thread has been printed.
        reader.filter(|it| it.thread().id() != thread::current().id()).map(JoinHandle::join);
    }

    fn names(&self) -> Vec<u64> {
        lock(&self.parts).keys().copied().collect()
    }

    fn part(&self, name: u64) -> Option<AnyPart> {
        lock(&self.parts).get(&name).cloned()
    }

    fn end(&self, name: u64, error: Error) -> Option<&'static str> {
        let part = lock(&self.parts).remove(&name)?;
        part.update(|part| part.error = Some(error));
        let route = part.lock().route;
        Some(route)
    }

    fn put(&self, link: &mut Link, name: u64) -> Result<()> {
        let (id, part) = match link.id.as_ref().zip(self.part(name)) {
            Some(both) => both,
            None => return Ok(()),
        };
        let mut state = part.lock();
        if let Some(body) = state.kind.body().filter(|_| !state.is_attached) {
            let path = format!("sessions/{id}/{}/{name}", state.route);
            state.is_attached = true;
            drop(state);
            match self.http.once(&call("PUT", &path, body)) {
                Ok(answer) => part.lock().kind.accepted(&answer),
                Err(error) if matches!(error.status(), None | Some(401 | 404 | 429 | 500..)) => {
                    self.drop_stream(link, error)
                }
                Err(error) => return self.end(name, error.clone()).map_or(Ok(()), |_| Err(error)),
            }
        }
        Ok(())
    }

    fn delete(&self, link: &mut Link, name: u64, failure: Option<&str>) {
        if let Some((route, id)) = self.end(name, Error::Closed).zip(link.id.as_ref()) {
            let path = format!("sessions/{id}/parts/{name}");
            let delete = |path: &str| self.http.once(&call("DELETE", path, Value::Null));
            let failure = failure.or_else(|| thread::panicking().then_some("panicked"));
            let failure = failure.filter(|_| route == "registrations").map(escape);
            let result = failure.map(|reason| delete(&format!("{path}?failure={reason}")));
            // An older daemon does not know that key.
            let result = result.filter(|it| !matches!(it, Err(no) if no.status() == Some(400)));
            if let Err(error) = result.unwrap_or_else(|| delete(&path)) {
                self.drop_stream(link, error); // That ends the part too.
            }
        }
    }

    fn drop_stream(&self, link: &mut Link, error: Error) {
        link.id = None;
        cut(&link.socket);
        for part in self.names().into_iter().filter_map(|name| self.part(name)) {
            part.update(|part| part.is_attached = false);
        }
        let error = self.http.check_open().err().unwrap_or(error);
        let before = self.status.update(|status| {
            status.is_ready = false;
            status.failure.replace(error.clone())
        });
        if error != Error::Closed && before.as_ref() != Some(&error) {
            log::warn!("{error} (trying again)");
        }
    }

    fn run(&self) {
        let (mut failures, mut pause) = (0_u32, Duration::ZERO);
        while self.http.sleep(pause).is_ok() {
            let error = self.follow().err().unwrap_or(Error::Closed);
            failures = if self.status.lock().is_ready { 0 } else { failures.saturating_add(1) };
            self.drop_stream(&mut lock(&self.link), error);
            pause = pause_after(failures);
        }
    }

    /// Reads one stream until it fails.
    fn follow(&self) -> Result<()> {
        self.http.reset();
        let opening = call("POST", "sessions", Value::Null);
        let connection = self.http.open(&opening)?;
        connection.socket.set_read_timeout(Some(SILENCE_MAX)).map_err(unavailable)?;
        let socket = Arc::downgrade(&connection.socket);
        let mut lines = BufReader::new(connection);
        loop {
            let line =
                read_line(&mut lines, LINE_BYTES_MAX).map_err(|it| no_answer(&opening, &it))?;
            let item: Value = line.strip_prefix("data: ").map_or(Ok(Value::Null), str::parse)?;
            let name = item["subscription"].as_str().and_then(|name| name.parse().ok());
            if item["type"] == "session" {
                self.restore(item["id"].as_str(), socket.clone())?;
            } else if item["type"] == "ended" {
                return Err(unavailable(format!(
                    "the daemon ended the stream: {}",
                    item["reason"]
                )));
            } else if let Some(part) = name.and_then(|name| self.part(name)) {
                part.update(|part| {
                    part.is_attached &= item["type"] != "paused";
                    part.kind.take(&item)
                })?;
            }
        }
    }

    fn restore(&self, id: Option<&str>, socket: Weak<TcpStream>) -> Result<()> {
        let mut link = lock(&self.link);
        self.http.check_open()?;
        (link.id, link.socket) = (id.map(escape), socket);
        for error in self.names().into_iter().filter_map(|name| self.put(&mut link, name).err()) {
            log::error!("the daemon has refused a part of the session, which has ended: {error}");
        }
        if link.id.is_some() {
            self.status.update(|it| {
                *it = Status {
                    is_ready: true,
                    thread: mem::take(&mut it.thread),
                    ..Status::default()
                }
            });
        }
        Ok(())
    }
}

pub fn spawn(work: impl FnOnce() + Send + 'static) -> Result<JoinHandle<()>> {
    let thread = thread::Builder::new().name("grapevine".into()).spawn(work);
    thread.map_err(|error| unavailable(format!("cannot start a thread: {error}")))
}

/// The application's share of a part. It keeps the client alive, and its `drop` ends the part.
pub struct Handle<K> {
    pub client: Client,
    pub name: u64,
    pub part: Arc<Monitor<Part<K>>>,
}

impl<K: Kind> Handle<K> {
    pub fn add(client: &Client, route: &'static str, kind: K) -> Result<Self> {
        let session = client.session();
        session.start()?;
        let part = Arc::new(Monitor::new(Part { route, is_attached: false, error: None, kind }));
        let mut link = lock(&session.link);
        session.http.check_open()?;
        link.part_count += 1;
        let name = link.part_count;
        lock(&session.parts).insert(name, part.clone());
        session.put(&mut link, name)?;
        session.status.lock().has_waiting_parts |= link.id.is_none();
        Ok(Self { client: client.clone(), name, part })
    }
}

impl<K> Handle<K> {
    /// Also returns after the timeout. Fails when the part has ended.
    pub fn wait(
        &self,
        timeout: Duration,
        is_done: impl Fn(&Part<K>) -> bool,
    ) -> Result<MutexGuard<'_, Part<K>>> {
        let part = self.part.wait(timeout, |part| part.error.is_some() || is_done(part));
        part.error.clone().map_or(Ok(part), Err)
    }

    pub fn close(&self) -> bool {
        self.client.session().remove(self.name, None)
    }
}

impl<K> Drop for Handle<K> {
    fn drop(&mut self) {
        self.close();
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
