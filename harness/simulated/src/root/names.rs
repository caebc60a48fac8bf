//! The names and addresses of hosts: in the simulated kernel, in `/etc`, and at a container's name server.

use std::io;

use squall_cluster::NodeName;
use squall_cluster::network::{self, CLIENTS, Directory, Naming};
use squall_kernel::Kernel;
use squall_kernel::address::{Addresses, HARNESS};

use super::{Machine, Root, View, kept, refuse, replace};

/// The addresses of a cluster with these nodes.
pub(crate) fn addresses_of(nodes: &[NodeName]) -> io::Result<Addresses> {
    let mut addresses = Addresses::in_network(network::free_network(nodes, 0));
    for (node, place) in nodes.iter().zip(0..) {
        if !node.networking.addresses().all(|(address, prefix)| addresses.fix(place, address, prefix)) {
            return Err(io::Error::other("there are too many fixed addresses for a simulation; use `local`"));
        }
    }
    Ok(addresses)
}

impl Machine {
    /// Tells the network which aliases the name server gives out.
    pub(super) fn route_aliases(&self, kernel: &mut Kernel) {
        let (directory, nodes) = self.directory(HARNESS, kernel);
        for node in (0..nodes).filter(|node| directory.naming(*node) != Naming::Hosts) {
            kernel.addresses.set_alias(self.name_server.alias(&directory, node));
        }
    }

    /// All hosts with the clients' last, and the place of this one among them.
    fn directory(&self, host: u8, kernel: &Kernel) -> (Directory, usize) {
        let (names, clients) =
            (self.hosts.iter().flat_map(|hosts| &hosts.names), NodeName::new(CLIENTS, None));
        let count = names.clone().count();
        let all = names.zip(0..).chain([(&clients, HARNESS)]);
        let directory = Directory::new(all.map(|(name, host)| (name, kernel.addresses.host(host))));
        (directory, count.min(host.into()))
    }
}

impl Root {
    /// Gives the host its name, and tells it those of the others.
    pub(super) fn write_names(&mut self, machine: &Machine, kernel: &mut Kernel) -> io::Result<()> {
        let names = machine.hosts.as_ref().map_or(&[][..], |hosts| &hosts.names);
        self.name = match (self.host, names.get(usize::from(self.host))) {
            (HARNESS, _) => CLIENTS.to_owned(),
            (_, Some(node)) => node.name.clone(),
            (host, None) => format!("n{}", host + 1),
        };
        let container = self.container.as_ref().map(|container| &container.root);
        let hostname = container.and_then(|root| root.hostname.as_ref()).unwrap_or(&self.name);
        kernel.set_host_name(self.host, hostname.as_bytes());
        let (directory, place) = machine.directory(self.host, kernel);
        let resolver = if container.is_some() || directory.naming(place) != Naming::Hosts {
            kernel.give_name_server(self.host.into());
            network::RESOLV_CONF
        } else {
            // No name server answers. One on the host itself refuses at once, where the machine's would time out.
            "nameserver 127.0.0.1\n"
        };
        let contents = [directory.hosts_file(place), format!("{hostname}\n"), resolver.to_owned()];
        let etc = self.own.join("etc");
        if !etc.symlink_metadata()?.is_dir() {
            return Err(io::Error::other("/etc is not a folder"));
        }
        kept::NAMES
            .iter()
            .zip(contents)
            .try_for_each(|(name, text)| replace(&etc.join(name), text.as_bytes(), 0o644))
    }
}

impl View<'_> {
    /// Answers a query to the name server.
    pub(super) fn resolve_name(&mut self) -> io::Result<()> {
        let (directory, place) = self.machine.directory(self.root.host, self.kernel);
        match self.machine.name_server.reply(&directory, place, self.kernel.fs.request.paths[0].get()) {
            Some((reply, delay)) => {
                self.kernel.fs.request.value = delay.as_nanos() as u64;
                self.reply_data(&reply)
            }
            None => refuse(libc::EINVAL),
        }
    }
}
