//! What the scenarios of the conformance suite do not reach. The daemon is `GRAPEVINE_BINARY`.

use grapevine::{testing::Group, Client, Error, Filter, Item, Options, Result, Service};
use grapevine::{Handler, Health, Lookup, Registration, Subscription};
use serde_json::{json, Value};
use std::io::{BufRead, BufReader, Read, Write};
use std::net::TcpListener;
use std::os::unix::fs::MetadataExt;
use std::sync::{mpsc, Arc, Mutex, MutexGuard, PoisonError, RwLock};
use std::time::{Duration, Instant};
use std::{env, fs, thread};

const PATIENCE: Duration = Duration::from_secs(40);

fn _threads_can_share(
    all: (Client, Subscription, Registration, Lookup, Handler),
) -> impl Send + Sync {
    all
}

/// One test counts the threads and descriptors of the process, and another changes its variables.
fn alone() -> MutexGuard<'static, ()> {
    static ALONE: Mutex<()> = Mutex::new(());
    let guard = ALONE.lock().unwrap_or_else(PoisonError::into_inner);
    env::set_var("GRAPEVINE_LISTS", "off");
    guard
}

fn until(mut is_true: impl FnMut() -> bool) {
    let begun = Instant::now();
    while !is_true() {
        assert!(begun.elapsed() < PATIENCE, "it has not happened");
        thread::sleep(Duration::from_millis(10));
    }
}

fn client_of(url: String, timeout: Duration) -> Options {
    // With `state` and `overlay`, the environment is not read.
    let (url, state, timeout) = (Some(url), Some("/nonexistent".into()), Some(timeout));
    Options { url, state, timeout, overlay: Some("test".into()), ..Options::default() }
}

/// Reads a request without a body, and writes these bytes.
fn answer(mut stream: impl Read + Write, bytes: &[u8]) {
    BufReader::new(&mut stream).lines().find(|line| line.as_ref().map_or(true, String::is_empty));
    stream.write_all(bytes).ok(); // The client may have left.
}

fn post_and_get(bytes: String) -> Result<Value> {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let url = format!("http://{}", listener.local_addr().unwrap());
    thread::scope(|scope| {
        scope.spawn(|| answer(listener.accept().unwrap().0, bytes.as_bytes()));
        Client::new(client_of(url, PATIENCE))?.request("POST", "/", ())
    })
}

#[test]
fn the_last_drop_leaves_no_thread_and_no_descriptor() -> Result<()> {
    let (_alone, group) = (alone(), Group::start(1)?);
    let count = || {
        let tasks = fs::read_dir("/proc/self/task").unwrap();
        let names = tasks.filter_map(|task| fs::read(task.unwrap().path().join("comm")).ok());
        let threads = names.filter(|name| name == b"grapevine\n").count();
        (threads, fs::read_dir("/proc/self/fd").unwrap().count())
    };
    until(|| count().0 == 0);
    let (before, client) = (count(), group.client(0)?);
    let (events, same) = (client.subscribe(Filter::default())?, client.clone());
    let handler = client.serve("q", move |_| Ok(same.publish("t", "x")?.into()))?;
    assert_eq!(client.ask("q", "", &[], PATIENCE)?.answers.len(), 1);
    drop((client, handler));
    assert!(matches!(events.recv_timeout(PATIENCE)?, Some(Item::Event(_))));
    assert_eq!(events.recv_timeout(Duration::from_millis(1))?, None);
    assert!(count().0 > 0 && count().1 > before.1);
    drop(events);
    until(|| count().0 == 0 && count().1 <= before.1);
    Ok(())
}

#[test]
fn a_handler_can_close_its_client_which_wakes_all_calls() -> Result<()> {
    let (_alone, group) = (alone(), Group::start(1)?);
    let client = group.client(0)?;
    let (events, lookup) = (client.subscribe(Filter::default())?, client.lookup("web", &[])?);
    let same = client.clone();
    let _handler = client.serve("close", move |_| {
        same.close();
        Ok(Vec::new())
    })?;
    thread::scope(|scope| {
        scope.spawn(|| assert_eq!(events.iter().count(), 0));
        scope.spawn(|| assert_eq!(lookup.wait(1, Duration::MAX), Err(Error::Closed)));
        // Whether it gets a result depends on which connection ends first.
        client.ask("close", "", &[], PATIENCE).ok();
    });
    Ok(())
}

#[test]
fn a_key_that_came_and_went_between_two_reports_is_no_change() -> Result<()> {
    let (_alone, group) = (alone(), Group::start(1)?);
    let client = group.client(0)?;
    let keys = client.follow("")?;
    client.put("gone", "", None)?;
    client.delete("gone")?;
    client.put("kept", "", None)?;
    until(|| keys.get("gone").is_none() && keys.get("kept").is_some());
    assert_eq!(Vec::from_iter(keys.changes(PATIENCE)?.into_keys()), ["kept"]);
    assert!(keys.changes(Duration::ZERO)?.is_empty());
    Ok(())
}

