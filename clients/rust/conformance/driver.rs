//! Obeys the lines of the conformance suite.

use grapevine::testing::Group;
use grapevine::{CallError, Handler, Lookup, Query, Registration, Reply, Subscription};
use grapevine::{Check, Client, Entry, Error, Filter, Instance, Item, Options, Result, Service};
use serde_json::{json, Value};
use signal_hook::{consts::SIGTERM, iterator::Signals};
use std::collections::{BTreeSet, HashMap};
use std::{io, process, sync::Arc, time::Duration};

struct Line<'a>(&'a Value);

impl<'a> Line<'a> {
    fn maybe(&self, key: &str) -> Option<&'a str> {
        self.0[key].as_str()
    }

    fn text(&self, key: &str) -> &'a str {
        self.maybe(key).unwrap_or_default()
    }

    fn texts(&self, key: &str) -> Vec<&'a str> {
        self.0[key].as_array().into_iter().flatten().filter_map(Value::as_str).collect()
    }

    fn pairs(&self, key: &str) -> Vec<(&'a str, &'a str)> {
        let all = self.0[key].as_object().into_iter().flatten();
        all.map(|(key, value)| (key.as_str(), value.as_str().unwrap())).collect()
    }

    fn signed(&self, key: &str) -> i64 {
        self.0[key].as_i64().unwrap()
    }

    fn number(&self, key: &str) -> usize {
        self.signed(key).try_into().unwrap()
    }

    fn flag(&self, key: &str) -> bool {
        self.0[key] == true
    }

    fn time(&self, key: &str) -> Option<Duration> {
        self.0[key].as_u64().map(Duration::from_millis)
    }

    fn payload(&self) -> Vec<u8> {
        let once: Vec<_> = self.text("payload").chars().map(|letter| letter as u8).collect();
        once.repeat(self.0["repeat"].as_u64().unwrap_or(1) as usize)
    }

    fn numbers(&self) -> impl Iterator<Item = String> {
        let size = self.number("size");
        let all = (self.number("first")..=self.number("last")).map(|number| number.to_string());
        all.map(move |digits| "0".repeat(size - digits.len()) + &digits)
    }

    fn keys(&self) -> impl Iterator<Item = &'a str> {
        self.0.as_object().unwrap().keys().map(String::as_str)
    }
}

enum Part {
    Subscription(Subscription),
    Registration(Registration),
    Lookup(Lookup),
    Publisher(grapevine::Publisher),
    Handler(Handler),
    Keys(grapevine::FollowedKeys),
}

#[derive(Default)]
struct Driver {
    client: Option<Client>,
    parts: HashMap<String, Part>,
    /// A part whose name is used again stays open.
    replaced: Vec<Part>,
    group: Option<Group>,
    children: Vec<process::Child>,
}

struct Logger;

impl log::Log for Logger {
    fn enabled(&self, _: &log::Metadata) -> bool {
        true
    }

    fn log(&self, record: &log::Record) {
        eprintln!("{}", record.args());
    }

    fn flush(&self) {}
}

fn main() {
    log::set_logger(&Logger).unwrap();
    log::set_max_level(log::LevelFilter::Warn);
    let mut driver = Driver::default();
    for line in io::stdin().lines() {
        let given = line.unwrap().parse().unwrap();
        let line = Line(&given);
        if line.text("do") == "end" {
            return end(line.text("how"));
        }
        let answer = driver.obey(&line).unwrap_or_else(|error| {
            eprintln!("{error}");
            json!(format!("error: {}", describe_error(&error)))
        });
        println!("{answer}");
    }
}

fn end(how: &str) {
    match how {
        "signal" => {
            let mut signals = Signals::new([SIGTERM]).unwrap();
            signal_hook::low_level::raise(SIGTERM).unwrap();
            signals.forever().next();
        }
        "throw" => panic!("asked to fail"),
        "exit" => process::exit(1),
        _ => {}
    }
}

