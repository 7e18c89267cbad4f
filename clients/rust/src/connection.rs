//! One connection to the daemon. It uses the parser of hyper and ureq, and not these clients: hyper
//! needs an async runtime, and no ureq for Rust 1.63 can use a Unix socket.

use crate::{deadline::Deadline, monitor::lock, options::Endpoint, port_owner};
use httparse::Status::Complete;
use std::io::{self, BufRead, BufReader, ErrorKind, Read, Write};
use std::net::{TcpStream, ToSocketAddrs};
use std::os::unix::{io::OwnedFd, net::UnixStream};
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};
use std::{collections::HashMap, error::Error, path::Path};

const CONNECT_TIME_MAX: Duration = Duration::from_secs(5); // Then the next address is tried.
const IDLE_TIME_MAX: Duration = Duration::from_secs(30); // The daemon closes it after 60 seconds.
const HEAD_LINE_BYTES_MAX: u64 = 16 << 10;
const HEADERS_MAX: usize = 100;
/// Twice the largest value of a key, so that one read takes such a response with its head.
const READ_BYTES_MAX: usize = 128 << 10;

pub type Fallible<T> = Result<T, Box<dyn Error + Send + Sync>>;

trait Duplex: Read + Write + Send {}
impl<T: Read + Write + Send> Duplex for T {}

/// A socket with one deadline for all reads and writes.
#[derive(Debug)]
struct Timed(Arc<TcpStream>, Arc<Mutex<Deadline>>);

impl Timed {
    fn run(
        &self,
        mut act: impl FnMut(&TcpStream, Option<Duration>) -> io::Result<usize>,
    ) -> io::Result<usize> {
        loop {
            let left = lock(&self.1).left();
            if left.is_zero() {
                return Err(ErrorKind::TimedOut.into());
            }
            match act(&self.0, Some(left)) {
                Err(it) if matches!(it.kind(), ErrorKind::WouldBlock | ErrorKind::Interrupted) => {}
                result => return result,
            }
        }
    }
}

impl Read for Timed {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        self.run(|mut socket, left| {
            socket.set_read_timeout(left).and_then(|()| socket.read(buffer))
        })
    }
}

