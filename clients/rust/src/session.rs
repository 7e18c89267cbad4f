//! The one stream of a client. One thread reads it, and another sends the requests about its parts.
//! Callers only wait for these threads, so they can give up without harm.

use crate::background_log::{self, log_later};
use crate::batch::ReceivedBatch;
use crate::connection::read_line;
use crate::deadline::Deadline;
use crate::error::{unavailable, Error, Result};
use crate::http::{call, cut, escape, no_answer, pause_after, Http, UNKNOWN_OUTCOME};
use crate::link::{Job, Link, Request, Stream};
use crate::monitor::{lock, spawn, Monitor};
use serde_json::Value;
use std::io::{self, BufReader, ErrorKind, Read};
use std::sync::{Arc, Mutex, Weak};
use std::thread::{self, JoinHandle};
use std::time::{Duration, Instant};
use std::{mem, net::TcpStream};

const SILENCE_MAX: Duration = Duration::from_secs(45); // Then the stream counts as lost.
const START_TIME_MAX: Duration = Duration::from_secs(2); // A hung daemon delays a start so long.
const LINE_BYTES_MAX: u64 = 64 << 20;

pub struct Session {
    pub http: Arc<Http>,
    pub link: Monitor<Link>,
    threads: Mutex<Vec<JoinHandle<()>>>,
}

#[derive(PartialEq, Eq)]
pub enum IfAway {
    GiveUp,
    Wait,
}

impl Session {
    pub fn new(http: Arc<Http>) -> Self {
        Self { http, link: Monitor::default(), threads: Mutex::default() }
    }

    /// Waits for the first attempt to open the stream, until that is `START_TIME_MAX` old.
    pub fn start(self: &Arc<Self>, deadline: Deadline) -> Result<()> {
        let mut threads = lock(&self.threads);
        self.http.check_open()?;
        for work in [Self::write, Self::read].into_iter().skip(threads.len()) {
            let session = self.clone();
            threads.push(spawn(move || work(&session))?);
        }
        drop(threads);
        let is_over = |it: &Link| it.is_closed || it.stream.is_some() || it.failure.is_some();
        let last = *self.link.lock().start_deadline.get_or_insert(Deadline::after(START_TIME_MAX));
        self.link.wait(deadline.min(last).left(), is_over).denial.clone().map_or(Ok(()), Err)
    }

    pub fn ready(self: &Arc<Self>, deadline: Deadline) -> Result<()> {
        self.start(deadline)?;
        // The first attempt can still be refused after `start` has stopped waiting for it.
        let is_over = |it: &Link| it.is_closed || it.has_all_parts() || it.denial.is_some();
        let link = self.link.wait(deadline.left(), is_over);
        match &link.failure {
            _ if link.is_closed => Err(Error::Closed),
            _ if link.has_all_parts() => Ok(()),
            Some(error) if link.denial.is_some() => Err(error.clone()),
            Some(error) => Err(unavailable(format!("not connected: {error}"))),
            None => Err(unavailable("the daemon is silent")),
        }
    }

    pub fn remove(&self, name: u64, failure: Option<&str>, deadline: Deadline, what: IfAway) {
        // A `drop` does not wait again for what a caller has given up.
        if self.link.lock().part(name).is_none() {
            return;
        }
        self.link.update(|link| link.leave(name, failure.or_else(panic_reason)));
        drop(self.link.wait(deadline.left(), |link| {
            !link.slots.contains_key(&name) || (link.stream.is_none() && what == IfAway::GiveUp)
        }));
        self.link.update(|link| link.abandon(name));
    }

    pub fn close(&self, deadline: Deadline) {
        self.link.update(|link| {
            link.is_closed = true;
            for name in link.names() {
                link.leave(name, panic_reason());
            }
        });
        drop(self.link.wait(deadline.left(), |it| it.slots.is_empty() || it.stream.is_none()));
        self.http.close();
        self.link.update(|link| {
            link.slots.clear();
            link.set_stream(None);
        });
        let threads = mem::take(&mut *lock(&self.threads));
        for each in threads.into_iter().filter(|it| it.thread().id() != thread::current().id()) {
            each.join().ok(); // A panic of that thread has been printed.
        }
        background_log::flush(deadline.left());
    }

    fn write(&self) {
        let is_over = |link: &Link| link.is_closed && link.stream.is_none();
        while !is_over(&self.link.wait(Duration::MAX, |it| it.has_work() || is_over(it))) {
            if let Some(job) = self.link.update(Link::begin) {
                let result = match &job.request {
                    Request::Put { route, body } => self.put(&job, route, body),
                    Request::Delete { failure } => self.delete(&job, failure.as_deref()),
                };
                result.unwrap_or_else(|error| self.drop_stream(Some(&job.session), error));
                self.link.update(|link| link.finish(job.ticket));
            }
        }
    }

    /// A short timeout of the client must not end the stream: the instances would count as crashed.
    fn send(&self, method: &str, path: &str, body: Value) -> Result<Value> {
        self.http.once(&call(method, path, body, Deadline::after(SILENCE_MAX)))
    }

    fn put(&self, job: &Job, route: &str, body: &Value) -> Result<()> {
        let Job { session, name, .. } = job;
        let query = if route == "subscriptions" { "?batches=1" } else { "" };
        let result =
            self.send("PUT", &format!("sessions/{session}/{route}/{name}{query}"), body.clone());
        let mut link = self.link.lock();
        match (result, link.part(*name)) {
            (Ok(answer), Some(part)) => part.lock().kind.accepted(body, &answer),
            (Ok(_), None) => {}
            (Err(no), _) if ends_stream(&no) => return Err(no),
            (Err(no), part) => {
                if let Some(part) = part {
                    part.lock().kind.refused();
                    part.lock().kind.ended();
                    part.update(|it| it.error = Some(no.clone()));
                }
                let has_caller = matches!(link.slots.get(name), Some(slot) if slot.watchers > 0);
                link.forget(*name);
                drop(link);
                if !has_caller {
                    log_later!(Error, "the daemon has refused a part of the session: {no}");
                }
            }
        }
        Ok(())
    }

