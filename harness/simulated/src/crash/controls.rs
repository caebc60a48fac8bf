//! Folders that no crash could leave. A verifier that accepts all of them proves nothing.

use std::collections::BTreeSet;

use super::cut::Cut;
use super::image::{Entry, Folder};
use super::tape::Tape;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Control {
    /// All is gone that the writer has stored.
    Nothing,
    /// All names are there, but nothing that it has written to files.
    Hollow,
    /// The same, but the files have their final lengths.
    Zeros,
    /// The sound state at the writer's first line, with all its lines.
    Early,
    /// Each file that it has written has other bytes, in all of it or in its first half.
    Garbage,
    HalfGarbage,
    /// All is there, but the writer has printed nothing.
    Unacknowledged,
    /// Each file that it has written is a folder, so the store cannot be opened.
    Folders,
}

/// The point of the writer's first line, if it has stored and announced something at two later points.
fn early_point(tape: &Tape) -> Option<usize> {
    let points = Vec::from_iter(tape.prints.iter().map(|(point, _)| *point));
    let has_written = |it: &&[usize]| {
        tape.events.get(it[0]..it[1]).unwrap_or_default().iter().any(|event| event.written().is_some())
    };
    points.first().copied().filter(|_| points.windows(2).filter(has_written).count() > 1)
}

impl Control {
    /// The control of the files' contents that follows if a verifier notices this one.
    pub fn next_of_contents(self, tape: &Tape) -> Option<Control> {
        match self {
            Control::Hollow => Some(Control::Zeros),
            Control::Zeros => early_point(tape).map(|_| Control::Early),
            _ => None,
        }
    }

    /// What a verifier gets next if it may accept [`Control::Nothing`]. It must refuse one of them.
    pub const OF_LOSSY_STORES: &[Control] =
        &[Control::Garbage, Control::HalfGarbage, Control::Unacknowledged, Control::Folders];

    /// The folder, and the verifier's input.
    pub fn apply(self, tape: &Tape) -> (Folder, &[u8]) {
        let end = match self {
            Control::Nothing => 0,
            Control::Early => early_point(tape).unwrap_or(0),
            _ => tape.events.len(),
        };
        let mut folder = Cut::prefix(end, end).apply(tape).0;
        let written: BTreeSet<_> = tape.events.iter().filter_map(|event| event.file()).collect();
        match self {
            Control::Nothing | Control::Early => {}
            Control::Hollow | Control::Zeros => {
                for file in written {
                    let image = &mut folder.files[file];
                    let now = std::mem::replace(image, tape.base.files[file].clone());
                    (image.mode, image.inode) = (now.mode, now.inode);
                    if self == Control::Zeros {
                        image.resize(now.size);
                    }
                }
            }
            Control::Unacknowledged => return (folder, &[]),
            Control::Garbage | Control::HalfGarbage => {
                for file in written {
                    let image = &mut folder.files[file];
                    image.garble(if self == Control::Garbage { image.size } else { image.size / 2 });
                }
            }
            Control::Folders => {
                for entry in folder.names.values_mut() {
                    if written.contains(&entry.id()) {
                        folder.files[entry.id()].mode = 0o755;
                        *entry = Entry::Folder(entry.id());
                    }
                }
            }
        }
        (folder, &tape.output)
    }
}
