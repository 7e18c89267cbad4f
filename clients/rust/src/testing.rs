//! Throw-away daemons for the tests of applications.

use crate::connection::Fallible;
use crate::options::{read_run_file, variable};
use crate::{error::unavailable, Client, Options, Result};
use base64::{engine::general_purpose::URL_SAFE_NO_PAD, Engine};
use std::process::{Child, Command, Stdio};
use std::time::{Duration, Instant};
use std::{env, fs, io::Read, os::unix::fs::DirBuilderExt, path::PathBuf};

/// Kills the daemon when its standard input ends, so that it does not outlive a test that crashes.
const GUARD: &str = r#"exec 3<&0; (read -r _ <&3; kill -9 $$) >&- 2>&- & exec "$@""#;
const START_TIME_MAX: Duration = Duration::from_secs(30);

/// The daemons d0, d1, ... on loopback, which know each other in the overlay `test`. Dropping the
/// group kills them, and removes their files.
#[derive(Debug)]
pub struct Group {
    root: PathBuf,
    daemons: Vec<Child>,
}

fn random_text<const BYTES: usize>() -> Fallible<String> {
    let mut bytes = [0; BYTES];
    fs::File::open("/dev/urandom")?.read_exact(&mut bytes)?;
    Ok(URL_SAFE_NO_PAD.encode(bytes))
}

impl Group {
    /// Runs `GRAPEVINE_BINARY`, or `grapevine` on the path.
    pub fn start(size: usize) -> Result<Self> {
        let failed = |why| format!("the daemon did not start (GRAPEVINE_BINARY names it): {why}");
        Self::try_start(size).map_err(failed).map_err(unavailable)
    }

    /// The state folder of one daemon.
    pub fn state(&self, index: usize) -> PathBuf {
        self.root.join(format!("d{index}"))
    }

    /// A new client of one daemon.
    pub fn client(&self, index: usize) -> Result<Client> {
        let overlay = Some("test".into());
        Client::new(Options { state: Some(self.state(index)), overlay, ..Options::default() })
    }

    /// Ends one daemon as a crash would.
    pub fn kill(&mut self, index: usize) {
        // This closes its standard input first.
        self.daemons[index].wait().map_or_else(|error| log::error!("d{index}: {error}"), drop);
    }

    fn try_start(size: usize) -> Fallible<Self> {
        let root = env::temp_dir().join(format!("gv{}", random_text::<6>()?));
        fs::DirBuilder::new().mode(0o700).create(&root)?;
        let mut group = Self { root, daemons: Vec::new() };
        let key = random_text::<32>()?;
        let mut flags = vec![format!("--key=1:{key}"), format!("--wait-for={size}")];
        for index in 0..size {
            flags.push(format!("--seed={}", group.add(index, &flags)?));
        }
        for index in 0..size {
            group.client(index)?.request::<serde_json::Value>("GET", "/v1/ready", ())?;
        }
        Ok(group)
    }

    fn add(&mut self, index: usize, flags: &[String]) -> Fallible<String> {
        let (state, begun, mut command) = (self.state(index), Instant::now(), Command::new("sh"));
        fs::DirBuilder::new().mode(0o700).create(&state)?;
        fs::write(state.join("config.toml"), format!("name = 'd{index}'\n"))?;
        let (program, at) = (variable::<String>("GRAPEVINE_BINARY"), state.display());
        command.args(["-c", GUARD, "sh", program.as_deref().unwrap_or("grapevine"), "agent"]);
        command.args([format!("--state={at}"), format!("--config={at}/config.toml")]);
        command.arg(format!("--services={at}/services.d")).args(flags).arg("--overlay=test");
        command.args(["--profile=fast", "--bind=127.0.0.1:0", "--http-bind=127.0.0.1:0"]);
        command.env_clear().envs(env::var_os("PATH").map(|path| ("PATH", path)));
        command.stdin(Stdio::piped()).stdout(Stdio::null());
        self.daemons.push(command.stderr(fs::File::create(state.join("log"))?).spawn()?);
        while self.daemons[index].try_wait()?.is_none() && begun.elapsed() < START_TIME_MAX {
            match read_run_file(&state) {
                Some(mut run) => {
                    return Ok(serde_json::from_value(run["overlays"]["test"].take())?)
                }
                None => std::thread::sleep(Duration::from_millis(10)),
            }
        }
        Err(fs::read_to_string(state.join("log"))?.into())
    }
}

impl Drop for Group {
    fn drop(&mut self) {
        (0..self.daemons.len()).for_each(|index| self.kill(index));
        fs::remove_dir_all(&self.root).unwrap_or_else(|error| log::error!("{self:?}: {error}"));
    }
}
