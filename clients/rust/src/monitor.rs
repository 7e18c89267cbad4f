use crate::error::{unavailable, Result};
use std::sync::{Condvar, Mutex, MutexGuard, PoisonError};
use std::thread::{self, JoinHandle};
use std::{task::Waker, time::Duration};

/// Ignores poison, because a `drop` that a panic runs must not panic again.
pub fn lock<T: ?Sized>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

pub fn spawn(work: impl FnOnce() + Send + 'static) -> Result<JoinHandle<()>> {
    let thread = thread::Builder::new().name("grapevine".into()).spawn(work);
    thread.map_err(|error| unavailable(format!("cannot start a thread: {error}")))
}

/// Guards a state, and lets threads and one task wait for changes of it.
#[derive(Default)]
pub struct Monitor<T: ?Sized> {
    changed: Condvar,
    pub waker: Mutex<Option<Waker>>,
    state: Mutex<T>,
}

impl<T: ?Sized> Monitor<T> {
    pub fn lock(&self) -> MutexGuard<'_, T> {
        lock(&self.state)
    }

    pub fn update<R>(&self, change: impl FnOnce(&mut T) -> R) -> R {
        let result = change(&mut self.lock());
        self.changed.notify_all();
        let waker = lock(&self.waker).take();
        waker.into_iter().for_each(Waker::wake);
        result
    }
}

impl<T> Monitor<T> {
    pub const fn new(state: T) -> Self {
        Self { changed: Condvar::new(), waker: Mutex::new(None), state: Mutex::new(state) }
    }

    /// Also returns after the timeout.
    pub fn wait(&self, timeout: Duration, is_done: impl Fn(&T) -> bool) -> MutexGuard<'_, T> {
        let state = self.lock();
        if is_done(&state) {
            return state; // It saves reading the clock for each event.
        }
        let result = self.changed.wait_timeout_while(state, timeout, |state| !is_done(state));
        result.unwrap_or_else(PoisonError::into_inner).0
    }
}
