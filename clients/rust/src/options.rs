use crate::error::{unavailable, Error, Result};
use serde_json::Value;
use std::path::{Path, PathBuf};
use std::{env, fs, os::unix::fs::MetadataExt, time::Duration};

const SYSTEM_SOCKET: &str = "/run/grapevine/api.sock";

/// What is not given comes from `GRAPEVINE_URL` and so on, or from the daemon's files.
#[derive(Clone, Default)] // Not `Debug`, which would print the token.
pub struct Options {
    pub overlay: Option<String>,
    /// `http://HOST:PORT`, `https://HOST:PORT` or `unix:PATH`.
    pub url: Option<String>,
    pub token: Option<String>,
    pub token_file: Option<PathBuf>,
    /// The daemon's state folder. With it, only `GRAPEVINE_OVERLAY` is read.
    pub state: Option<PathBuf>,
    /// A PEM file with the only certificate authorities to trust.
    pub ca: Option<PathBuf>,
    /// How long a call waits for a daemon that is away or busy. Default: 30 seconds.
    pub timeout: Option<Duration>,
}

pub struct Endpoint {
    pub url: String,
    pub token: Option<Token>,
}

pub struct Token {
    pub text: String,
    pub daemon_user: Option<u32>, // Only if it is from a state folder.
}

pub fn variable<T: From<String>>(name: &str) -> Option<T> {
    env::var(name).ok().filter(|value| !value.is_empty()).map(T::from)
}

/// Whether the text can stand in the head of a request.
pub fn is_word(text: &str) -> bool {
    !text.is_empty() && text.bytes().all(|byte| byte.is_ascii_graphic())
}

pub fn read_run_file(folder: &Path) -> Option<Value> {
    serde_json::from_slice(&fs::read(folder.join("run.json")).ok()?).ok()
}

fn read_token(path: &Path) -> Result<Token> {
    let failed = |why| unavailable(format!("cannot read the token in {}: {why}", path.display()));
    let content = fs::read_to_string(path).map_err(|error| failed(error.to_string()))?;
    let token = Some(content.trim_start_matches('\u{feff}').trim()).filter(|token| is_word(token));
    let text = token.ok_or_else(|| failed("write it there, and nothing else".into()))?.into();
    let state = fs::metadata(path.with_file_name("state.db"));
    Ok(Token { text, daemon_user: state.ok().map(|state| state.uid()) })
}

impl Options {
    pub(crate) fn complete(mut self) -> Result<Self> {
        self.overlay = self.overlay.or_else(|| variable("GRAPEVINE_OVERLAY"));
        if self.state.is_none() {
            self.url = self.url.or_else(|| variable("GRAPEVINE_URL"));
            self.state = variable("GRAPEVINE_STATE");
            self.ca = self.ca.or_else(|| variable("GRAPEVINE_CA"));
            if self.token_file.is_none() {
                self.token = self.token.or_else(|| variable("GRAPEVINE_TOKEN"));
                self.token_file = variable("GRAPEVINE_TOKEN_FILE");
            }
        }
        let is_address =
            |rest: &str| rest.starts_with("//") && is_word(rest) && !rest.contains('@');
        let problem = match self.url.as_deref().map(|url| url.split_once(':').unwrap_or_default()) {
            _ if matches!(&self.token, Some(token) if !is_word(token)) => {
                "the token is empty or has a wrong character; give it without spaces or newlines"
            }
            Some(("http" | "https", rest)) if is_address(rest) => "",
            Some(("unix", _)) | None => "",
            Some(_) => "the URL of the daemon is wrong; write http://HOST:PORT or unix:PATH",
        };
        problem.is_empty().then_some(self).ok_or_else(|| Error::Invalid(problem.into()))
    }

    pub(crate) fn given_token(&self) -> Result<Option<Token>> {
        match &self.token_file {
            Some(path) if self.token.is_none() => read_token(path).map(Some),
            _ => Ok(self.token.clone().map(|text| Token { text, daemon_user: None })),
        }
    }

    pub(crate) fn find(&self) -> Result<Endpoint> {
        let token = self.given_token()?;
        if let Some(url) = &self.url {
            return Ok(Endpoint { url: url.trim_end_matches('/').into(), token });
        }
        let home = variable("HOME").map(|home: PathBuf| home.join(".local/state"));
        let homes = variable("XDG_STATE_HOME").or(home).into_iter().chain(["/var/lib".into()]);
        let usual = || homes.map(|home| home.join("grapevine")).collect();
        let folders = self.state.clone().map_or_else(usual, |state| vec![state]);
        if let Some((at, run)) = folders.iter().find_map(|at| Some((at, read_run_file(at)?))) {
            if let Some(socket) = run["socket"].as_str().filter(|socket| !socket.is_empty()) {
                return Ok(Endpoint { url: format!("unix:{socket}"), token });
            }
            let scheme = if run["tls"] == true { "https" } else { "http" };
            let url = format!("{scheme}://{}", run["http"].as_str().unwrap_or_default());
            let url = url.replace("/0.0.0.0:", "/127.0.0.1:").replace("/[::]:", "/127.0.0.1:");
            let token = token.map_or_else(|| read_token(&at.join("token")), Ok)?;
            return Ok(Endpoint { url, token: Some(token) });
        }
        if self.state.is_none() && Path::new(SYSTEM_SOCKET).exists() {
            return Ok(Endpoint { url: format!("unix:{SYSTEM_SOCKET}"), token });
        }
        let cure = "start 'grapevine agent', or set GRAPEVINE_URL";
        Err(unavailable(format!("no readable run.json in {folders:?}; {cure}")))
    }
}
