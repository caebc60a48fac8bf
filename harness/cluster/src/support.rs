//! What a campaign can need of a provider, and what each built-in provider lacks on every machine.
//!
//! A campaign is compared with these tables before anything starts, and the manual's table of what works where comes from
//! that comparison. What only some machines lack is found by [`Provider::probe`].

use squall_facts::faults::Trait;

use crate::{Capability, Probe, Provider};

/// Something that a provider may lack.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Need {
    /// Nodes that listen on ports, as opposed to Maelstrom's.
    Servers,
    MaelstromNodes,
    Roles,
    Images,
    Ipv6,
    /// The key `pcap`.
    Capture,
    /// Failpoints and thread schedules.
    Interception,
    /// Faults on single connections and ports.
    Connections,
    /// Faults on single processes.
    Processes,
    Capability(Capability),
    /// The faults with this trait, whose capabilities the provider has.
    Fault(Trait),
}

/// A need that a provider does not meet, with the reason and what to do instead.
pub type Lack = (Need, &'static str);

const NO_INTERCEPTION: Lack = (
    Need::Interception,
    "does not intercept system calls; use `provider: simulated` with a target that runs programs",
);
const NO_CONNECTIONS: Lack = (Need::Connections, "does not see TCP connections; use `local` or `simulated`");
const NO_PROCESSES: Lack =
    (Need::Processes, "does not see the single processes of a node; use `local` or `simulated`");
const NO_MAELSTROM: Lack = (
    Need::MaelstromNodes,
    "cannot run nodes of Maelstrom; give them a campaign of their own, with `maelstrom` or `simulated`",
);
const NO_CAPTURE: Lack = (Need::Capture, "cannot capture packets: `pcap` must be false; or use `local`");
const NO_LIMITS: &str = "cannot limit the processor time or memory of a node; use `local`";
const NO_COMMAND: &str = "has no commands for this fault; describe it under `faults` of the cluster file, \
                          with `begin`, `end` and `prove`";
const NO_NEW_PROGRAMS: &str =
    "cannot inject a fault that starts new programs on the nodes; use `local`, `simulated` or `ssh`";
const NO_COUNTER: &str =
    "cannot prove this fault, because netem has no counter for it; use `local` or `simulated`";
const ONLY_MESSAGES: &str =
    "has no connections between nodes of Maelstrom, only messages; use `partition` or `loss`";
const NO_DISK: &str = "gives the nodes no disk of their own; use `simulated`";

/// What a provider of a custom binary is known to lack.
pub(crate) fn custom(runs_in_simulator: bool) -> Vec<Lack> {
    [NO_INTERCEPTION, NO_CONNECTIONS, NO_PROCESSES]
        .into_iter()
        .chain(runs_in_simulator.then_some(NO_CAPTURE))
        .collect()
}

pub const LOCAL: &[Lack] = &[NO_INTERCEPTION, NO_MAELSTROM];

pub const SIMULATED: &[Lack] = &[
    NO_CAPTURE,
    (Need::Ipv6, "has no IPv6 addresses; remove `ipv6` from the description, or use `local`"),
    (Need::Capability(Capability::CpuLimit), NO_LIMITS),
    (Need::Capability(Capability::MemoryLimit), NO_LIMITS),
    (Need::Fault(Trait::OldBlocks), "has no stale reads on its disks; use `local`"),
];

/// What the option `names` of `simulated` takes away.
pub const WITH_NAMES: &[Lack] = &[(
    Need::Roles,
    "cannot have the option `names` for a system whose roles name the nodes; remove `names`",
)];

/// The addresses of the inventory decide whether there is IPv6.
pub const SSH: &[Lack] = &[
    NO_INTERCEPTION,
    NO_CONNECTIONS,
    NO_PROCESSES,
    NO_MAELSTROM,
    NO_CAPTURE,
    (Need::Images, "cannot run images; use `local` or `simulated`"),
    (
        Need::Capability(Capability::Disk),
        "cannot make a real disk lose or refuse writes; use `local` or `simulated`",
    ),
    (Need::Capability(Capability::CpuLimit), NO_LIMITS),
    (Need::Capability(Capability::MemoryLimit), NO_LIMITS),
    (Need::Fault(Trait::PacketCounter), NO_COUNTER),
    (
        Need::Fault(Trait::ConnectionAge),
        "cannot tell old connections from new ones in a firewall; use `local` or `simulated`",
    ),
];

/// What `ssh` lacks if the hosts have IPv4 addresses.
pub const ON_IPV4_HOSTS: &[Lack] =
    &[(Need::Ipv6, "has hosts with IPv4 addresses; give them IPv6 ones in the inventory, or remove `ipv6`")];

pub const ATTACH: &[Lack] = &[
    NO_INTERCEPTION,
    NO_CONNECTIONS,
    NO_PROCESSES,
    NO_MAELSTROM,
    NO_CAPTURE,
    (
        Need::Roles,
        "does not support roles; describe only the nodes that clients use, or use `local` or `simulated`",
    ),
    (Need::Capability(Capability::Links), NO_COMMAND),
    (Need::Capability(Capability::LinkQuality), NO_COMMAND),
    (Need::Capability(Capability::Clock), NO_COMMAND),
    (Need::Capability(Capability::Disk), NO_COMMAND),
    (Need::Capability(Capability::Damage), NO_COMMAND),
    (Need::Capability(Capability::CpuLimit), NO_COMMAND),
    (Need::Capability(Capability::MemoryLimit), NO_COMMAND),
    (Need::Fault(Trait::NewPrograms), NO_NEW_PROGRAMS),
];

/// What Maelstrom's network lacks, on its own provider and in a simulation.
pub const MAELSTROM_NETWORK: &[Lack] =
    &[NO_INTERCEPTION, NO_CONNECTIONS, NO_PROCESSES, (Need::Fault(Trait::Tcp), ONLY_MESSAGES)];

/// What the provider `maelstrom` lacks beside [`MAELSTROM_NETWORK`].
pub const MAELSTROM_PROCESSES: &[Lack] = &[
    NO_CAPTURE,
    (Need::Servers, "runs only the target `maelstrom`; use `local` or `simulated`"),
    (Need::Capability(Capability::Disk), NO_DISK),
    (Need::Capability(Capability::Damage), NO_DISK),
    (Need::Capability(Capability::CpuLimit), NO_LIMITS),
    (Need::Capability(Capability::MemoryLimit), NO_LIMITS),
];

fn reason(provider: &dyn Provider, is_meant: impl Fn(Need) -> bool) -> Option<String> {
    let (_, why) = provider.lacks().into_iter().find(|(need, _)| is_meant(*need))?;
    Some(format!("the provider `{}` {why}", provider.name()))
}

/// Why `provider` does not meet `need` on any machine.
pub fn lack(provider: &dyn Provider, need: Need) -> Option<String> {
    reason(provider, |lacking| lacking == need)
}

/// The built-in providers' answer to [`Provider::refuses`].
pub fn lacks_fault(provider: &dyn Provider, fault: &str) -> Option<String> {
    reason(provider, |need| matches!(need, Need::Fault(needed) if needed.is_of(fault)))
}

/// Why `provider` cannot inject `fault`, although it has the capabilities that the fault needs.
pub fn refusal(provider: &dyn Provider, fault: &str) -> Option<String> {
    let need = Trait::Interception.is_of(fault).then_some(Need::Interception);
    let need = need.or(Trait::Connections.is_of(fault).then_some(Need::Connections));
    let need = need.or(Trait::Processes.is_of(fault).then_some(Need::Processes));
    need.and_then(|need| lack(provider, need)).or_else(|| provider.refuses(fault))
}

/// A failed probe for each capability that `provider` lacks on every machine.
pub fn failed_probes(provider: &dyn Provider) -> Vec<Probe> {
    let probe = |(need, _): Lack| match need {
        Need::Capability(capability) => {
            Some(Probe { capability, available: false, finding: lack(provider, need)?, remedies: Vec::new() })
        }
        _ => None,
    };
    provider.lacks().into_iter().filter_map(probe).collect()
}
