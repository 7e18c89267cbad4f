//! One connection to the daemon, and as much of HTTP/1.1 as the daemon needs.

use crate::options::Endpoint;
use std::io::{self, BufRead, BufReader, ErrorKind, Read, Write};
use std::net::{TcpStream, ToSocketAddrs};
use std::os::unix::{io::OwnedFd, net::UnixStream};
use std::time::{Duration, Instant};
use std::{collections::HashMap, error::Error, path::Path, sync::Arc};

const CONNECT_TIME_MAX: Duration = Duration::from_secs(5); // `close` cannot interrupt this.
const IDLE_TIME_MAX: Duration = Duration::from_secs(30); // The daemon closes it after 60 seconds.
const HEAD_LINE_BYTES_MAX: u64 = 16 << 10;
const HEADERS_MAX: usize = 100;

pub type Fallible<T> = Result<T, Box<dyn Error + Send + Sync>>;

trait Duplex: Read + Write + Send {}
impl<T: Read + Write + Send> Duplex for T {}

/// Reading it gives the body of the last answer.
pub struct Connection {
    pub endpoint: Arc<Endpoint>,
    pub socket: Arc<TcpStream>,
    pub headers: HashMap<String, String>, // Of the last answer, in lower case.
    stream: BufReader<Box<dyn Duplex>>,
    used_at: Instant,
    bytes_left: u64, // Of the body, or of its current chunk.
    has_more_chunks: bool,
}

/// The authority and the path of a URL.
fn split_url(url: &str) -> (&str, &str) {
    match url.split_once("://") {
        Some(("http" | "https", rest)) => rest.split_at(rest.find('/').unwrap_or(rest.len())),
        _ => ("localhost", ""),
    }
}

fn host_and_port(url: &str) -> Fallible<(&str, u16)> {
    let authority = split_url(url).0;
    let (host, port) = match authority.rsplit_once(':') {
        Some((host, port)) if !authority.ends_with(']') => (host, port.parse()?),
        _ => (authority, if url.starts_with("https:") { 443 } else { 80 }),
    };
    Ok((host.trim_matches(&['[', ']'][..]), port))
}

pub fn connect(url: &str, timeout: Duration) -> Fallible<TcpStream> {
    if let Some(path) = url.strip_prefix("unix:") {
        // The calls that we make on a connected socket are the same for both families.
        return Ok(OwnedFd::from(UnixStream::connect(path)?).into());
    }
    let mut result = Err(ErrorKind::NotFound.into());
    for address in host_and_port(url)?.to_socket_addrs()? {
        let limit = timeout.min(CONNECT_TIME_MAX);
        result = result.or_else(|_| TcpStream::connect_timeout(&address, limit));
    }
    Ok(result.and_then(|socket| socket.set_nodelay(true).map(|()| socket))?)
}

#[cfg(feature = "tls")]
fn encrypt(socket: TcpStream, host: &str, ca: Option<&Path>) -> Fallible<Box<dyn Duplex>> {
    let mut connector = openssl::ssl::SslConnector::builder(openssl::ssl::SslMethod::tls())?;
    if let Some(ca) = ca {
        connector.set_cert_store(openssl::x509::store::X509StoreBuilder::new()?.build());
        let pem = std::fs::read(ca).map_err(|error| format!("cannot read {ca:?}: {error}"))?;
        for certificate in openssl::x509::X509::stack_from_pem(&pem)? {
            connector.cert_store_mut().add_cert(certificate)?;
        }
    }
    Ok(Box::new(connector.build().connect(host, socket).map_err(|error| error.to_string())?))
}

#[cfg(not(feature = "tls"))]
fn encrypt(_: TcpStream, _: &str, _: Option<&Path>) -> Fallible<Box<dyn Duplex>> {
    Err("this program has no TLS; enable the feature 'tls' of grapevine-client".into())
}

