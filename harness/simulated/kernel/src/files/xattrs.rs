//! Extended attributes. No file has any, and none can be set.

use super::flags::NO_FOLLOW;
use super::{Answer, At};
use crate::{Call, Kernel, Program, errno, numbers as nr};

impl Kernel {
    /// Answers a listing, or a call about an attribute in `user`. `None` for the others: tools that copy files try them, and
    /// do without.
    pub(super) fn extended_attribute<P: Program>(&mut self, call: &Call, program: &mut P) -> Option<Answer> {
        let [file, name, ..] = call.args;
        let is_listing = matches!(call.number, nr::LISTXATTR | nr::LLISTXATTR | nr::FLISTXATTR);
        let has_byte = |(at, wanted): (u64, &u8)| {
            let mut byte = [0];
            program.read(name + at, &mut byte);
            byte == [*wanted]
        };
        if !is_listing && (name == 0 || !(0..).zip(b"user.").all(has_byte)) {
            return None;
        }
        let found = match call.number {
            nr::GETXATTR | nr::REMOVEXATTR | nr::LISTXATTR => self.access(At::cwd(file), 0, program),
            nr::LGETXATTR | nr::LREMOVEXATTR | nr::LLISTXATTR => {
                self.access(At::cwd(file).with(NO_FOLLOW), 0, program)
            }
            nr::FGETXATTR | nr::FREMOVEXATTR | nr::FLISTXATTR => self.check_opened(file, program).map(|()| 0),
            _ => {
                self.unsupported(call.number, "an extended attribute");
                return None;
            }
        };
        Some(if is_listing { found } else { found.and(Err(errno::ENODATA)) })
    }
}
