//! A session protects writes against their own retries, at a lower cost to the cluster than request ids.

use std::sync::{Arc, Mutex};
use std::time::Duration;

use tokio::time::Instant;

/// A ticket is valid for six minutes, of which the retries may need five.
const LIFE: Duration = Duration::from_secs(60);

pub(crate) struct Session {
    /// The value of `x-rustfs-session`. `None` if the cluster has no sessions.
    name: Option<String>,
    began: Instant,
    slots: Mutex<Slots>,
}

#[derive(Default)]
struct Slots {
    free: Vec<u64>,
    count: u64,
    sequence: u64,
}

/// Belongs to one write, with all its attempts.
pub(crate) struct Slot {
    session: Arc<Session>,
    number: u64,
    call: String,
}

impl Session {
    pub fn new(id: u128, ticket: u64) -> Arc<Self> {
        Arc::new(Self { name: (ticket != 0).then(|| format!("{id:032x}.{ticket}")), began: Instant::now(), slots: Mutex::default() })
    }

    pub fn is_fresh(&self) -> bool {
        self.began.elapsed() < LIFE
    }

    pub fn take_slot(self: Arc<Self>) -> Option<Slot> {
        self.name.as_ref()?;
        let (number, sequence) = {
            let mut slots = self.slots.lock().unwrap();
            let number = slots.free.pop().unwrap_or(slots.count);
            slots.count = slots.count.max(number + 1);
            slots.sequence += 1;
            (number, slots.sequence)
        };
        Some(Slot { session: self, number, call: format!("{number}.{sequence}") })
    }
}

impl Slot {
    pub fn headers(&self) -> [(&'static str, &str); 2] {
        [("x-rustfs-session", self.session.name.as_deref().unwrap_or_default()), ("x-rustfs-call", &self.call)]
    }
}

impl Drop for Slot {
    fn drop(&mut self) {
        self.session.slots.lock().unwrap().free.push(self.number);
    }
}
