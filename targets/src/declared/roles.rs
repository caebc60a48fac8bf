//! Named roles: the placeholders by which they find each other, and the order in which they start.

use std::sync::Arc;

use squall_engine::described::Role;
use squall_engine::protocol::Layout;
use squall_engine::{Deployment, Error};

use super::target::Declared;

/// The names of the placeholders of a role with these ports.
pub fn role_placeholders<'a>(role: &str, ports: impl Iterator<Item = &'a String>) -> Vec<String> {
    let of_ports = ports.flat_map(|port| [format!("port.{port}"), format!("endpoints.{port}")]);
    let parts = ["name", "address", "addresses", "count"].map(str::to_owned).into_iter().chain(of_ports);
    parts.map(|part| format!("{role}.{part}")).collect()
}

/// The values of those placeholders. Without nodes in `layout`, names and addresses are empty.
pub(super) fn role_values(role: &Role, layout: &Layout) -> Vec<(String, String)> {
    let nodes = layout.nodes.get(role.nodes.clone()).unwrap_or_default();
    let joined = |each: &dyn Fn(std::net::IpAddr) -> String| {
        nodes.iter().map(|n| each(n.address)).collect::<Vec<_>>().join(",")
    };
    let mut values = vec![
        nodes.first().map(|node| node.name.clone()).unwrap_or_default(),
        nodes.first().map(|node| node.address.to_string()).unwrap_or_default(),
        joined(&|address| address.to_string()),
        role.nodes.len().to_string(),
    ];
    for port in role.ports.values() {
        values.extend([
            port.to_string(),
            joined(&|address| std::net::SocketAddr::new(address, *port).to_string()),
        ]);
    }
    role_placeholders(&role.name, role.ports.keys()).into_iter().zip(values).collect()
}

impl Declared {
    /// Starts each role when those that it depends on are ready and have run their jobs.
    pub(super) async fn start_roles(&self, on: &Arc<Deployment>) -> Result<(), Error> {
        let all = 0..self.roles.len();
        let (mut started, mut done): (Vec<usize>, Vec<usize>) = (Vec::new(), Vec::new());
        // Roles that were started, but whose hooks have yet to run.
        let mut hooked: Vec<usize> = Vec::new();
        while done.len() < all.len() {
            let is_done = |name: &String| done.iter().any(|at| self.roles[*at].name == *name);
            let is_started = |name: &String| {
                started.iter().any(|at| self.roles[*at].name == *name && !hooked.contains(at))
            };
            let can_start = |at: &usize| {
                let role = &self.system.roles[*at];
                !started.contains(at)
                    && role.depends_on.iter().all(is_done)
                    && role.after.iter().all(is_started)
            };
            if let Some(at) = all.clone().find(can_start) {
                started.push(at);
                if self.system.roles[at].once {
                    self.parts[at].run_once(&self.system.roles[at], on).await?;
                    done.push(at);
                    continue;
                }
                self.start_role(at, on).await.map_err(|error| self.with_unstarted(error, at, &started))?;
                hooked
                    .extend(self.parts[at].image.iter().filter(|image| !image.hooks.is_empty()).map(|_| at));
                continue;
            }
            // Only now, because a hook may wait for any role that does not depend on its own.
            if !hooked.is_empty() {
                let at = hooked.remove(0);
                for node in self.roles[at].nodes.clone() {
                    self.parts[at]
                        .run_hooks(&*on.nodes[node], &self.parts[at].values(node, &on.layout), on)
                        .await?;
                }
                continue;
            }
            // A role that no other one waits for may itself need a role that has yet to start.
            let is_awaited = |at: &usize| {
                let waiting = all.clone().filter(|other| !started.contains(other));
                waiting
                    .flat_map(|other| &self.system.roles[other].depends_on)
                    .any(|name| *name == self.roles[*at].name)
            };
            let next =
                started.iter().copied().filter(|at| !done.contains(at)).min_by_key(|at| !is_awaited(at));
            let at = next.ok_or_else(|| Error::Config("the roles depend on each other in a cycle".into()))?;
            if is_awaited(&at) {
                self.parts[at].let_settle(on).await?;
            }
            for node in self.roles[at].nodes.clone() {
                self.parts[at].wait_for(None, node, on).await?;
                self.parts[at].warn_of_gaps(node, on);
            }
            for job in &self.system.roles[at].jobs {
                self.parts[at].step("job", job, self.roles[at].nodes.start, on).await?;
            }
            done.push(at);
        }
        Ok(())
    }

    async fn start_role(&self, at: usize, on: &Deployment) -> Result<(), Error> {
        let hosts_test =
            self.front.test.as_ref().and_then(|test| test.on.as_ref()) == Some(&self.roles[at].name);
        for node in self.roles[at].nodes.clone() {
            self.parts[at].start_first_time(node, hosts_test, on).await?;
        }
        self.parts[at].bootstrap(on).await
    }

    /// A role that waits for its own nodes keeps the later ones from starting, although it may need them.
    fn with_unstarted(&self, error: Error, at: usize, started: &[usize]) -> Error {
        let name = &self.roles[at].name;
        let later = self
            .system
            .roles
            .iter()
            .enumerate()
            .filter(|(other, role)| !started.contains(other) && !role.depends_on.contains(name));
        let later: Vec<&str> = later.map(|(_, role)| &*role.name).collect();
        match error {
            Error::Target(text) if !later.is_empty() => Error::Target(format!(
                "{text}\nnot started yet: `{}`; list those that `{name}` needs in its `depends_on`",
                later.join("`, `")
            )),
            other => other,
        }
    }
}
