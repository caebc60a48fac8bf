//! A node's init: process 1 of the node. It sets up the node's surroundings, then does what the harness asks
//! over its socket, and reaps. Single-threaded, so that a plain `fork` is safe.

use std::collections::HashMap;
use std::os::fd::{AsFd, AsRawFd, BorrowedFd, OwnedFd};
use std::path::Path;
use std::time::Instant;

use nix::errno::Errno;
use nix::poll::{PollFd, PollFlags, PollTimeout, poll};
use nix::sys::prctl;
use nix::sys::signal::{SigSet, Signal, kill};
use nix::sys::signalfd::{SfdFlags, SignalFd};
use nix::sys::socket::{AddressFamily, SockFlag, SockType, socket};
use nix::unistd::Pid;

use crate::children::{Children, Root, Roots};
use crate::protocol::{self, Answer, Failed, FromNode, NodePlan, Plan, Request, Spawn, ToNode};
use crate::spaces::{self, Spaces};
use crate::view::{self, View};
use crate::{exec, faultfs, sdk, surroundings, sys, terminal, usage, wire};

/// Runs as a node's init; never returns.
pub(crate) fn run(plan: &Plan, node: &NodePlan, harness: BorrowedFd<'_>) -> ! {
    // SAFETY: a fresh clone that never returns, so no owner of a closed descriptor is ever dropped here.
    unsafe { sys::close_all_but(&[harness.as_raw_fd()]) };
    let code = match set_up(plan, node) {
        Ok((wire, children, view)) => {
            let told = protocol::send(harness, &FromNode::Ready { view }, &[wire.as_fd()]);
            // The fabric alone may hold the wire: a TUN device lasts as long as its last descriptor.
            drop(wire);
            match told.and_then(|()| {
                Init {
                    harness,
                    node,
                    children,
                    programs: HashMap::new(),
                    below: Children::default(),
                    memory: None,
                    started: None,
                    was_started: false,
                    has_disk: false,
                }
                .serve()
            }) {
                Ok(()) => 0,
                Err(error) => {
                    eprintln!("squall: init of {}: {error}", node.name);
                    1
                }
            }
        }
        Err(failed) => {
            protocol::send(harness, &FromNode::Failed(failed), &[]).ok();
            1
        }
    };
    // SAFETY: ends the process at once; nothing here needs its destructors.
    unsafe { libc::_exit(code) }
}

fn set_up(plan: &Plan, node: &NodePlan) -> Result<(OwnedFd, SignalFd, View), Failed> {
    prctl::set_pdeathsig(Signal::SIGKILL).map_err(Failed::at("setting the node's parent-death signal"))?;
    prctl::set_name(c"squall-node").ok();
    nix::unistd::sethostname(node.hostname()).map_err(Failed::at("setting its host name"))?;
    let view = view::enter(plan, node)?;
    let wire = wire::connect(plan, node)?;
    if node.container.is_some() {
        // As in Docker, every user may listen on every port. The setting is that of the node's network namespace.
        std::fs::write("/proc/sys/net/ipv4/ip_unprivileged_port_start", "0").ok();
    }
    let mut chld = SigSet::empty();
    chld.add(Signal::SIGCHLD);
    let children = SignalFd::with_flags(&chld, SfdFlags::SFD_CLOEXEC | SfdFlags::SFD_NONBLOCK)
        .map_err(Failed::at("watching its processes"))?;
    Ok((wire, children, view))
}

struct Init<'a> {
    harness: BorrowedFd<'a>,
    node: &'a NodePlan,
    children: SignalFd,
    /// The running programs and commands, by their pid inside the node.
    programs: HashMap<i32, Root>,
    below: Children,
    /// The limit on each process's memory, bytes.
    memory: Option<u64>,
    /// The container's current start.
    started: Option<Started>,
    was_started: bool,
    /// Whether its data directory is on a faulty disk.
    has_disk: bool,
}

/// The ids of a container's process 1 and of its main program. They differ if it has an init.
#[derive(Clone, Copy)]
struct Started {
    first: i32,
    main: i32,
}

