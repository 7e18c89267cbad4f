//! Requests to the daemon, and the rules for repeating them.

use crate::connection::{connect, Connection, Fallible};
use crate::deadline::Deadline;
use crate::error::{unavailable, Error, Refusal, Result};
use crate::monitor::{lock, spawn, Monitor};
use crate::options::{is_word, Endpoint, Options};
use serde_json::Value;
use std::borrow::Cow;
use std::io::{self, ErrorKind};
use std::net::{Shutdown, TcpStream};
use std::sync::{Arc, Mutex, Weak};
use std::time::Duration;

const IDLE_CONNECTIONS_MAX: usize = 8;
const CONNECTING_MAX: usize = 64; // At the limit, a request waits as for a daemon that is away.

/// A refusal that has made a write fail has arrived already, so a short time is enough.
const EARLY_ANSWER_TIME: Duration = Duration::from_millis(100);

/// The daemon does not know whether it has made the change.
pub const UNKNOWN_OUTCOME: u16 = 504;

const JSON: &str = "application/json";
const RAW_BYTES: &str = "application/octet-stream";

/// Turns a body into a result. It gets the media type too.
type Decode<'a, T> = &'a dyn Fn(&str, &[u8]) -> Fallible<T>;

pub struct Http {
    pub timeout: Duration,
    pub options: Options,
    pool: Arc<Monitor<Pool>>, // Each thread that connects has a clone.
}

#[derive(Default)]
struct Pool {
    is_closed: bool,
    overlay: Option<String>,
    endpoint: Option<Arc<Endpoint>>,
    idle: Vec<Connection>,
    sockets: Vec<Weak<TcpStream>>, // Also those in use, so that `close` can interrupt them.
}

pub struct Call<'a> {
    method: &'a str,
    path: &'a str,
    media_type: &'a str,
    body: Cow<'a, [u8]>,
    waits_if_busy: bool,
    deadline: Deadline,
}

pub fn call<'a>(method: &'a str, path: &'a str, body: Value, deadline: Deadline) -> Call<'a> {
    let body = if body.is_null() { Vec::new() } else { body.to_string().into_bytes() };
    Call { method, path, media_type: JSON, body: body.into(), waits_if_busy: true, deadline }
}

/// A request whose body is not JSON.
pub fn raw_call<'a>(
    method: &'a str,
    path: &'a str,
    body: &'a [u8],
    deadline: Deadline,
) -> Call<'a> {
    Call { method, path, media_type: RAW_BYTES, body: body.into(), waits_if_busy: true, deadline }
}

/// A request of a publisher, which has its own rule for the status 429.
pub fn publication<'a>(path: &'a str, body: &'a [u8], deadline: Deadline) -> Call<'a> {
    Call { waits_if_busy: false, ..raw_call("POST", path, body, deadline) }
}

/// The path that publishes one event.
pub fn event_path(topic: &str, after: &[&str]) -> String {
    let start = format!("events?topic={}", escape(topic));
    after.iter().fold(start, |path, id| path + "&after=" + &escape(id))
}

pub fn escape(text: &str) -> String {
    let mut escaped = String::with_capacity(text.len());
    for byte in text.bytes() {
        match byte.is_ascii_alphanumeric() || b"-_.~".contains(&byte) {
            true => escaped.push(byte.into()),
            false => escaped.extend(format!("%{byte:02X}").chars()),
        }
    }
    escaped
}

pub fn pause_after(failures: u32) -> Duration {
    Duration::from_millis((20 << failures.min(5)).min(500))
}

pub fn cut(socket: &Weak<TcpStream>) {
    // It fails only if the connection has ended already.
    socket.upgrade().map(|socket| socket.shutdown(Shutdown::Both));
}

impl Http {
    pub fn new(options: Options) -> Self {
        let timeout = options.timeout.unwrap_or(Duration::from_secs(30));
        let pool = Monitor::new(Pool { overlay: options.overlay.clone(), ..Pool::default() });
        Self { timeout: timeout.max(Duration::from_millis(1)), options, pool: Arc::new(pool) }
    }

    pub fn request(&self, call: &Call) -> Result<Value> {
        self.request_as(call, &json_or_text)
    }

