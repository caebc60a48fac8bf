//! Measures squall itself: its speed ([`benchmarks`]) and how reliably it finds known bugs ([`museum`]).
//!
//! This crate parses no flags. Results are returned or passed to the caller's callbacks.

pub mod benchmarks;
pub mod museum;
