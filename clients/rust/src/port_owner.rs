//! Anybody can take the port of a crashed daemon, and must not get its token.

use crate::connection::Fallible;
use std::fs::{self, File};
use std::io::ErrorKind;
use std::net::{IpAddr, Ipv6Addr, TcpStream, UdpSocket};
use std::os::unix::{fs::MetadataExt, io::OwnedFd};

/// Fails if the other end is on this host, and belongs to none of that user, root and us.
pub fn check(socket: &TcpStream, daemon_user: u32) -> Fallible<()> {
    let (own_port, mut peer) = (socket.local_addr()?.port(), socket.peer_addr()?);
    let port = peer.port();
    peer.set_port(0);
    if matches!(UdpSocket::bind(peer), Err(error) if error.kind() == ErrorKind::AddrNotAvailable) {
        return Ok(());
    }
    let own_user = File::from(OwnedFd::from(socket.try_clone()?)).metadata()?.uid();
    for path in ["/proc/net/tcp", "/proc/net/tcp6"] {
        let table = match fs::read_to_string(path) {
            Err(error) if error.kind() == ErrorKind::NotFound => continue,
            other => other.map_err(|error| format!("cannot read {path}: {error}"))?,
        };
        let mut users = table.lines().filter_map(|row| user_at(row, peer.ip(), port, own_port));
        if let Some(user) = users.find(|user| ![daemon_user, 0, own_user].contains(user)) {
            let cause = format!("its port belongs to user {user} and not to user {daemon_user}");
            let cure = "end that program and start the daemon";
            return Err(format!("{cause}, so the token was not sent; {cure}").into());
        }
    }
    Ok(())
}

/// Beside listeners, the other end of our connection counts, because its listener may have closed.
fn user_at(row: &str, address: IpAddr, port: u16, own_port: u16) -> Option<u32> {
    let mut fields = row.split_whitespace();
    let (local, _) = read_end(fields.nth(1)?).filter(|end| end.1 == port)?;
    let (is_ours, is_listening) = (read_end(fields.next()?)?.1 == own_port, fields.next()? == "0A");
    let is_there = local == unmapped(address) || local.is_unspecified();
    fields.nth(3)?.parse().ok().filter(|_| is_there && (is_listening || is_ours))
}

/// The kernel prints each word of an address in the byte order of the host.
fn read_end(text: &str) -> Option<(IpAddr, u16)> {
    let ((hex, port), mut bytes) = (text.split_once(':')?, Vec::new());
    for at in (0..hex.len()).step_by(8) {
        bytes.extend(u32::from_str_radix(hex.get(at..at + 8)?, 16).ok()?.to_ne_bytes());
    }
    let address = match <[u8; 4]>::try_from(bytes) {
        Ok(short) => short.into(),
        Err(long) => Ipv6Addr::from(<[u8; 16]>::try_from(long).ok()?).into(),
    };
    Some((unmapped(address), u16::from_str_radix(port, 16).ok()?))
}

fn unmapped(address: IpAddr) -> IpAddr {
    match address {
        IpAddr::V6(long) => long.to_ipv4_mapped().map_or(address, IpAddr::V4),
        short => short,
    }
}