impl Write for Timed {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        // On a Unix socket, the timeout begins again for each piece of a long write.
        let piece = &bytes[..bytes.len().min(32 << 10)];
        self.run(|mut socket, left| {
            socket.set_write_timeout(left).and_then(|()| socket.write(piece))
        })
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

/// Reading it gives the body of the last answer.
pub struct Connection {
    pub endpoint: Arc<Endpoint>,
    pub socket: Arc<TcpStream>,
    pub headers: HashMap<String, String>, // Of the last answer, in lower case.
    stream: BufReader<Box<dyn Duplex>>,
    deadline: Arc<Mutex<Deadline>>,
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

/// It can block without a limit: in the resolver, or at a Unix socket whose queue is full.
pub fn connect(Endpoint { url, token }: &Endpoint) -> Fallible<TcpStream> {
    if let Some(path) = url.strip_prefix("unix:") {
        // The calls that we make on a connected socket are the same for both families.
        return Ok(OwnedFd::from(UnixStream::connect(path)?).into());
    }
    let mut result = Err(ErrorKind::NotFound.into());
    for address in host_and_port(url)?.to_socket_addrs()? {
        result = result.or_else(|_| TcpStream::connect_timeout(&address, CONNECT_TIME_MAX));
    }
    let socket = result?;
    socket.set_nodelay(true)?;
    if let Some(user) = token.as_ref().and_then(|token| token.daemon_user) {
        port_owner::check(&socket, user)?;
    }
    Ok(socket)
}

#[cfg(feature = "tls")]
fn encrypt(socket: Timed, host: &str, ca: Option<&Path>) -> Fallible<Box<dyn Duplex>> {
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
fn encrypt(_: Timed, _: &str, _: Option<&Path>) -> Fallible<Box<dyn Duplex>> {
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
    pub fn new(
        endpoint: Arc<Endpoint>,
        on: Arc<TcpStream>,
        ca: Option<&Path>,
        deadline: Deadline,
    ) -> Fallible<Self> {
        let deadline = Arc::new(Mutex::new(deadline));
        let timed = Timed(on.clone(), deadline.clone());
        let stream = BufReader::with_capacity(
            READ_BYTES_MAX,
            match endpoint.url.starts_with("https:") {
                true => encrypt(timed, host_and_port(&endpoint.url)?.0, ca)?,
                false => Box::new(timed),
            },
        );
        let (socket, headers, used_at) = (on, HashMap::new(), Instant::now());
        Ok(Self {
            endpoint,
            socket,
            headers,
            stream,
            deadline,
            used_at,
            bytes_left: 0,
            has_more_chunks: false,
        })
    }

    pub fn set_deadline(&self, deadline: Deadline) {
        *lock(&self.deadline) = deadline;
    }

    /// Nothing arrives on an idle connection but its end.
    pub fn is_usable(&self) -> bool {
        let peeked = self.socket.set_nonblocking(true).and_then(|()| self.socket.peek(&mut [0]));
        matches!(peeked, Err(error) if error.kind() == ErrorKind::WouldBlock)
            && self.socket.set_nonblocking(false).is_ok()
            && self.used_at.elapsed() < IDLE_TIME_MAX
    }

    /// After a failure, the daemon has not received the whole request.
    pub fn send(
        &mut self,
        method: &str,
        path: &str,
        media_type: &str,
        body: &[u8],
    ) -> io::Result<()> {
        let (host, prefix) = split_url(&self.endpoint.url);
        let login =
            self.endpoint.token.as_ref().map(|it| format!("Authorization: Bearer {}\r\n", it.text));
        let (login, length) = (login.unwrap_or_default(), body.len());
        let request = format!(
            "{method} {prefix}{path} HTTP/1.1\r\nHost: {host}\r\nAccept: application/json\r\n\
             {login}Content-Type: {media_type}\r\nContent-Length: {length}\r\n\r\n"
        );
        (self.used_at, self.headers) = (Instant::now(), HashMap::new());
        self.stream.get_mut().write_all(&[request.as_bytes(), body].concat())
    }

    /// Reads the head of the answer, and returns its status.
    pub fn receive(&mut self, method: &str) -> Fallible<u16> {
        let (head, mut headers) = (self.head()?, [httparse::EMPTY_HEADER; HEADERS_MAX]);
        let mut answer = httparse::Response::new(&mut headers);
        answer.parse(head.as_bytes())?;
        let status = answer.code.ok_or("the answer is not HTTP")?;
        for header in answer.headers.iter() {
            let value = String::from_utf8_lossy(header.value);
            self.headers.insert(header.name.to_lowercase(), value.to_lowercase());
        }
        let has_body = method != "HEAD" && status != 204 && status != 304;
        self.has_more_chunks = has_body && self.header("transfer-encoding") == "chunked";
        if has_body && !self.has_more_chunks {
            self.bytes_left = self.header("content-length").parse().or(Err("no length"))?;
        }
        Ok(status)
    }

    pub fn read_body(&mut self) -> io::Result<Vec<u8>> {
        // The bound keeps a wrong length from reserving memory that no bytes fill.
        let mut body = Vec::with_capacity(self.bytes_left.min(READ_BYTES_MAX as u64) as usize);
        self.read_to_end(&mut body).map(|_| body)
    }

    fn head(&mut self) -> Fallible<String> {
        let mut head = self.line()? + "\n";
        for _ in 0..=HEADERS_MAX {
            head += &(self.line()? + "\n");
            if head.ends_with("\n\n") {
                return Ok(head);
            }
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
            let line = self.line()?;
            if !line.is_empty() {
                self.bytes_left = match httparse::parse_chunk_size((line + "\r\n").as_bytes()) {
                    Ok(Complete((_, size))) => size,
                    _ => return Err(ErrorKind::InvalidData.into()),
                };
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