    fn delete(&self, Job { session, name, .. }: &Job, failure: Option<&str>) -> Result<()> {
        let query = failure.map_or(String::new(), |reason| format!("?failure={}", escape(reason)));
        self.send("DELETE", &format!("sessions/{session}/parts/{name}{query}"), Value::Null)?;
        self.link.lock().deleted(*name);
        Ok(())
    }

    /// Without an id, an attempt to open it has failed.
    fn drop_stream(&self, id: Option<&str>, error: Error) {
        let is_new = self.link.update(|link| {
            if link.stream.as_ref().map(|it| it.id.as_str()) != id {
                return false; // The first reason counts.
            }
            link.stream.iter().for_each(|it| cut(&it.socket));
            link.is_unreachable =
                id.is_none() && matches!(error.status(), None | Some(UNKNOWN_OUTCOME));
            if id.is_none() && matches!(error.status(), Some(401 | 403)) {
                link.slots.values().flat_map(|it| &it.part).for_each(|it| it.lock().kind.refused());
            }
            if link.is_unreachable && !link.is_closed {
                let parts = link.slots.values().flat_map(|it| &it.part);
                parts.for_each(|it| it.lock().kind.unreachable());
            }
            link.set_stream(None);
            let is_denial = id.is_none() && matches!(error.status(), Some(400 | 401 | 403));
            link.denial = is_denial.then(|| error.clone());
            link.failures = link.failures.saturating_add(1);
            link.failure.replace(error.clone()).as_ref() != Some(&error) && !link.is_closed
        });
        if is_new {
            log_later!(Warn, "{error} (trying again)");
        }
    }

    fn read(&self) {
        let mut pause = Duration::ZERO;
        while self.http.sleep(pause).is_ok() {
            let mut id = None;
            let error = self.follow(&mut id).err().unwrap_or(Error::Closed);
            self.drop_stream(id.as_deref(), error);
            pause = pause_after(self.link.lock().failures.saturating_sub(1));
        }
    }

    /// Reads one stream until it fails.
    fn follow(&self, id: &mut Option<String>) -> Result<()> {
        self.http.reset();
        let opening = call("POST", "sessions", Value::Null, Deadline::after(self.http.timeout));
        let mut lines = BufReader::new(self.http.open(&opening)?);
        loop {
            lines.get_ref().set_deadline(Deadline::after(SILENCE_MAX));
            let line =
                read_line(&mut lines, LINE_BYTES_MAX).map_err(|it| no_answer(&opening, &it))?;
            let item: Value = line.strip_prefix("data: ").map_or(Ok(Value::Null), str::parse)?;
            let name = item["subscription"].as_str().and_then(|name| name.parse().ok());
            let mut link = self.link.lock();
            link.hear(Instant::now());
            let part = name.and_then(|name| link.part(name).cloned());
            drop(link);
            if item["type"] == "session" {
                *id = Some(self.restore(&item, Arc::downgrade(&lines.get_ref().socket))?);
            } else if item["type"] == "ended" {
                return Err(unavailable(format!(
                    "the daemon ended the stream: {}",
                    item["reason"]
                )));
            } else if item["type"] == "batch" {
                let bytes =
                    read_entries(&mut lines, &item).map_err(|it| no_answer(&opening, &it))?;
                if let Some(part) = part {
                    let batch = ReceivedBatch::new(&item, bytes)?;
                    part.update(|part| part.kind.take_batch(batch));
                }
            } else if let Some(part) = part {
                let warning = part.update(|part| {
                    part.is_attached &= item["type"] != "paused";
                    part.has_list |= item["type"] == "instances" || item["type"] == "keys";
                    part.kind.take(&item).map(|()| part.kind.warning())
                })?;
                if let Some(text) = warning {
                    log_later!(Warn, "{text}");
                }
            }
        }
    }

    fn restore(&self, item: &Value, socket: Weak<TcpStream>) -> Result<String> {
        let id = escape(item["id"].as_str().ok_or_else(|| unavailable("the session has no id"))?);
        let stated = item["heartbeat_ms"].as_u64().map(Duration::from_millis);
        let stated = stated.ok_or_else(|| unavailable("the session has no heartbeat_ms"))?;
        let (heartbeat, heard_at) = (stated.min(SILENCE_MAX), Instant::now());
        let stream = Some(Stream { id: id.clone(), socket, heartbeat, heard_at });
        let done = self.link.update(|link| (!link.is_closed).then(|| link.set_stream(stream)));
        done.map(|()| id).ok_or(Error::Closed)
    }
}

fn read_entries(from: &mut impl Read, batch: &Value) -> io::Result<Vec<u8>> {
    let size = batch["bytes"].as_u64().filter(|size| *size <= LINE_BYTES_MAX);
    let mut bytes = vec![0; size.ok_or(ErrorKind::InvalidData)? as usize];
    from.read_exact(&mut bytes).map(|()| bytes)
}

/// An unknown route ends only its part.
fn ends_stream(error: &Error) -> bool {
    let is_unknown_route = matches!(error, Error::Refused(no) if no.field == "path");
    !is_unknown_route && matches!(error.status(), None | Some(401 | 404 | 429 | 500..))
}

fn panic_reason<'a>() -> Option<&'a str> {
    thread::panicking().then_some("panicked")
}
