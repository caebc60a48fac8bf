//! What the harness does differently on each processor. Both modules have the same items.

#[cfg_attr(target_arch = "aarch64", path = "arch/aarch64.rs")]
#[cfg_attr(target_arch = "x86_64", path = "arch/x86_64.rs")]
mod native;

pub(crate) use native::*;

/// What programs can get from the processor, on a machine that cannot hide or trap the instruction.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[allow(dead_code, reason = "each processor has one of them")]
pub(crate) enum Uncontrolled {
    RandomNumbers,
    RealTime,
}

/// The numbers of registers in `.eh_frame`.
pub(crate) struct Unwinding {
    pub sp: gimli::Register,
    pub fp: gimli::Register,
    pub return_address: gimli::Register,
    pub vendor: gimli::Vendor,
}