impl Init<'_> {
    fn serve(&mut self) -> Result<(), Errno> {
        loop {
            let mut ready = [
                PollFd::new(self.harness, PollFlags::POLLIN),
                PollFd::new(self.children.as_fd(), PollFlags::POLLIN),
            ];
            let milliseconds = self.below.pause().map(|pause| pause.as_micros().div_ceil(1000) as u16);
            match poll(&mut ready, PollTimeout::from(milliseconds)) {
                Ok(_) | Err(Errno::EINTR) => {}
                Err(error) => return Err(error),
            }
            let [asked, ended] = ready.map(|fd| fd.any() == Some(true));
            // Before any reaping, which would take the exit codes of orphans away.
            if self.below.pause().is_some_and(|pause| ended || pause.is_zero()) {
                self.report_failures()?;
            }
            if ended {
                while self.children.read_signal()?.is_some() {}
                while self.reap(libc::WNOHANG)? {}
            }
            if asked {
                let Some(message) = sys::receive(self.harness)? else { return Ok(()) };
                let asked: ToNode = protocol::decode(&message)?;
                let mut fds = Vec::new();
                let result = self.act(asked.request, message.fds, &mut fds);
                let fds: Vec<BorrowedFd<'_>> = fds.iter().map(AsFd::as_fd).collect();
                protocol::send(self.harness, &FromNode::Reply { id: asked.id, result }, &fds)?;
            }
        }
    }

    fn report_failures(&mut self) -> Result<(), Errno> {
        let inner_init = self.started.filter(|it| it.first != it.main).map(|it| it.first);
        let failures = self.below.look(&Roots { started: &self.programs, inner_init });
        let unseen = self.below.take_first_gap().map(FromNode::ChildUnseen);
        let mut news = failures.into_iter().map(FromNode::ChildFailed).chain(unseen);
        news.try_for_each(|it| protocol::send(self.harness, &it, &[]))
    }

    fn act(
        &mut self,
        request: Request,
        with: Vec<OwnedFd>,
        give: &mut Vec<OwnedFd>,
    ) -> Result<Answer, Failed> {
        match request {
            Request::Spawn(spawn) => {
                let pid = self.spawn(&spawn, &with)?;
                self.programs.insert(
                    pid,
                    Root { token: spawn.token, is_program: spawn.listed, started: Instant::now() },
                );
                if spawn.listed {
                    self.below.note_start();
                }
                Ok(Answer::Started(pid))
            }
            Request::WriteFile { path } => {
                let contents = with.into_iter().next().ok_or(Errno::EBADF);
                surroundings::write_file(&path, contents.map_err(Failed::at("writing a file"))?)?;
                Ok(Answer::Done)
            }
            Request::Signal { token, signal, group } => {
                // A program that has exited is not listed, so a reused pid is never signalled.
                if let Some((&pid, _)) = self.programs.iter().find(|(_, known)| known.token == token) {
                    // SAFETY: takes no memory. Unlike the wrapper, it knows real-time signals.
                    let sent = unsafe { libc::kill(if group { -pid } else { pid }, signal) };
                    Errno::result(sent).map_err(Failed::at("sending a signal"))?;
                }
                Ok(Answer::Done)
            }
            Request::KillAll => {
                // Reported later, these deaths could be taken for those of the next start.
                let killed = self.kill_all().and_then(|()| self.report_failures());
                killed.map_err(Failed::at("killing every process")).map(|()| Answer::Done)
            }
            Request::StopAll => signal_all(Signal::SIGSTOP),
            Request::ContinueAll => signal_all(Signal::SIGCONT),
            Request::Count => usage::count(),
            Request::LimitMemory { bytes } => {
                self.memory = bytes;
                usage::limit_memory(bytes).map(|()| Answer::Done)
            }
            Request::Usage => usage::usage(),
            Request::Sockets { count, v6 } => {
                let family = if v6 { AddressFamily::Inet6 } else { AddressFamily::Inet };
                for _ in 0..count {
                    let flags = SockFlag::SOCK_CLOEXEC | SockFlag::SOCK_NONBLOCK;
                    let made = socket(family, SockType::Stream, flags, None);
                    give.push(made.map_err(Failed::at("making a socket"))?);
                }
                Ok(Answer::Sockets)
            }
            Request::SdkFolder => {
                give.push(sdk::open_folder().map_err(surroundings::failed("creating the SDKs' folder"))?);
                Ok(Answer::Done)
            }
            Request::MountDisk { on } => {
                // Nothing here may look at the mount: nobody serves it before the descriptor is sent.
                let step = format!("mounting a disk on {}", on.display());
                give.push(faultfs::mount(&on).map_err(surroundings::failed(step))?);
                self.has_disk = true;
                Ok(Answer::Mounted)
            }
            Request::Terminal => {
                give.extend(terminal::open().map_err(surroundings::failed("making a terminal"))?);
                Ok(Answer::Done)
            }
            Request::Root => {
                give.push(
                    std::fs::File::open("/").map_err(surroundings::failed("opening the root folder"))?.into(),
                );
                Ok(Answer::Done)
            }
            Request::MountContainer => {
                let mount = |container| view::mount_all(container, &self.node.data);
                self.node.container.as_ref().map_or(Ok(()), mount).map(|()| Answer::Done)
            }
        }
    }

    /// Starts a process, and returns its id.
    fn spawn(&mut self, spawn: &Spawn, with: &[OwnedFd]) -> Result<i32, Failed> {
        let (memory, harness) = (self.memory, self.harness);
        let disk = self.has_disk.then_some(&*self.node.data);
        let start = |spaces| exec::start(spawn, with, memory, disk, spaces, harness);
        let Some(container) = &self.node.container else { return start(Spaces::Node) };
        let is_its_user = spawn.user == Some(container.user) && container.user != [0, 0];
        let Some(main) = &spawn.main else {
            return start(
                self.started.map_or(Spaces::Node, |started| Spaces::of(started.first, is_its_user)),
            );
        };
        if std::mem::replace(&mut self.was_started, true) {
            let emptied = container.empty_memory(Path::new("/"), &self.node.data);
            emptied.map_err(surroundings::failed("emptying its tmpfs"))?;
        }
        let started = match &with[usize::from(spawn.input).min(with.len())..] {
            [stdout, stderr, ..] if main.init => {
                let first = spaces::start_init(container.user, [stdout.as_fd(), stderr.as_fd()])?;
                Started { first, main: start(Spaces::of(first, is_its_user)).inspect_err(|_| end(first))? }
            }
            _ => start(Spaces::New).map(|main| Started { first: main, main })?,
        };
        self.started = Some(started);
        Ok(started.main)
    }

    /// Kills and reaps until no process is left, whatever forks meanwhile.
    fn kill_all(&mut self) -> Result<(), Errno> {
        loop {
            match kill(Pid::from_raw(-1), Signal::SIGKILL) {
                Ok(()) | Err(Errno::ESRCH) => {}
                Err(error) => return Err(error),
            }
            // A child that nobody waits for becomes ours when its parent is gone, so none is missed.
            if !self.reap(0)? {
                return Ok(());
            }
        }
    }

    /// Reaps one process and tells the harness if it was a program. `false` if there was none to reap.
    fn reap(&mut self, options: i32) -> Result<bool, Errno> {
        let mut status = 0;
        // SAFETY: writes one integer. The wrapper fails for a process that a real-time signal has ended.
        let pid = match Errno::result(unsafe { libc::waitpid(-1, &mut status, options) }) {
            Ok(0) | Err(Errno::ECHILD) => return Ok(false),
            Ok(pid) => pid,
            Err(Errno::EINTR) => return Ok(true),
            Err(error) => return Err(error),
        };
        let code = libc::WIFEXITED(status).then(|| libc::WEXITSTATUS(status));
        let signal = if code.is_none() { libc::WTERMSIG(status) } else { 0 };
        if let Some(started) = self.started.take_if(|started| started.main == pid)
            && started.first != pid
        {
            end(started.first);
        }
        if let Some(Root { token, .. }) = self.programs.remove(&pid) {
            protocol::send(self.harness, &FromNode::Exited { token, code, signal }, &[])?;
        }
        Ok(true)
    }
}

/// Kills a container's init, and with it all its processes.
fn end(first: i32) {
    // It may be gone.
    kill(Pid::from_raw(first), Signal::SIGKILL).ok();
}

fn signal_all(signal: Signal) -> Result<Answer, Failed> {
    match kill(Pid::from_raw(-1), signal) {
        // Nothing runs: nothing to signal.
        Ok(()) | Err(Errno::ESRCH) => Ok(Answer::Done),
        Err(error) => Err(Failed::at(format!("sending {signal} to every process"))(error)),
    }
}
