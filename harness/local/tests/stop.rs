//! `Node::stop` returns even if the program never exits, or if its start was cancelled.

#![allow(clippy::unwrap_used, reason = "a test fails by panicking")]

use std::process::ExitCode;
use std::task::{Context, Waker};
use std::time::Duration;

use nix::sys::ptrace;
use nix::sys::wait::{WaitStatus, waitpid};
use nix::unistd::Pid;
use squall_cluster::{Capability, Cluster, ClusterSpec, Error, Exit, Program, ProgramState, Provider};
use squall_local::LocalProvider;
use squall_local::testing::{Need, Test};
use tempfile::TempDir;
use tokio::time::timeout;

const DEADLINE: Duration = Duration::from_secs(40);

fn main() -> ExitCode {
    squall_local::testing::main(vec![
        Test::asynchronous("stop times out if SIGKILL has no effect", times_out)
            .needs(Need::Nodes)
            // The clock's probe checks that ptrace is allowed.
            .needs(Need::Can(Capability::Clock)),
        Test::asynchronous("stop reaches a program whose start was cancelled", cancelled_start)
            .needs(Need::Nodes),
    ])
}

async fn one_node() -> (TempDir, Cluster) {
    let dir = tempfile::tempdir().unwrap();
    let spec = ClusterSpec {
        nodes: 1,
        clients: 1,
        seed: 1,
        dir: dir.path().to_owned(),
        needs: [].into(),
        pcap: false,
        visible: Vec::new(),
    };
    (dir, LocalProvider::new().provision(&spec).await.unwrap())
}

fn server() -> Program {
    Program::new("server", ["sleep", "600"])
}

async fn times_out() {
    let (_dir, cluster) = one_node().await;
    let node = &cluster.nodes[0];
    node.start(&server()).await.unwrap();
    let ProgramState::Running { pid } = node.state("server") else { panic!("the server is not running") };
    // A traced process cannot be reaped until its tracer waits for it. To the node it looks like a process
    // in uninterruptible sleep.
    let pid = Pid::from_raw(pid.try_into().unwrap());
    ptrace::seize(pid, ptrace::Options::empty()).unwrap();

    let stopped = timeout(DEADLINE, node.stop("server", Duration::ZERO)).await.expect("stop did not return");
    let Err(Error::Timeout(message)) = stopped else { panic!("expected a timeout, got {stopped:?}") };
    assert_eq!(message, "server on n1 did not exit within 10s of SIGKILL");

    assert!(matches!(waitpid(pid, None).unwrap(), WaitStatus::Signaled(..)));
    cluster.shut_down().await.unwrap();
}

async fn cancelled_start() {
    let (_dir, cluster) = one_node().await;
    let node = &cluster.nodes[0];
    // The first poll sends the request. Try again if the reply was so fast that nothing was left to cancel.
    for attempt in 0.. {
        assert!(attempt < 100, "no start could be cancelled");
        let cancelled =
            node.start(&server()).as_mut().poll(&mut Context::from_waker(Waker::noop())).is_pending();
        let stopped =
            timeout(DEADLINE, node.stop("server", DEADLINE / 2)).await.expect("stop did not return");
        assert_eq!(stopped.unwrap(), Exit::Signal(15));
        if cancelled {
            break;
        }
    }
    cluster.shut_down().await.unwrap();
}
