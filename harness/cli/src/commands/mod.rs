//! Commands that list and explain; one file each. What they print is what was asked for, so people's text goes
//! to standard output here, too.

mod doctor;
mod harms;
mod images;
mod list;
mod manual;
mod one;
mod options;
mod readiness;
mod schema;
mod trial;

pub use doctor::doctor;
pub(crate) use images::{IMAGES, images, images_command};
pub use list::list;
pub use manual::{completions, man};
pub use schema::schema;
pub use trial::trial;
pub(crate) use trial::trial_of;
