//! Items of release e27ca50 that 25c5147 lacked and that were restored.

pin! { squall_raftkv::kv::Store; let _: fn(&mut This, squall_raftkv::raft::Index) = This::relabel; }
