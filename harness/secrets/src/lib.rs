//! Decides what a secret is, and keeps it out of everything that squall writes. This crate is internal.
//!
//! One detector, [`Secret`] with the functions of [`find`], feeds three replacements:
//!
//! | output | replacement | why |
//! | --- | --- | --- |
//! | stored systems and plans | `<secret NAME>` ([`placeholders`]) | it can be undone, so hiding too much does no harm |
//! | logs, data, reports and the terminal | `*` for each byte ([`Mask::bytes`]) | offsets in files stay valid |
//! | the files of an export | `x` for each byte ([`Mask::blank`]) | it is a valid value in any language, so the system still runs |
//!
//! Programs' output is quoted before it is masked. So code that cuts a quotation must leave a `…`, where [`Mask::text`] looks for a part of a secret.
//!
//! [`known`] holds the secrets of all systems that this process has read.

mod encodings;
pub mod find;
pub mod known;
mod mask;
mod names;
pub mod placeholders;
mod secret;

pub use mask::Mask;
pub use names::suggests_secret;
pub use secret::Secret;
