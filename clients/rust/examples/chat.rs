//! A chat with presence: chat NAME

use grapevine::{Client, Filter, Item, Lookup, Options, Service, Subscription};
use signal_hook::consts::{SIGINT, SIGTERM};
use signal_hook::iterator::Signals;
use std::{env, error::Error, io, sync::mpsc, thread};

type Outcome = Result<(), Box<dyn Error + Send + Sync>>;

fn main() -> Outcome {
    let name = env::args().nth(1).ok_or("usage: chat NAME")?;
    let mut signals = Signals::new([SIGINT, SIGTERM])?;
    let client = Client::new(Options::default())?;
    let messages = client.subscribe(Filter::default().topics(&["chat.message"]))?;
    let people = client.lookup("chat", &[])?;
    // The end of `main` drops it, which is a clean stop.
    let _listed = client.register(Service::new("chat").id(&name))?;

    let (ended, first_end) = mpsc::channel();
    start(&ended, move || show_messages(&messages));
    start(&ended, move || show_people(&people));
    start(&ended, move || send_lines(&client, &name));
    start(&ended, move || {
        signals.forever().next();
        Ok(())
    });
    first_end.recv()?
}

fn start(ended: &mpsc::Sender<Outcome>, work: impl FnOnce() -> Outcome + Send + 'static) {
    let ended = ended.clone();
    thread::spawn(move || ended.send(work()));
}

fn send_lines(client: &Client, name: &str) -> Outcome {
    for line in io::stdin().lines() {
        client.publish("chat.message", format!("{name}: {}", line?))?;
    }
    Ok(())
}

fn show_messages(messages: &Subscription) -> Outcome {
    for item in messages.iter() {
        match item? {
            Item::Event(event) => println!("{}", String::from_utf8_lossy(&event.payload)),
            _ => println!("* messages may be missing"),
        }
    }
    Ok(())
}

fn show_people(people: &Lookup) -> Outcome {
    let mut shown = Vec::new();
    for instances in people.changes() {
        let mut names: Vec<_> = instances?.iter().map(|each| each.id.clone()).collect();
        names.sort();
        if names != shown {
            println!("* here: {}", names.join(", "));
            shown = names;
        }
    }
    Ok(())
}