#[test]
fn close_interrupts_a_request_to_a_silent_daemon() -> Result<()> {
    let (_alone, listener) = (alone(), TcpListener::bind("127.0.0.1:0").unwrap());
    let url = format!("http://{}", listener.local_addr().unwrap());
    let client = Client::new(client_of(url, Duration::MAX))?;
    let (same, (send, result)) = (client.clone(), mpsc::channel());
    thread::spawn(move || send.send(same.subscribe(Filter::default()).map(drop)));
    let _silent = listener.accept().unwrap();
    thread::spawn(move || client.close());
    assert_eq!(result.recv_timeout(PATIENCE), Ok(Err(Error::Closed)));
    Ok(())
}

#[test]
fn a_handler_runs_64_queries_and_survives_their_panics() -> Result<()> {
    let (_alone, group) = (alone(), Group::start(1)?);
    let (client, gate, started) =
        (group.client(0)?, Arc::new(RwLock::new(())), Arc::new(Mutex::new(0)));
    let (closed, same_gate, count) = (gate.write().unwrap(), gate.clone(), started.clone());
    let _handler = client.serve("q", move |query| {
        *count.lock().unwrap() += 1;
        drop(same_gate.read());
        assert!(!query.payload.is_empty());
        Ok(query.payload)
    })?;
    let _other = client.serve("other", |query| Ok(query.payload))?;
    until(|| {
        client.ask("q", "", &[], Duration::from_millis(20)).unwrap();
        *started.lock().unwrap() >= 64
    });
    client.ask("q", "", &[], Duration::from_secs(1))?;
    // Items arrive in order, so the library has seen the 65th when this one is answered.
    assert_eq!(client.ask("other", "", &[], PATIENCE)?.answers.len(), 1);
    assert_eq!(*started.lock().unwrap(), 64);
    drop(closed);
    until(|| client.ask("q", "x", &[], Duration::from_secs(1)).unwrap().answers.len() == 1);
    Ok(())
}

#[test]
fn a_registration_that_fails_has_crashed() -> Result<()> {
    let (_alone, group) = (alone(), Group::start(1)?);
    let client = group.client(0)?;
    client.register(Service::new("web"))?.fail("disk full");
    until(|| client.request::<Value>("GET", "status/services/web", ()).unwrap()["crashed"] == 1);
    Ok(())
}

/// Stops the daemon while it exists.
struct Pause(String);

impl Pause {
    fn new(group: &Group) -> Self {
        let run = fs::read_to_string(group.state(0).join("run.json")).unwrap();
        let pause = Self(run.parse::<Value>().unwrap()["pid"].as_u64().unwrap().to_string());
        pause.send("STOP");
        until(|| {
            let tasks = fs::read_dir(format!("/proc/{}/task", pause.0)).unwrap().flatten();
            tasks
                .flat_map(|it| fs::read_to_string(it.path().join("stat")))
                .all(|it| it.contains(") T "))
        });
        pause
    }

    fn send(&self, signal: &str) {
        let words = ["-c", &format!("kill -{signal} {}", self.0)];
        assert!(std::process::Command::new("sh").args(words).status().unwrap().success());
    }
}

impl Drop for Pause {
    fn drop(&mut self) {
        self.send("CONT");
    }
}

#[test]
fn timeouts_end_all_calls_to_a_stopped_daemon() -> Result<()> {
    let (_alone, group, short) = (alone(), Group::start(1)?, Duration::from_millis(10));
    let options =
        Options { state: Some(group.state(0)), timeout: Some(PATIENCE), ..Options::default() };
    let (client, closing) = (Client::new(options.clone())?, Client::new(options.clone())?);
    let (hasty, unconnected) = (client.within(short), Client::new(options)?.within(short));
    let stays = hasty.register(Service::new("web").port(1))?;
    let drained = client.register(Service::new("web").port(2))?;
    let (items, _others) =
        (hasty.subscribe(Filter::default())?, closing.subscribe(Filter::default())?);
    assert!(client.lookup("web", &[])?.wait(2, PATIENCE)?);

    let (pause, begun) = (Pause::new(&group), Instant::now());
    stays.report(Health::Passing, "")?;
    assert!(hasty.lookup("unknown", &[])?.is_stale());
    for error in [
        hasty.entries("").err(),
        hasty.put("large", vec![0; 1 << 20], None).err(),
        hasty.ask("q", "", &[], PATIENCE).err(),
        hasty.publish("t", "").err(),
        unconnected.members().err(),
        unconnected.ready().err(),
    ] {
        assert!(matches!(error, Some(Error::Unavailable { .. })), "{error:?}");
    }
    assert!(!drained.drain(short).is_confirmed);
    drop((drained, items));
    closing.within(short).close();
    assert!(client.lookup("web", &[])?.pick().is_some());
    assert!(begun.elapsed() < PATIENCE);
    drop(pause);

    until(|| client.lookup("web", &[]).unwrap().instances().len() == 1);
    assert_eq!(client.request::<Value>("GET", "status/services/web", ())?["crashed"], 0);
    Ok(())
}