impl Driver {
    fn obey(&mut self, line: &Line) -> Result<Value> {
        match line.text("do") {
            "connect" => self.client = Some(Client::new(options(line))?),
            "disconnect" => self.client.iter().for_each(Client::close),
            "group_start" => {
                let group = self.group.insert(Group::start(line.number("size"))?);
                self.client = Some(group.client(0)?);
                return Ok(json!(group.state(0)));
            }
            "group_kill" => self.group.as_mut().unwrap().kill(line.number("index")),
            "group_close" => self.group = None,
            "spawn" => {
                let words = line.texts("command");
                self.children
                    .push(process::Command::new(words[0]).args(&words[1..]).spawn().unwrap());
                return Ok(json!(self.children.last().map(process::Child::id)));
            }
            "subscribe" | "register" | "lookup" | "serve" | "follow" | "publisher" => {
                let part = make(self.client.as_ref().unwrap(), line)?;
                self.replaced.extend(self.parts.insert(line.text("part").into(), part));
            }
            _ if line.text("part").is_empty() => {
                return request(self.client.as_ref().unwrap(), line)
            }
            verb => match &self.parts[line.text("part")] {
                Part::Subscription(part) => return on_subscription(part, verb, line),
                Part::Registration(part) => return on_registration(part, verb, line),
                Part::Lookup(part) => return on_lookup(part, verb, line),
                Part::Keys(part) => return on_keys(part, verb, line),
                Part::Publisher(part) => return on_publisher(part, verb, line),
                Part::Handler(part) => part.close(),
            },
        }
        Ok(Value::Null)
    }
}

fn options(line: &Line) -> Options {
    Options {
        overlay: line.maybe("overlay").map(Into::into),
        url: line.maybe("url").map(Into::into),
        token: line.maybe("token").map(Into::into),
        token_file: line.maybe("token_file").map(Into::into),
        state: line.maybe("state").map(Into::into),
        ca: line.maybe("ca").map(Into::into),
        timeout: line.time("timeout_ms"),
    }
}

fn make(client: &Client, line: &Line) -> Result<Part> {
    Ok(match line.text("do") {
        "subscribe" => Part::Subscription(client.subscribe(filter(line))?),
        "register" => Part::Registration(client.register(service(line)?)?),
        "lookup" => Part::Lookup(client.lookup(line.text("name"), &line.texts("tags"))?),
        "follow" => Part::Keys(client.follow(line.text("prefix"))?),
        "publisher" => Part::Publisher(client.publisher()?),
        _ => Part::Handler(client.serve(line.text("name"), echo)?),
    })
}

fn echo(query: Query) -> Reply {
    if query.payload == b"fail" {
        return Err("asked to fail".into());
    }
    Ok([query.sender.as_bytes(), b" asks ", &query.payload].concat())
}

fn filter(line: &Line) -> Filter {
    line.keys().fold(Filter::default(), |filter, key| match key {
        "topics" => filter.topics(&line.texts(key)),
        "members" => filter.members(line.flag(key)),
        "records" => filter.records(line.flag(key)),
        "keys" => filter.keys(&line.texts(key)),
        "services" => filter.services(&line.texts(key)),
        "cursor" => filter.cursor(line.text(key)),
        "from_oldest" => filter.oldest_first(line.flag(key)),
        _ => filter,
    })
}

fn service(line: &Line) -> Result<Service> {
    line.keys().try_fold(Service::new(line.text("name")), |service, key| {
        Ok(match key {
            "port" => service.port(line.signed(key)),
            "id" => service.id(line.text(key)),
            "address" => service.address(line.text(key)),
            "tags" => service.tags(&line.texts(key)),
            "metadata" => service.metadata(&line.pairs(key)),
            "weight" => service.weight(line.signed(key)),
            "status" => service.status(line.text(key).parse()?),
            "needs" => service.needs(line.signed(key)),
            "policy" => service.policy(line.text(key)),
            "external" => service.external(line.flag(key)),
            "checks" => {
                let checks = line.0[key].as_array().unwrap().iter().map(|each| check(&Line(each)));
                service.checks(&checks.collect::<Vec<_>>())
            }
            _ => service,
        })
    })
}