    /// Repeats the request until its deadline, while that cannot repeat its effect.
    pub fn request_as<T>(&self, call: &Call, decode: Decode<T>) -> Result<T> {
        let (mut has_new_token, mut failures) = (false, 0);
        loop {
            let (result, mut pause) = (self.once_as(call, decode), pause_after(failures));
            match &result {
                Err(Error::Unavailable { was_sent, .. }) if !was_sent || call.method == "GET" => {}
                Err(Error::Refused(no)) if no.status == 429 && !call.waits_if_busy => {
                    return result
                }
                Err(Error::Refused(no)) if matches!(no.status, 429 | 503) => {
                    pause = pause.max(no.retry_after)
                }
                Err(Error::Refused(no)) if no.status == 401 && !has_new_token => {
                    has_new_token = true
                }
                Err(error) if error.status() == Some(UNKNOWN_OUTCOME) => {
                    return Err(Error::Unavailable { reason: error.to_string(), was_sent: true })
                }
                _ => return result,
            }
            if call.deadline.left() < pause {
                return result;
            }
            self.sleep(pause)?;
            failures += 1;
        }
    }

    pub fn once(&self, call: &Call) -> Result<Value> {
        self.once_as(call, &json_or_text)
    }

    /// One attempt, which returns each error status as `Refused`, also `UNKNOWN_OUTCOME`.
    pub fn once_as<T>(&self, call: &Call, decode: Decode<T>) -> Result<T> {
        let result = self.open(call).and_then(|connection| self.finish(call, connection, decode));
        if let Err(Error::Unavailable { .. } | Error::Refused(Refusal { status: 401, .. })) = result
        {
            self.reset();
        }
        result
    }

    /// Returns the connection before the body of the answer.
    pub fn open(&self, call: &Call) -> Result<Connection> {
        if !is_word(call.method) || !is_word(call.path) {
            return Err(Error::Invalid("a method or a path must be ASCII without spaces".into()));
        }
        let (path, mut connection) = (self.absolute(call)?, self.take(call.deadline)?);
        if call.deadline.is_over() {
            return Err(unavailable("the time was over before the request was sent"));
        }
        connection.set_deadline(call.deadline);
        let status = match connection.send(call.method, &path, call.media_type, &call.body) {
            Ok(()) => connection.receive(call.method).map_err(|error| no_answer(call, &*error))?,
            Err(error) => {
                // The daemon refuses a large body before it has read all of it.
                connection.set_deadline(call.deadline.min(Deadline::after(EARLY_ANSWER_TIME)));
                let not_sent = unavailable(format!("cannot write to the daemon: {error}"));
                connection.receive(call.method).or(Err(not_sent))?
            }
        };
        if status < 300 {
            return Ok(connection);
        }
        let retry_after =
            Duration::from_secs(connection.header("retry-after").parse().unwrap_or(0));
        let plain = Refusal { detail: format!("HTTP {status}"), ..Refusal::default() };
        let problem = self.finish(call, connection, &|_, body| Ok(serde_json::from_slice(body)?));
        Err(Error::Refused(Refusal { status, retry_after, ..problem.unwrap_or(plain) }))
    }

    /// Fails at once when the client is closed.
    pub fn sleep(&self, pause: Duration) -> Result<()> {
        (!self.pool.wait(pause, |pool| pool.is_closed).is_closed).then_some(()).ok_or(Error::Closed)
    }

    pub fn check_open(&self) -> Result<()> {
        (!self.pool.lock().is_closed).then_some(()).ok_or(Error::Closed)
    }

    /// The next request looks for the daemon and the token again.
    pub fn reset(&self) {
        self.pool.update(|pool| (pool.endpoint, pool.idle) = (None, Vec::new()));
    }

    pub fn close(&self) {
        self.pool.lock().is_closed = true;
        self.reset();
        self.pool.lock().sockets.iter().for_each(cut);
    }

    fn finish<T>(&self, call: &Call, mut connection: Connection, decode: Decode<T>) -> Result<T> {
        let content = connection.read_body().map_err(|error| no_answer(call, &error))?;
        let answer = decode(connection.header("content-type"), &content)
            .map_err(|error| no_answer(call, &*error))?;
        let mut pool = self.pool.lock();
        if matches!(&pool.endpoint, Some(current) if Arc::ptr_eq(current, &connection.endpoint))
            && pool.idle.len() < IDLE_CONNECTIONS_MAX
            && connection.header("connection") != "close"
        {
            pool.idle.push(connection);
        }
        Ok(answer)
    }