#[test]
fn a_client_keeps_128_dropped_lookups() -> Result<()> {
    let (_alone, mut group) = (alone(), Group::start(1)?);
    let (client, tags) = (group.client(0)?, ["0", "1"]);
    let _listed = client.register(Service::new("web").tags(&tags))?; // It is one of the 128.
    for tag in 0..128 {
        assert!(client.lookup("web", &[&tag.to_string()])?.wait(usize::from(tag < 2), PATIENCE)?);
    }
    group.kill(0);
    let (closed, equal) = (client.lookup("web", &["1"])?, client.lookup("web", &["1", "1"])?);
    closed.close();
    closed.close();
    assert_eq!((closed.wait(1, PATIENCE), equal.wait(1, PATIENCE)), (Err(Error::Closed), Ok(true)));
    assert!(client.lookup("web", &["0"])?.pick().is_none());
    Ok(())
}

#[test]
fn only_a_sound_saved_list_is_used() -> Result<()> {
    let (_alone, mut group) = (alone(), Group::start(1)?);
    let (folder, client) = (group.state(0).join("lists"), group.client(0)?);
    let _listed = client.register(Service::new("web"))?;
    assert!(group.client(0)?.lookup("web", &[])?.wait(1, PATIENCE)?);
    assert!(fs::metadata("off").is_err());
    env::set_var("GRAPEVINE_LISTS", &folder);
    assert!(group.client(0)?.lookup("web", &[])?.wait(1, PATIENCE)?);
    group.kill(0);

    let file = fs::read_dir(folder).unwrap().next().unwrap().unwrap().path();
    assert_eq!(fs::metadata(&file).unwrap().mode() & 0o777, 0o600);
    let sound = fs::read_to_string(&file).unwrap();
    let is_used = |content: &str| -> Result<bool> {
        fs::write(&file, content).unwrap();
        Ok(group.client(0)?.lookup("web", &[])?.pick().is_some())
    };
    let padded = |bytes: usize| sound.clone() + &" ".repeat(bytes - sound.len());
    assert!(is_used(&padded(16 << 20))?);
    assert!(!is_used(&padded((16 << 20) + 1))?);
    for damaged in [&sound[..sound.len() - 1], "[]", r#"{"instances": [{}]}"#] {
        assert!(!is_used(damaged)?);
    }
    assert!(is_used(&sound)?);
    assert_eq!(fs::read_to_string(&file).unwrap(), sound);
    env::set_var("GRAPEVINE_LISTS", "off");
    assert!(!is_used(&sound)?);
    Ok(())
}

#[test]
fn texts_that_would_break_a_request_are_refused_and_not_shown() -> Result<()> {
    let options = || client_of("unix:/nonexistent".into(), PATIENCE);
    for wrong in [
        Options { token: Some("secret\r\nX: y".into()), ..options() },
        Options { url: Some("http://user:secret@localhost".into()), ..options() },
    ] {
        assert!(matches!(Client::new(wrong), Err(Error::Invalid(why)) if !why.contains("secret")));
    }
    let client = Client::new(Options { token: Some("secret".into()), ..options() })?;
    assert!(!format!("{client:?}").contains("secret"));
    assert!(matches!(client.request::<Value>("GET", "/a b", ()), Err(Error::Invalid(_))));
    Ok(())
}

#[test]
fn answers_have_limits() {
    let _alone = alone();
    let with = |headers: String| {
        post_and_get(format!("HTTP/1.1 200 OK\r\n{headers}Content-Length: 2\r\n\r\nok"))
    };
    let line = |bytes: usize| format!("X: {}\r\n", "x".repeat(bytes - 4));
    assert_eq!(with(line(16 << 10)), Ok(json!("ok")));
    assert_eq!(with(line(5).repeat(99)), Ok(json!("ok")));
    for headers in [line((16 << 10) + 1), line(5).repeat(100)] {
        assert!(matches!(with(headers), Err(Error::Unavailable { was_sent: true, .. })));
    }
    let chunks = "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n1;x\r\no\r\n1\r\nk\r\n";
    assert_eq!(post_and_get(format!("{chunks}0\r\n\r\n")), Ok(json!("ok")));
    assert!(matches!(post_and_get(chunks.into()), Err(Error::Unavailable { .. })));
}