fn check(line: &Line) -> Check {
    line.keys().fold(Check::new(line.text("type")), |check, key| match key {
        "target" => check.target(line.text(key)),
        "name" => check.name(line.text(key)),
        "method" => check.method(line.text(key)),
        "headers" => check.headers(&line.pairs(key)),
        "insecure" => check.insecure(line.flag(key)),
        "interval_ms" => check.interval(line.time(key).unwrap()),
        "timeout_ms" => check.timeout(line.time(key).unwrap()),
        "ttl_ms" => check.ttl(line.time(key).unwrap()),
        "rise" => check.rise(line.number(key) as u32),
        "fall" => check.fall(line.number(key) as u32),
        "remove_after_ms" => check.remove_after(line.time(key).unwrap()),
        _ => check,
    })
}

fn request(client: &Client, line: &Line) -> Result<Value> {
    let (key, payload) = (line.text("key"), line.payload());
    let entry = |entry: Entry| json!(describe_entry(Some(entry)));
    Ok(match line.text("do") {
        "ready" => client.ready().map(Value::from)?,
        "request" => client.request(line.text("method"), line.text("path"), &line.0["body"])?,
        "publish" => {
            json!(client.publish_after(line.text("topic"), payload, &line.texts("after"))?)
        }
        "members" => {
            sorted(client.members()?.iter().map(|it| format!("{} {}", it.name, it.status)))
        }
        "publish_numbers" => {
            let ids = line.numbers().map(|each| client.publish(line.text("topic"), each));
            json!(ids.collect::<Result<BTreeSet<_>>>()?.len())
        }
        "lookup_each" => {
            let picks =
                |_| Ok(usize::from(client.lookup(line.text("name"), &[])?.pick().is_some()));
            json!((0..line.number("count")).map(picks).sum::<Result<usize>>()?)
        }
        "record" => json!(client.record(line.maybe("member"))?),
        "set_record" => client.set_record(key, line.text("value")).map(Value::from)?,
        "delete_record" => client.delete_record(key).map(Value::from)?,
        "get" => json!(describe_entry(client.get(key)?)),
        "put" => entry(client.put(key, payload, line.time("ttl_ms"))?),
        "add" => entry(client.add(key, line.signed("amount"))?),
        "change_set" => entry(client.change_set(key, &line.texts("add"), &line.texts("remove"))?),
        "delete" => client.delete(key).map(Value::from)?,
        "entries" => json!(client.entries(line.text("prefix"))?.len()),
        "list" => client.entries(line.text("prefix"))?.into_iter().map(entry).collect(),
        "set_size" => json!(client.change_set(key, &line.texts("add"), &[])?.count),
        "ask" => {
            let timeout = line.time("timeout_ms").unwrap_or(Duration::from_secs(2));
            let got = client.ask(line.text("name"), payload, &line.texts("where"), timeout)?;
            let said =
                got.answers.iter().map(|it| format!("{}: {}", it.member, latin(&it.payload)));
            sorted(said.chain(got.missing.keys().map(|name| format!("{name} is missing"))))
        }
        verb => panic!("unknown verb {verb}"),
    })
}

fn on_publisher(part: &grapevine::Publisher, verb: &str, line: &Line) -> Result<Value> {
    let topic = line.text("topic");
    let result = match verb {
        "send" => part.publish(topic, line.payload()),
        "send_numbers" => line.numbers().try_for_each(|each| part.publish(topic, each)),
        "flush" => part.flush(),
        "close" => part.close(),
        _ => panic!("unknown verb {verb}"),
    };
    match result {
        Err(Error::PublishFailed(all)) => Ok(all
            .iter()
            .map(|it| format!("{}-{} error: {}", it.first, it.last, describe_error(&it.error)))
            .collect()),
        other => other.map(|()| json!([])),
    }
}