    fn take(&self, deadline: Deadline) -> Result<Connection> {
        self.check_open()?;
        let mut pool = self.pool.lock();
        if let Some(idle) = std::iter::from_fn(|| pool.idle.pop()).find(Connection::is_usable) {
            return Ok(idle);
        }
        let to = pool.endpoint.take().map_or_else(|| self.options.find().map(Arc::new), Ok)?;
        pool.endpoint = Some(to.clone());
        drop(pool);
        let failed = |error| unavailable(format!("cannot reach the daemon at {}: {error}", to.url));
        self.connect(to.clone(), deadline).map_err(failed)
    }

    fn connect(&self, to: Arc<Endpoint>, deadline: Deadline) -> Fallible<Connection> {
        let outcome = Arc::new(Mutex::new(None));
        let (pool, endpoint, same) = (self.pool.clone(), to.clone(), outcome.clone());
        if Arc::strong_count(&pool) > CONNECTING_MAX + 1 {
            return Err(format!("{CONNECTING_MAX} attempts to connect have not ended").into());
        }
        // Nothing can interrupt `connect`, so it gets a thread.
        spawn(move || {
            let result = connect(&endpoint);
            pool.update(|_| *lock(&same) = Some(result));
        })?;
        drop(self.pool.wait(deadline.left(), |pool| pool.is_closed || lock(&outcome).is_some()));
        let socket = Arc::new(lock(&outcome).take().ok_or("the time is over")??);
        self.pool.lock().sockets.retain(|each| each.strong_count() > 0);
        self.pool.lock().sockets.push(Arc::downgrade(&socket));
        self.check_open()?;
        Connection::new(to, socket, self.options.ca.as_deref(), deadline)
    }

    fn absolute(&self, &Call { path, deadline, .. }: &Call) -> Result<String> {
        if path.starts_with('/') {
            return Ok(path.into());
        }
        let known = self.pool.lock().overlay.clone();
        let overlay = known.map_or_else(|| self.overlay(deadline), Ok)?;
        Ok(format!("/v1/overlays/{}/{path}", escape(&overlay)))
    }

    fn overlay(&self, deadline: Deadline) -> Result<String> {
        let list = match self.once(&call("GET", "/v1/overlays", Value::Null, deadline)) {
            // The caller's own request was not sent.
            Err(Error::Unavailable { reason, .. }) => return Err(unavailable(reason)),
            Err(error) if error.status() == Some(UNKNOWN_OUTCOME) => {
                return Err(unavailable(error))
            }
            other => other?,
        };
        let overlays = list["overlays"].as_array().into_iter().flatten();
        match overlays.filter_map(|each| each["name"].as_str()).collect::<Vec<_>>()[..] {
            [] => Err(unavailable("the daemon has no overlay; create or join one")),
            [only] => Ok(self.pool.lock().overlay.insert(only.into()).clone()),
            ref names => Err(Error::Refused(Refusal {
                status: 400,
                detail: format!("the daemon has the overlays {}", names.join(", ")),
                cure: "name one in the option overlay, or in GRAPEVINE_OVERLAY".into(),
                field: "overlay".into(),
                retry_after: Duration::ZERO,
            })),
        }
    }
}

fn json_or_text(media_type: &str, body: &[u8]) -> Fallible<Value> {
    Ok(match media_type.contains("json") {
        _ if body.is_empty() => Value::Null,
        true => serde_json::from_slice(body)?,
        false => String::from_utf8_lossy(body).into(),
    })
}

pub fn no_answer(call: &Call, error: &(dyn std::error::Error + 'static)) -> Error {
    let why = match error.downcast_ref().map(io::Error::kind) {
        Some(ErrorKind::TimedOut) => "the daemon is silent".into(),
        Some(ErrorKind::UnexpectedEof) => "the connection to the daemon was lost".into(),
        _ => error.to_string(),
    };
    Error::Unavailable { reason: format!("{} {}: {why}", call.method, call.path), was_sent: true }
}
