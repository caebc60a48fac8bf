//! What checkers, providers, reports and hunts know about each built-in fault.
//!
//! The table is here and not in `squall-nemesis`, because stored logs name a fault only by its kind, and are judged by crates that
//! know no faults. A test there requires a row for each fault.

use Family::*;
use Trait::*;

/// What a description leaves out if its system survives `stop`, but no other end of its programs.
pub const CRASHES: &str = "crashes";

/// The kind of the fault with which a hunt tries whether a test can fail.
pub const HARM: &str = "harm";

/// The calls of failpoints that change nothing. Only a failpoint that names one fires there.
pub const INPUT_CALLS: [&str; 4] = ["read", "open", "accept", "connect"];

/// Whether a call of a failpoint, such as `accept tcp`, is on a socket instead of a file.
pub fn is_on_socket(call: &str) -> bool {
    matches!(call.split(' ').next(), Some("send" | "accept" | "connect"))
}

/// Faults that have one colour in plots. Those that often meet in a run differ.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Family {
    Cuts,
    Kills,
    Delays,
    Clocks,
    /// What harms disks, and what users have added.
    Others,
    Operations,
    Stalls,
    Restarts,
    Power,
    Packets,
}

/// What a fault does or needs.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Trait {
    /// Every system has to survive it, so the default hunt has it.
    Hunted,
    /// It changes the links between nodes, which the report draws.
    OnLinks,
    /// It ends a node in one moment, so it has the same effect with and without a failpoint.
    Crashes,
    /// It does nothing until it cuts the power, so a store can flush while it is active. It has the option `write_back`.
    CutsPower,
    /// Its victims may have lost durable state, so their terms and logs may go back.
    HarmsDurable,
    /// It takes the whole cluster back to an earlier state.
    RollsBack,
    /// It can take back what was acknowledged. No system promises to survive that, so `all` leaves it out.
    Unsurvivable,
    /// It has the option `sites`, by which a hunt steers failpoints.
    TakesSites,
    /// It has the option `stall`: its failpoints can hold a thread.
    Holds,
    /// It needs a provider that intercepts system calls.
    Interception,
    /// It needs a provider that sees single connections.
    Connections,
    /// It means nothing on a network of messages.
    Tcp,
    /// It must tell old connections from new ones.
    ConnectionAge,
    /// Its proof is a count of the packets that it has changed or held back.
    PacketCounter,
    /// It needs a disk that remembers overwritten blocks.
    OldBlocks,
    /// It starts other programs than those that run.
    NewPrograms,
    /// It kills programs; on a running cluster, by the command `kill`.
    SendsKill,
    /// The same for `stop`.
    SendsStop,
    /// The same for `pause`.
    SendsPause,
    /// It needs the proxy that decodes requests, from the start of the cluster.
    Requests,
    /// It needs nodes that ask a name server, instead of reading `/etc/hosts`.
    Lookups,
    /// It needs names whose addresses can be replaced.
    Aliases,
    /// It needs a provider that sees the single processes of a node.
    Processes,
    /// It is about what applications depend on, and would mostly have no effect on a store. So `all` leaves it out.
    OfApplications,
    /// A program may be right to exit because of it, and is then started again.
    ProvokesExits,
    /// It neither stops nor slows anything, so it does not explain an outage.
    Mild,
}

