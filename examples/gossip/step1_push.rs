//! Gossip over UDP: one member knows a rumor, and it spreads.

use std::{env, io, net::UdpSocket};

/// A number that the environment can change for one run, as in `SEED=7 ./PROGRAM`.
fn setting(name: &str, default: usize) -> usize {
    let parse = |text: String| text.parse().expect("a setting must be a whole number");
    env::var(name).map_or(default, parse)
}

/// The algorithm. A member knows nothing but what it has heard.
#[derive(Clone, Default)]
struct Member {
    rumor: String, // Empty until it hears the rumor.
    knew: bool,    // Did it know the rumor when this round began?
}

impl Member {
    fn begin_round(&mut self) {
        self.knew = !self.rumor.is_empty();
    }

    /// Its messages of this round. Each goes to a random partner.
    fn speak(&self) -> Vec<String> {
        let mut messages = Vec::new();
        if self.knew {
            messages.push(format!("rumor {}", self.rumor));
        }
        messages
    }

    fn hear(&mut self, message: &str) {
        match message.split_once(' ').unwrap_or((message, "")) {
            ("rumor", text) if !self.knew => self.rumor = text.into(),
            _ => {}
        }
    }
}

/// Sends a datagram and returns what arrives. It ignores strangers.
fn carry(source: &UdpSocket, target: &UdpSocket, message: &str) -> io::Result<String> {
    source.send_to(message.as_bytes(), target.local_addr()?)?;
    let mut data = [0; 1500];
    loop {
        let (size, origin) = target.recv_from(&mut data)?;
        if origin == source.local_addr()? {
            return Ok(String::from_utf8_lossy(&data[..size]).into());
        }
    }
}

/// A random other member. These dice are the same in all languages.
fn partner_of(me: usize, count: usize, dice: &mut u64) -> usize {
    *dice = dice.wrapping_mul(6364136223846793005).wrapping_add(1);
    (me + 1 + (*dice >> 33) as usize % (count - 1)) % count
}

/// Each member has a UDP socket. One datagram travels at a time.
fn main() -> io::Result<()> {
    let (count, mut dice) = (setting("MEMBERS", 100), setting("SEED", 5) as u64);
    assert!(count >= 2, "gossip needs MEMBERS=2 or more");
    let bind = |_| UdpSocket::bind("127.0.0.1:0"); // Port 0 takes any free port.
    let sockets = (0..count).map(bind).collect::<io::Result<Vec<_>>>()?;
    let mut members = vec![Member::default(); count];
    members[0].rumor = "The grapes are ripe.".into();
    let (mut rounds, mut knowing, mut datagrams) = (0, 1, 0);
    while knowing < count {
        rounds += 1;
        members.iter_mut().for_each(Member::begin_round);
        for me in 0..count {
            for message in members[me].speak() {
                let (from, to) = (me, partner_of(me, count, &mut dice));
                let arrived = carry(&sockets[from], &sockets[to], &message)?;
                members[to].hear(&arrived);
                datagrams += 1;
            }
        }
        knowing = members.iter().filter(|each| !each.rumor.is_empty()).count();
        let bar = "#".repeat(25 * knowing / count);
        println!("round {rounds:2} {bar:25} {knowing}");
    }
    println!("{knowing} of {count} know it, after {datagrams} datagrams");
    Ok(())
}
