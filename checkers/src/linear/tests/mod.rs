//! Every algorithm against its brute-force twin.

mod brute;
mod build;
mod collections;
mod drains;
mod enumerate;
mod fast;
mod in_order;
mod incremental;
mod lies;
mod locks;
mod models;
mod nondeterministic;
mod objects;
mod search;
mod special;
mod strings;
mod whole;
mod witness;
mod zones;
