//! What the clock does differently on each processor. Both modules have the same items.

#[cfg_attr(target_arch = "aarch64", path = "arch/aarch64.rs")]
#[cfg_attr(target_arch = "x86_64", path = "arch/x86_64.rs")]
mod native;

pub(super) use native::*;
