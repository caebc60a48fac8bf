//! Code that uses the whole public API of the released crates. It is only type-checked.
//!
//! A compile error here means that a change breaks users of the library. Fix the change, not the pins:
//! `docs/library.md` says how.

#![allow(warnings, clippy::all)]

#[macro_use]
mod support;

#[rustfmt::skip]
mod generated;
mod restored;

fn main() {}
