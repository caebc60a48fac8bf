//! Benchmarks Raft KV alone, and against etcd on the same machine, network and disk.
//!
//! Both clusters stay up, and measurements alternate between them in short intervals, so that background load affects
//! both. Clients are tasks in this process with one connection each. They connect to the leader, which is the fastest
//! path for both stores.

mod alone;
mod cluster;
mod grpc;
mod load;
mod peers;
mod soak;
mod versus;

pub(super) use alone::rows;
pub(super) use soak::soak;
pub(super) use versus::versus;
