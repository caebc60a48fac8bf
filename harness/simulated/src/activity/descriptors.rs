//! Remembers what a descriptor stood for, because a closed one says nothing any more.

use std::collections::BTreeSet;

use squall_facts::activity::{Action, Socket, Verb};

/// One number of one process.
#[derive(Debug, Default)]
pub(super) struct Descriptor {
    pub socket: Option<Socket>,
    /// Its earlier sockets, each with the kernel's time of its closing.
    closed: Vec<(u64, Socket)>,
    /// The threads that have used it since they last closed it, and those that have used and then closed it.
    users: BTreeSet<u64>,
    closers: BTreeSet<u64>,
}

impl Descriptor {
    /// The socket of a call that began at this time, if it was closed during the call.
    pub fn closed_since(&self, time: u64) -> Option<Socket> {
        self.closed.get(self.closed.partition_point(|(at, _)| *at <= time)).map(|(_, socket)| *socket)
    }

    /// Notes an action on it. One that closes it learns its socket, and its `number` if its thread does so for the second time.
    pub fn follow(&mut self, action: &mut Action, number: u32, now: u64) {
        if action.verb != Verb::Close {
            self.socket = action.socket.or(self.socket);
            self.users.insert(action.task);
            self.closers.remove(&action.task);
            return;
        }
        action.socket = self.socket.take();
        self.closed.extend(action.socket.map(|it| (now, it)));
        if self.closers.remove(&action.task) {
            action.amount = number.into();
        }
        self.closers.extend(self.users.take(&action.task));
    }
}