#[cfg(feature = "stream")]
#[test]
fn a_stream_wakes_its_task_and_continues_after_pauses() -> Result<()> {
    use std::task::{Context, Poll, Wake};

    struct Task(mpsc::SyncSender<()>);
    impl Wake for Task {
        fn wake(self: Arc<Self>) {
            self.0.try_send(()).ok(); // It may be woken already.
        }
    }
    let (_alone, group) = (alone(), Group::start(1)?);
    let (client, (wake, woken)) = (group.client(0)?, mpsc::sync_channel(1));
    let (mut events, waker) = (client.subscribe(Filter::default())?, Arc::new(Task(wake)).into());
    let mut poll = || {
        let task = &mut Context::from_waker(&waker);
        futures_core::Stream::poll_next(std::pin::Pin::new(&mut events), task)
    };
    for number in 0..10 {
        client.publish("t", vec![number; 300_000])?;
    }
    let mut numbers = Vec::new();
    while numbers.len() < 10 {
        match poll() {
            Poll::Ready(Some(Ok(Item::Event(event)))) => numbers.push(event.payload[0]),
            Poll::Pending => woken.recv_timeout(PATIENCE).unwrap(),
            other => panic!("{other:?}"),
        }
    }
    assert_eq!(numbers, Vec::from_iter(0..10));
    woken.try_recv().ok();
    assert!(poll().is_pending());
    client.close();
    woken.recv_timeout(PATIENCE).unwrap();
    assert_eq!(poll(), Poll::Ready(None));
    Ok(())
}

#[cfg(feature = "tls")]
#[test]
fn tls_verifies_the_name_of_the_host() -> Result<()> {
    use openssl::ssl::{SslAcceptor, SslFiletype, SslMethod};

    let (_alone, folder) = (alone(), std::path::Path::new(env!("CARGO_TARGET_TMPDIR")));
    let get = |name: &str, host: &str| {
        let words = "req -x509 -newkey ed25519 -nodes -keyout key -out pem -subj /CN=test -addext";
        let mut openssl = std::process::Command::new("openssl");
        openssl.args(words.split(' ')).arg(format!("subjectAltName={name}")).current_dir(folder);
        assert!(openssl.output().unwrap().status.success());
        let mut tls = SslAcceptor::mozilla_intermediate_v5(SslMethod::tls()).unwrap();
        tls.set_private_key_file(folder.join("key"), SslFiletype::PEM).unwrap();
        tls.set_certificate_chain_file(folder.join("pem")).unwrap();
        let (tls, listener) = (tls.build(), TcpListener::bind(format!("{host}:0")).unwrap());
        let url = format!("https://{host}:{}", listener.local_addr().unwrap().port());
        let options = Options { ca: Some(folder.join("pem")), ..client_of(url, PATIENCE) };
        let (client, empty) = (Client::new(options)?, b"HTTP/1.1 204 Done\r\n\r\n");
        thread::scope(|scope| {
            scope.spawn(|| match tls.accept(listener.accept().unwrap().0) {
                Ok(stream) => answer(stream, empty),
                Err(_) => client.close(), // Otherwise it tries again until the timeout.
            });
            client.request::<()>("GET", "/", ())
        })
    };
    get("DNS:localhost", "localhost")?;
    get("IP:127.0.0.1", "127.0.0.1")?;
    assert_eq!(get("DNS:other.example", "localhost"), Err(Error::Closed));
    assert_eq!(get("IP:127.0.0.2", "127.0.0.1"), Err(Error::Closed));
    if TcpListener::bind("[::1]:0").is_ok() {
        get("IP:::1", "[::1]")?;
    }
    Ok(())
}

#[test]
fn a_logger_can_publish_more_than_the_buffer_during_an_outage() -> Result<()> {
    type Action = Box<dyn FnOnce() + Send>;
    struct Logger(Mutex<Option<Action>>);
    impl log::Log for Logger {
        fn enabled(&self, _: &log::Metadata) -> bool {
            true
        }
        fn log(&self, _: &log::Record) {
            let action = self.0.lock().unwrap().take();
            action.into_iter().for_each(|run| run());
        }
        fn flush(&self) {}
    }
    static LOGGER: Logger = Logger(Mutex::new(None));

    let _alone = alone();
    let client = Client::new(client_of("unix:/nonexistent".into(), Duration::from_millis(50)))?;
    let (publisher, (done, result)) = (Arc::new(client.publisher()?), mpsc::channel());
    let same = publisher.clone();
    *LOGGER.0.lock().unwrap() = Some(Box::new(move || {
        done.send((0..3).try_for_each(|_| same.publish("logs", vec![0; 1 << 20]))).unwrap();
    }));
    log::set_logger(&LOGGER).unwrap();
    log::set_max_level(log::LevelFilter::Error);
    publisher.publish("logs", "x")?;
    result.recv_timeout(PATIENCE).unwrap()
}