/// A line without its newline was cut, and is an error.
pub fn read_line(from: &mut impl BufRead, bytes_max: u64) -> io::Result<String> {
    let mut line = Vec::new();
    from.take(bytes_max + 1).read_until(b'\n', &mut line)?;
    match line.strip_suffix(b"\n") {
        Some(text) => Ok(String::from_utf8_lossy(text).trim_end_matches('\r').into()),
        None if line.len() as u64 > bytes_max => Err(ErrorKind::InvalidData.into()),
        None => Err(ErrorKind::UnexpectedEof.into()),
    }
}

impl Connection {
    pub fn new(endpoint: Arc<Endpoint>, on: Arc<TcpStream>, ca: Option<&Path>) -> Fallible<Self> {
        let stream = BufReader::new(match endpoint.url.starts_with("https:") {
            true => encrypt(on.try_clone()?, host_and_port(&endpoint.url)?.0, ca)?,
            false => Box::new(on.try_clone()?),
        });
        let (socket, headers, used_at) = (on, HashMap::new(), Instant::now());
        Ok(Self {
            endpoint,
            socket,
            headers,
            stream,
            used_at,
            bytes_left: 0,
            has_more_chunks: false,
        })
    }

    /// Nothing arrives on an idle connection but its end.
    pub fn is_usable(&self) -> bool {
        let peeked = self.socket.set_nonblocking(true).and_then(|()| self.socket.peek(&mut [0]));
        matches!(peeked, Err(error) if error.kind() == ErrorKind::WouldBlock)
            && self.socket.set_nonblocking(false).is_ok()
            && self.used_at.elapsed() < IDLE_TIME_MAX
    }

    /// Sends a request, reads the head of the answer, and returns its status.
    pub fn send(&mut self, method: &str, path: &str, body: &Option<String>) -> Fallible<u16> {
        let ((host, prefix), body) = (split_url(&self.endpoint.url), body.as_deref().unwrap_or(""));
        let login =
            self.endpoint.token.as_ref().map(|it| format!("Authorization: Bearer {it}\r\n"));
        let (login, length) = (login.unwrap_or_default(), body.len());
        let request = format!(
            "{method} {prefix}{path} HTTP/1.1\r\nHost: {host}\r\nAccept: application/json\r\n\
             {login}Content-Type: application/json\r\nContent-Length: {length}\r\n\r\n{body}"
        );
        (self.used_at, self.headers) = (Instant::now(), HashMap::new());
        self.stream.get_mut().write_all(request.as_bytes())?;
        let status = self.line()?.split(' ').nth(1).ok_or("the answer is not HTTP")?.parse()?;
        for _ in 0..=HEADERS_MAX {
            if let Some((name, value)) = self.line()?.to_lowercase().split_once(':') {
                self.headers.insert(name.into(), value.trim().into());
                continue;
            }
            let has_body = method != "HEAD" && status != 204 && status != 304;
            self.has_more_chunks = has_body && self.header("transfer-encoding") == "chunked";
            if has_body && !self.has_more_chunks {
                self.bytes_left = self.header("content-length").parse().or(Err("no length"))?;
            }
            return Ok(status);
        }
        Err("the answer has too many headers".into())
    }

    pub fn header(&self, name: &str) -> &str {
        self.headers.get(name).map_or("", String::as_str)
    }

    fn line(&mut self) -> io::Result<String> {
        read_line(&mut self.stream, HEAD_LINE_BYTES_MAX)
    }
}

impl Read for Connection {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        while self.bytes_left == 0 && self.has_more_chunks {
            // An empty line ends the chunk before.
            if let Some(size) = self.line()?.split(';').next().filter(|size| !size.is_empty()) {
                self.bytes_left = u64::from_str_radix(size, 16).or(Err(ErrorKind::InvalidData))?;
                self.has_more_chunks = self.bytes_left > 0;
                while !self.has_more_chunks && !self.line()?.is_empty() {}
            }
        }
        let count = (&mut self.stream).take(self.bytes_left).read(buffer)?;
        if count == 0 && self.bytes_left > 0 && !buffer.is_empty() {
            return Err(ErrorKind::UnexpectedEof.into());
        }
        self.bytes_left -= count as u64;
        Ok(count)
    }
}
