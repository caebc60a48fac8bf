//! Numbers for the lives of a node's programs. States are only compared within one.

use squall_cluster::ProgramState;

use crate::Deployment;

/// The processes of a node at one moment.
#[derive(Clone, Debug, Default)]
pub(super) struct Lives {
    programs: Vec<Process>,
    kills: u64,
}

#[derive(Clone, Debug)]
struct Process {
    program: String,
    pid: Option<u32>,
    /// Whether it ends by design, beside a program that does not.
    is_job: bool,
}

impl Process {
    /// Whether its restart begins a new life for the states in the log `file`, or for those of no log.
    fn counts_for(&self, file: Option<&str>) -> bool {
        !self.is_job || file.and_then(|it| it.strip_suffix(".log")) == Some(&self.program)
    }
}

impl Lives {
    pub fn of(deployment: &Deployment, node: usize) -> Lives {
        let (programs, jobs) = (deployment.programs(node), deployment.lives[node].jobs());
        let has_server = programs.iter().any(|it| !jobs.contains(&it.name));
        let process = |program: String| Process {
            pid: match deployment.nodes[node].state(&program) {
                ProgramState::Running { pid } => Some(pid),
                _ => None,
            },
            is_job: has_server && jobs.contains(&program),
            program,
        };
        Lives {
            programs: programs.into_iter().map(|it| process(it.name)).collect(),
            kills: deployment.kills(node),
        }
    }

    /// A number that changes whenever a program that counts for `file` is started. `None` unless all of them are known to run.
    pub fn number(&self, file: Option<&str>) -> Option<u64> {
        let pids = self.programs.iter().filter(|it| it.counts_for(file)).map(|it| it.pid.map(u64::from));
        let sum: u64 = pids.sum::<Option<u64>>()?;
        (sum > 0).then(|| sum | u64::from(self.kills as u32) << 32)
    }

    /// Whether no program but a job is known to be down. On `attach`, none has a pid.
    pub fn is_running(&self) -> bool {
        !self.programs.is_empty() && self.programs.iter().all(|it| it.is_job || it.pid.is_some())
    }

    /// A program whose restarts [`Lives::number`] leaves out.
    pub fn job(&self, file: Option<&str>) -> Option<&str> {
        self.programs.iter().find(|it| !it.counts_for(file)).map(|it| &*it.program)
    }
}