fn on_subscription(part: &Subscription, verb: &str, line: &Line) -> Result<Value> {
    match verb {
        "next" => return Ok(json!(describe_item(part.iter().next().transpose()?))),
        "tally" => return tally(part, line).map(Value::from),
        "cursor" => return Ok(json!(part.cursor())),
        "close" => part.close(),
        _ => panic!("unknown verb {verb}"),
    }
    Ok(Value::Null)
}

fn on_registration(part: &Registration, verb: &str, line: &Line) -> Result<Value> {
    match verb {
        "report" => part.report(line.text("status").parse()?, line.text("output"))?,
        "wait_for_drain" => assert!(part.wait_for_drain(Duration::MAX)?),
        "drain" => part.drain_for(line.time("wait_ms").unwrap()),
        "drain_readers" => {
            let result = part.drain(line.time("timeout_ms").unwrap_or(Duration::from_secs(30)));
            let all = result.readers.iter();
            let all = all.map(|it| format!("{} {} {} {}", it.host, it.kind, it.count, it.state));
            return Ok(json!({
                "is_confirmed": result.is_confirmed,
                "readers": sorted(all),
                "behind": sorted(result.behind().map(|each| each.host.clone())),
            }));
        }
        "close" => part.close(),
        _ => panic!("unknown verb {verb}"),
    }
    Ok(Value::Null)
}

fn on_keys(part: &grapevine::FollowedKeys, verb: &str, line: &Line) -> Result<Value> {
    let describe = |entry: Option<Arc<Entry>>| describe_entry(entry.as_deref().cloned());
    Ok(match verb {
        "text" => json!(part.text(line.text("key"), "none")),
        "copy" => part.entries().into_iter().map(Some).map(describe).collect(),
        "changes" => {
            let all = part.changes(Duration::MAX)?.into_iter();
            all.map(|(key, entry)| format!("key {key} {}", describe(entry))).collect()
        }
        "is_stale" => json!(part.is_stale()),
        "close" => {
            part.close();
            Value::Null
        }
        _ => panic!("unknown verb {verb}"),
    })
}

fn on_lookup(part: &Lookup, verb: &str, line: &Line) -> Result<Value> {
    let picks = |pick: fn(&Lookup) -> Option<Arc<Instance>>| {
        let texts = (0..500).map(|_| pick(part).map_or_else(none, |it| describe_instance(&it)));
        json!(texts.collect::<BTreeSet<_>>())
    };
    let all = || part.instances().into_iter();
    Ok(match verb {
        "wait" => json!(part.wait(line.number("count"), Duration::MAX)?),
        "instances" => sorted(all().map(|each| describe_instance(&each))),
        "endpoints" => sorted(all().map(|it| format!("{} {} {}", it.id, it.endpoint(), it.url()))),
        "is_stale" => json!(part.is_stale()),
        "failed" => {
            part.failed(&all().find(|it| it.id == line.text("id")).unwrap());
            Value::Null
        }
        "call" => {
            (0..line.0["count"].as_u64().unwrap_or(1)).fold(Value::Null, |_, _| call(part, line))
        }
        "pick" => picks(Lookup::pick),
        "random" => picks(Lookup::random),
        "nearest" => picks(Lookup::nearest),
        "owners" => {
            let owners = (0..line.number("count")).map(|key| part.owner(&format!("é{key}")));
            owners.map(|owner| owner.map_or_else(none, |it| it.id.clone())).collect()
        }
        "close" => {
            part.close();
            Value::Null
        }
        _ => panic!("unknown verb {verb}"),
    })
}

