//! The client of the Grapevine gossip daemon, for Unix. Begin with [`Client::new`].
//!
//! Calls block, and threads can share all types. Failures in the background go to the `log` crate.
//! The feature `tls` adds `https://`. The feature `stream` makes a [`Subscription`] a `Stream`.
#![forbid(unsafe_code)]

mod background_log;
mod balancer;
mod batch;
mod builders;
mod client;
mod connection;
mod deadline;
mod error;
mod http;
mod keys;
mod link;
mod lookup;
mod loss_log;
mod monitor;
mod options;
mod outbox;
mod part;
mod port_owner;
mod publisher;
mod queries;
mod raw_state;
mod registration;
mod saved_list;
mod session;
mod subscription;
pub mod testing;
mod values;

pub use builders::{Check, Filter, Service};
pub use client::Client;
pub use error::{CallError, Error, PublishFailure, Refusal, Result};
pub use keys::FollowedKeys;
pub use lookup::Lookup;
pub use options::Options;
pub use publisher::Publisher;
pub use queries::{Answer, Handler, Query, QueryResult, Reply};
pub use registration::{DrainResult, Health, Reader, Registration};
pub use subscription::Subscription;
pub use values::{Entry, Event, Instance, Item, Member};
