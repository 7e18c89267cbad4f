//! The file in which a new client finds the last list of a lookup while its daemon is away.
//! The rules are in clients/conformance/README.md. The first failure of a process is logged.

use crate::background_log::log_later;
use crate::connection::Fallible;
use crate::options::{variable, Options};
use crate::Instance;
use serde::Deserialize;
use serde_json::{json, Value};
use std::collections::{hash_map::RandomState, BTreeMap};
use std::fs::{self, DirBuilder, File, Metadata};
use std::hash::{BuildHasher, Hasher};
use std::io::{self, ErrorKind, Write};
use std::os::unix::fs::{DirBuilderExt, MetadataExt, OpenOptionsExt};
use std::os::unix::{io::OwnedFd, net::UnixDatagram};
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, Ordering::Relaxed};
use std::time::{Duration, Instant};

const BYTES_MAX: u64 = 16 << 20;
const AGE_MAX: Duration = Duration::from_secs(3600);
const TOUCH_INTERVAL: Duration = Duration::from_secs(60);
const MARK_AGE_MAX: Duration = Duration::from_secs(5);
const MARK_EXTENSION: &str = "json.followed";
const WAIT_EXTENSION: &str = "json.waited";
const HASH_DIGITS: usize = 32;

pub struct SavedList {
    /// When `touch` is due.
    pub touch_at: Instant,
    options: Options,
    wanted: String,
    folder: Option<PathBuf>,
    instances: BTreeMap<String, Value>, // The daemon's JSON, by HOST_ID/ID.
}

impl SavedList {
    /// `wanted` has the name and the sorted tags.
    pub fn new(options: &Options, wanted: &Value) -> Self {
        let (options, wanted) = (options.clone(), wanted.to_string());
        let folder = logged(find_folder()).flatten();
        Self { touch_at: Instant::now(), options, wanted, folder, instances: BTreeMap::new() }
    }

    /// Applies an item of the daemon, and writes or deletes the file.
    pub fn save(&mut self, item: &Value) {
        self.apply(item);
        self.touch_at = Instant::now() + TOUCH_INTERVAL;
        self.in_folder(if self.instances.is_empty() { Self::delete } else { Self::write });
        self.with_wait_mark(fs::remove_file);
    }

    pub fn erase(&mut self) {
        self.save(&json!({"is_whole": true}));
    }

    /// Returns the list as an item of the daemon, if there is a recent one.
    pub fn load(&mut self) -> Option<Value> {
        let item =
            json!({"is_whole": true, "removed": [], "changed": self.in_folder(Self::read)??});
        self.apply(&item);
        Some(item)
    }

    /// Keeps the file of a list that is in use from becoming too old.
    pub fn touch(&mut self) {
        self.touch_at = Instant::now() + TOUCH_INTERVAL;
        if !self.instances.is_empty() {
            self.in_folder(Self::renew);
        }
    }

    /// Says that a process has followed the list until the daemon went.
    pub fn mark_followed(&self) {
        self.in_folder(|it, folder| {
            if !it.instances.is_empty() && has_folder(folder)? {
                File::create(it.path(folder)?.with_extension(MARK_EXTENSION))?;
            }
            Ok(())
        });
    }

    /// Whether there is a list that may have missed changes.
    pub fn is_unfollowed(&self) -> bool {
        let found = self.in_folder(|it, folder| {
            let path = it.path(folder)?;
            Ok(has_folder(folder)?
                && is_recent(&path, AGE_MAX)?
                && !is_recent(&path.with_extension(MARK_EXTENSION), MARK_AGE_MAX)?)
        });
        found == Some(true)
    }

    /// Lets later processes wait only for the rest. An existing mark keeps its time.
    pub fn mark_wait(&self) {
        self.with_wait_mark(|path| File::options().append(true).create(true).open(path));
    }

    /// The time since a process began the full wait for the daemon, or zero.
    pub fn waited(&self) -> Duration {
        let begun_at = self.with_wait_mark(|path| fs::metadata(path)?.modified());
        begun_at.and_then(|time| time.elapsed().ok()).unwrap_or_default()
    }

    fn with_wait_mark<T>(&self, work: fn(PathBuf) -> io::Result<T>) -> Option<T> {
        self.in_folder(|it, folder| match has_folder(folder)? {
            true => Ok(if_present(work(it.path(folder)?.with_extension(WAIT_EXTENSION)))?),
            false => Ok(None),
        })?
    }

    fn apply(&mut self, item: &Value) {
        let all = |key: &str| item[key].as_array().into_iter().flatten();
        if item["is_whole"] == true {
            self.instances.clear();
        }
        for key in all("removed").filter_map(Value::as_str) {
            self.instances.remove(key);
        }
        for each in all("changed") {
            let [host, id] = ["host_id", "id"].map(|key| each[key].as_str().unwrap_or_default());
            self.instances.insert(format!("{host}/{id}"), each.clone());
        }
    }

    fn in_folder<T>(&self, work: impl Fn(&Self, &Path) -> Fallible<T>) -> Option<T> {
        let folder = self.folder.as_ref()?;
        logged(work(self, folder).map_err(|error| format!("{}: {error}", folder.display()).into()))
    }

    /// It reads the token each time, because the token can be replaced.
    fn path(&self, folder: &Path) -> Fallible<PathBuf> {
        let Options { url, state, overlay, .. } = &self.options;
        let state = state.as_deref().map(Path::to_string_lossy);
        let token = self.options.given_token()?.map(|token| token.text);
        let facts = json!(["rust", url, state, overlay, token, self.wanted]).to_string();
        Ok(folder.join(format!("{:01$x}.json", fnv1a(&facts), HASH_DIGITS)))
    }