fn call(part: &Lookup, line: &Line) -> Value {
    let (outcomes, mut tried) = (line.texts("outcomes"), Vec::new());
    let attempt = |instance: &Instance| {
        let outcome = outcomes[tried.len().min(outcomes.len() - 1)];
        tried.push(describe_instance(instance));
        match outcome {
            "ok" => Ok(outcome),
            "not_sent" => Err(CallError::NotSent(outcome)),
            "no_answer" => Err(CallError::NoAnswer(outcome)),
            _ => Err(CallError::Other(outcome)),
        }
    };
    let timeout = line.time("timeout_ms").unwrap_or(Duration::from_secs(30));
    let result = match line.flag("is_idempotent") {
        true => part.call_idempotent(timeout, attempt),
        false => part.call(timeout, attempt),
    };
    let result = match result {
        Ok(text) | Err(CallError::NotSent(text) | CallError::NoAnswer(text)) => text.into(),
        Err(CallError::Lookup(error)) => format!("error: {}", describe_error(&error)),
        Err(other) => other.to_string(),
    };
    let distinct = BTreeSet::from_iter(&tried).len();
    json!({"result": result, "attempts": tried.len(), "instances": distinct})
}

fn tally(part: &Subscription, line: &Line) -> Result<Vec<String>> {
    let (mut kinds, mut next, size) = (Vec::new(), line.number("first"), line.number("size"));
    let padded = |number: String| "0".repeat(size - number.len()) + &number;
    while next <= line.number("last") {
        let (kind, after) = match part.iter().next().transpose()? {
            Some(Item::Event(event)) if event.payload == padded(next.to_string()).as_bytes() => {
                ("event".into(), next + 1)
            }
            Some(Item::Gap { first, last, .. }) if first == next as u64 => {
                ("gap".into(), last as usize + 1)
            }
            Some(Item::Missed { .. }) => ("missed".into(), next),
            _ => (format!("wrong at {next}"), usize::MAX),
        };
        kinds.push(kind);
        next = after;
    }
    kinds.dedup();
    Ok(kinds)
}

fn sorted(texts: impl Iterator<Item = String>) -> Value {
    let mut texts: Vec<_> = texts.collect();
    texts.sort();
    texts.into()
}

fn none() -> String {
    "none".into()
}

fn latin(bytes: &[u8]) -> String {
    bytes.iter().copied().map(char::from).collect()
}

fn describe_instance(instance: &Instance) -> String {
    format!("{}@{}:{}", instance.id, instance.host, instance.port)
}

fn describe_entry(entry: Option<Entry>) -> String {
    entry.map_or_else(none, |entry| match entry.kind.as_str() {
        "counter" => entry.count.to_string(),
        "set" => entry.elements.join(","),
        _ => latin(&entry.value),
    })
}

fn describe_item(item: Option<Item>) -> String {
    item.map_or_else(none, |item| match item {
        Item::Event(event) => format!("event {} {}", event.topic, latin(&event.payload)),
        Item::Gap { first, last, .. } => format!("gap {first} {last}"),
        Item::Missed { reason } => format!("missed {reason}"),
        Item::Member { kind, member } => format!("member {kind} {}", member.name),
        Item::Record { changes, .. } => {
            let all = changes.into_iter().map(|(key, to)| key + "=" + &to.unwrap_or_else(none));
            format!("record {}", all.collect::<Vec<_>>().join(","))
        }
        Item::Key { key, entry } => format!("key {key} {}", describe_entry(entry)),
        Item::Service { kind, instance } => {
            format!("service {kind} {}", describe_instance(&instance))
        }
        other => format!("{other:?}"),
    })
}

fn describe_error(error: &Error) -> String {
    match error {
        Error::Refused(no) => format!("refused {} {}", no.status, no.field).trim_end().into(),
        Error::Unavailable { was_sent: true, .. } => "unknown outcome".into(),
        Error::Unavailable { .. } => "unavailable".into(),
        Error::NoInstance(_) => "no instance".into(),
        Error::Closed => "closed".into(),
        _ => "invalid".into(),
    }
}