/// One kind of fault.
#[derive(Clone, Copy, Debug)]
pub struct Profile {
    pub name: &'static str,
    pub family: Family,
    traits: &'static [Trait],
    /// Its form that strikes at a system call instead of at a time, and the share of a hunt's runs that use it.
    pub failpoint: Option<(&'static str, f64)>,
}

const fn row(name: &'static str, family: Family, traits: &'static [Trait]) -> Profile {
    Profile { name, family, traits, failpoint: None }
}

/// All built-in faults. Hunts draw from them in this order, so a new one goes to the end.
pub const ALL: &[Profile] = &[
    row("partition", Cuts, &[Hunted, OnLinks]),
    row("delay", Delays, &[OnLinks]),
    row("loss", Packets, &[OnLinks]),
    row("duplicate", Packets, &[OnLinks, PacketCounter, Mild]),
    row("reorder", Delays, &[OnLinks, PacketCounter]),
    row("corrupt", Packets, &[OnLinks, PacketCounter]),
    row("bandwidth", Delays, &[OnLinks, PacketCounter]),
    row("reset", Cuts, &[OnLinks, Tcp]),
    row("half-open", Cuts, &[OnLinks, Tcp, ConnectionAge]),
    row("lost-reply", Others, &[Connections]),
    row("flap", Cuts, &[Hunted, OnLinks]),
    row("topple", Kills, &[Hunted, OnLinks]),
    row("kill", Kills, &[Hunted, Crashes, SendsKill]).at_failpoints("failpoint-kill", 0.5),
    row("pause", Stalls, &[Hunted, SendsPause]).at_failpoints("failpoint-stall", 0.2),
    row("restart-all", Restarts, &[Hunted, SendsKill]),
    row("stop", Restarts, &[Hunted, SendsStop]),
    row("rolling-restart", Restarts, &[Hunted, SendsStop]),
    row("rotate", Restarts, &[OnLinks, TakesSites, SendsKill, SendsStop, SendsPause]),
    row("crash-loop", Kills, &[Hunted, SendsKill]),
    row("cpu", Stalls, &[]),
    row("memory", Stalls, &[ProvokesExits]),
    row("clock", Clocks, &[Mild]),
    row("power-loss", Power, &[Hunted, Crashes, CutsPower]).at_failpoints("failpoint-power-loss", 0.5),
    row("torn-write", Others, &[Hunted, Crashes, CutsPower]).at_failpoints("failpoint-torn-write", 0.5),
    row("lost-fsync", Others, &[HarmsDurable, Unsurvivable]),
    row("disk-error", Others, &[HarmsDurable, ProvokesExits]).at_failpoints("failpoint-error", 0.5),
    row("disk-full", Others, &[ProvokesExits]),
    row("slow-disk", Others, &[Hunted]),
    row("stale-read", Others, &[HarmsDurable, Unsurvivable, OldBlocks]),
    row("bit-flip", Others, &[HarmsDurable, Unsurvivable]),
    row("truncate", Others, &[HarmsDurable, Unsurvivable]),
    row("failpoint-kill", Kills, &[TakesSites, Holds, Interception]),
    row("failpoint-power-loss", Power, &[CutsPower, TakesSites, Holds, Interception]),
    row("failpoint-torn-write", Power, &[CutsPower, TakesSites, Holds, Interception]),
    row("failpoint-stall", Stalls, &[TakesSites, Holds, Interception]),
    row("failpoint-error", Others, &[TakesSites, Interception, ProvokesExits]),
    row("threads", Stalls, &[Interception]),
    row("membership", Operations, &[OnLinks, NewPrograms]),
    row("maintenance", Operations, &[]),
    row("restore", Operations, &[RollsBack, Unsurvivable, NewPrograms]),
    row("upgrade", Operations, &[NewPrograms]),
    row("request-error", Packets, &[Connections, Requests, OfApplications]),
    row("slow-request", Delays, &[Connections, Requests, OfApplications]),
    row("cut-reply", Cuts, &[Connections, Requests, OfApplications]),
    row("repeat-request", Others, &[Connections, Requests, OfApplications]),
    row("idle-timeout", Cuts, &[Connections, OfApplications]),
    row("dns", Operations, &[Connections, Lookups, OfApplications]),
    row("new-address", Restarts, &[Connections, Lookups, Aliases, SendsKill, OfApplications]),
    row("oom-kill", Kills, &[Processes, SendsKill, OfApplications]),
    row("descriptors", Stalls, &[Processes, OfApplications, ProvokesExits]),
];

impl Profile {
    const fn at_failpoints(self, form: &'static str, share: f64) -> Profile {
        Profile { failpoint: Some((form, share)), ..self }
    }

    /// A fault that is not built in has no traits.
    pub fn of(kind: &str) -> Profile {
        ALL.iter().copied().find(|it| it.name == kind).unwrap_or(row("", Others, &[]))
    }
}

impl Trait {
    /// Whether the fault of this kind has it.
    pub fn is_of(self, kind: &str) -> bool {
        Profile::of(kind).traits.contains(&self)
    }

    /// The faults that have it.
    pub fn faults(self) -> impl Iterator<Item = &'static str> {
        ALL.iter().filter(move |it| it.traits.contains(&self)).map(|it| it.name)
    }
}

/// The fault of which `kind` is the form that strikes at a system call.
pub fn plain_form(kind: &str) -> Option<&'static str> {
    ALL.iter().find(|it| it.failpoint.is_some_and(|(form, _)| form == kind)).map(|it| it.name)
}

/// Whether a fault of this kind ends programs and starts them again.
pub fn restarts(kind: &str) -> bool {
    plain_crash(kind).is_some() || [Crashes, SendsKill, SendsStop].iter().any(|it| it.is_of(kind))
}

/// Whether a fault of this kind can lead to a restart, directly or not.
pub fn may_restart(kind: &str) -> bool {
    restarts(kind) || [HarmsDurable, NewPrograms, ProvokesExits].iter().any(|it| it.is_of(kind))
}

/// The [`plain_form`] of a fault if that is a crash, which is one like any other at a failpoint.
pub fn plain_crash(kind: &str) -> Option<&'static str> {
    plain_form(kind).filter(|plain| Crashes.is_of(plain))
}