    fn read(&self, folder: &Path) -> Fallible<Option<Value>> {
        if !has_folder(folder)? {
            return Ok(None);
        }
        let path = self.path(folder)?;
        match if_present(fs::metadata(&path))?.filter(|status| !is_old(status, AGE_MAX)) {
            None => return Ok(None),
            Some(status) if status.len() > BYTES_MAX => return Err("a list is too large".into()),
            Some(_) => {}
        }
        let saved: Value = serde_json::from_slice(&fs::read(path)?)?;
        let found = Vec::<Instance>::deserialize(&saved["instances"])?;
        let is_damaged =
            |it: &Instance| it.id.is_empty() || it.address.is_empty() || it.weight == 0;
        if found.is_empty() || found.iter().any(is_damaged) {
            return Err("a list is damaged".into());
        }
        Ok(Some(saved["instances"].clone()))
    }

    fn write(&self, folder: &Path) -> Fallible<()> {
        static HAS_SWEPT: AtomicBool = AtomicBool::new(false);
        match DirBuilder::new().mode(0o700).create(folder) {
            Err(error) if error.kind() != ErrorKind::AlreadyExists => return Err(error.into()),
            _ => has_folder(folder)?,
        };
        let text = json!({"instances": Vec::from_iter(self.instances.values())}).to_string();
        let path = self.path(folder)?;
        // A write can fail, and must not leave the old list behind.
        if_present(fs::remove_file(&path))?;
        let draft = path.with_extension(RandomState::new().build_hasher().finish().to_string());
        let mut file = File::options().write(true).create_new(true).mode(0o600).open(&draft)?;
        if let Err(error) = file.write_all(text.as_bytes()).and_then(|()| fs::rename(&draft, path))
        {
            fs::remove_file(draft)?;
            return Err(error.into());
        }
        if !HAS_SWEPT.swap(true, Relaxed) {
            sweep(folder)?;
        }
        Ok(())
    }

    fn renew(&self, folder: &Path) -> Fallible<()> {
        if has_folder(folder)? {
            // Rust 1.63 cannot set the time of a file, so this writes its first byte again.
            if let Some(mut file) =
                if_present(File::options().write(true).open(self.path(folder)?))?
            {
                return Ok(file.write_all(b"{")?);
            }
        }
        self.write(folder)
    }

    fn delete(&self, folder: &Path) -> Fallible<()> {
        if has_folder(folder)? {
            if_present(fs::remove_file(self.path(folder)?))?;
        }
        Ok(())
    }
}

fn find_folder() -> Fallible<Option<PathBuf>> {
    Ok(match variable::<PathBuf>("GRAPEVINE_LISTS") {
        Some(given) if given == Path::new("off") => None,
        Some(given) => Some(given.components().collect()), // A last slash would hide a link.
        None if !Path::new("/dev/shm").is_dir() => None,
        None => Some(format!("/dev/shm/grapevine-lists-{}", own_user()?).into()),
    })
}

/// Fails if another user could have written into the folder, or could read it.
fn has_folder(folder: &Path) -> Fallible<bool> {
    match if_present(fs::symlink_metadata(folder))? {
        None => Ok(false),
        Some(it) if it.is_dir() && it.uid() == own_user()? && it.mode() & 0o077 == 0 => Ok(true),
        Some(_) => Err("it must be a folder of this user with the mode 700".into()),
    }
}

/// It spares files that no library has named, in case the folder has other uses.
fn sweep(folder: &Path) -> io::Result<()> {
    for entry in fs::read_dir(folder)? {
        let entry = entry?;
        let digits =
            entry.file_name().to_string_lossy().bytes().take_while(u8::is_ascii_hexdigit).count();
        if digits >= HASH_DIGITS
            && entry.path().extension() != Some("keys".as_ref()) // Saved copies do not expire.
            && matches!(if_present(entry.metadata())?, Some(it) if is_old(&it, AGE_MAX))
        {
            if_present(fs::remove_file(entry.path()))?;
        }
    }
    Ok(())
}

/// The standard library has no `geteuid`, but a new socket belongs to the effective user.
fn own_user() -> io::Result<u32> {
    Ok(File::from(OwnedFd::from(UnixDatagram::unbound()?)).metadata()?.uid())
}

fn is_recent(path: &Path, age_max: Duration) -> io::Result<bool> {
    Ok(matches!(if_present(fs::metadata(path))?, Some(status) if !is_old(&status, age_max)))
}

fn is_old(status: &Metadata, age_max: Duration) -> bool {
    matches!(status.modified().map(|time| time.elapsed()), Ok(Ok(age)) if age >= age_max)
}

fn fnv1a(text: &str) -> u128 {
    let step = |hash: u128, byte| (hash ^ u128::from(byte)).wrapping_mul((1 << 88) + 0x13b);
    text.bytes().fold(0x6c62272e07bb014262b821756295c58d, step)
}

fn if_present<T>(result: io::Result<T>) -> io::Result<Option<T>> {
    match result {
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(None),
        other => other.map(Some),
    }
}

fn logged<T>(result: Fallible<T>) -> Option<T> {
    static HAS_LOGGED: AtomicBool = AtomicBool::new(false);
    match &result {
        Err(error) if !HAS_LOGGED.swap(true, Relaxed) => {
            log_later!(Warn, "cannot use saved lists: {error}")
        }
        _ => {}
    }
    result.ok()
}
