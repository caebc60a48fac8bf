//! Numbers for the lives of a node's programs. States are only compared within one.

use squall_cluster::ProgramState;

use crate::Deployment;

/// The processes of a node at one moment.
#[derive(Clone, Debug, Default)]
pub(super) struct Lives {
    /// Each program's name, and its process id if it runs.
    programs: Vec<(String, Option<u32>)>,
    kills: u64,
}

impl Lives {
    pub fn of(deployment: &Deployment, node: usize) -> Lives {
        let with_pid = |name: String| match deployment.nodes[node].state(&name) {
            ProgramState::Running { pid } => (name, Some(pid)),
            _ => (name, None),
        };
        let programs = deployment.programs(node).into_iter().map(|it| with_pid(it.name)).collect();
        Lives { programs, kills: deployment.kills(node) }
    }

    fn number(&self, programs: &[(String, Option<u32>)]) -> Option<u64> {
        let sum: u64 = programs.iter().map(|(_, pid)| pid.map(u64::from)).sum::<Option<u64>>()?;
        (sum > 0).then(|| sum | u64::from(self.kills as u32) << 32)
    }

    /// A number that changes whenever a program of the node is started. `None` unless all of them are known to run.
    pub fn of_node(&self) -> Option<u64> {
        self.number(&self.programs)
    }

    /// The place of the program whose output is the log `file`.
    pub fn writer(&self, file: Option<&str>) -> Option<usize> {
        let name = file?.strip_suffix(".log")?;
        self.programs.iter().position(|(it, _)| it == name)
    }

    /// The life of the program whose output is `file`, or else that of the node.
    pub fn of_writer(&self, file: Option<&str>) -> Option<u64> {
        self.writer(file).map_or_else(|| self.of_node(), |at| self.number(&self.programs[at..=at]))
    }

    /// A program that has ended or started since `before`, while another has stayed up.
    pub fn lone_change(&self, before: &Lives) -> Option<&str> {
        let has_survivor = self.programs.iter().any(|it| it.1.is_some() && before.programs.contains(it));
        let changed = self.programs.iter().find(|it| !before.programs.contains(it))?;
        has_survivor.then_some(&changed.0)
    }
}
