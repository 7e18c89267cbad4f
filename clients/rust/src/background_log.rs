//! Logs in order, on a thread of its own. A logger may publish, and then waits for the locks and
//! threads of the library. So those threads, and code that holds a lock, must log through here.

use crate::monitor::{spawn, Monitor};
use log::Level;
use std::{mem, panic, time::Duration};

// There is nothing special in these values.
const MESSAGES_MAX: usize = 1024; // At the limit, further messages are only counted.
const WAIT_MAX: Duration = Duration::from_secs(1);

struct Queue {
    messages: Vec<(Level, &'static str, String)>,
    dropped_count: u64,
    is_writing: bool,
}

static QUEUE: Monitor<Queue> =
    Monitor::new(Queue { messages: Vec::new(), dropped_count: 0, is_writing: false });

macro_rules! log_later {
    ($level:ident, $($text:tt)+) => {
        $crate::background_log::add(log::Level::$level, module_path!(), format!($($text)+))
    };
}
pub(crate) use log_later;

pub fn add(level: Level, target: &'static str, text: String) {
    let mut queue = QUEUE.lock();
    if queue.messages.len() < MESSAGES_MAX {
        queue.messages.push((level, target, text));
    } else {
        queue.dropped_count += 1;
    }
    // If no thread can be started, the next message tries again.
    queue.is_writing = queue.is_writing || spawn(write).is_ok();
}

/// Precedes a likely end of the program. The wait is short, because the logger may be the caller.
pub fn flush(timeout: Duration) {
    drop(QUEUE.wait(timeout.min(WAIT_MAX), |queue| !queue.is_writing));
}

fn write() {
    let take_all = |queue: &mut Queue| {
        if let count @ 1.. = mem::take(&mut queue.dropped_count) {
            let text = format!("{count} more failures were not logged");
            queue.messages.push((Level::Warn, module_path!(), text));
        }
        queue.is_writing = !queue.messages.is_empty();
        queue.is_writing.then(|| mem::take(&mut queue.messages))
    };
    while let Some(messages) = QUEUE.update(take_all) {
        for (level, target, text) in messages {
            // A panic of the logger has been printed, and must not stop later messages.
            panic::catch_unwind(|| log::log!(target: target, level, "{text}")).ok();
        }
    }
}
