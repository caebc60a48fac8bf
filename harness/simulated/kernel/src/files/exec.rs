//! Finding the program for `execve`.

use super::{Answer, At, Op};
use crate::{Call, Kernel, Program, errno, numbers as nr};

/// The most arguments of a script that the harness has to start through its interpreter.
pub(super) const ARGUMENTS: usize = if cfg!(test) { 16 } else { 1 << 16 };

impl Kernel {
    /// Translates `execve` or `execveat` into the call that Linux is to make, [`super::FileSystem::exec`].
    pub(crate) fn locate_program<P: Program>(&mut self, call: &Call, program: &mut P) -> Answer<()> {
        let [a, b, c, d, e, _] = call.args;
        let (at, mut arguments, environment) = match call.number {
            nr::EXECVEAT => (At::new(a, b).with(e), c, d),
            _ => (At::cwd(a), b, c),
        };
        self.resolve(Op::Exec, at, 0, program)?;
        if !self.fs.request.data.get().is_empty() {
            arguments = self.interpreter_arguments(arguments, program)?;
        }
        self.fs.exec = Call { number: nr::EXECVE, args: [self.real_path(), arguments, environment, 0, 0, 0] };
        Ok(())
    }

    /// Builds an argument list of the harness's words and the program's own arguments without the first.
    fn interpreter_arguments<P: Program>(&mut self, given: u64, program: &mut P) -> Answer<u64> {
        let mut list = self.fs.arguments.iter_mut();
        let mut push = |address: u64| list.next().map(|place| *place = address).ok_or(errno::E2BIG);
        for word in self.fs.request.data.get().split_inclusive(|byte| *byte == 0) {
            push(word.as_ptr() as u64)?;
        }
        if given != 0 && program.u64(given) != 0 {
            for argument in (1..).map(|n| program.u64(given + 8 * n)).take_while(|address| *address != 0) {
                push(argument)?;
            }
        }
        push(0)?;
        Ok(self.fs.arguments.as_ptr() as u64)
    }
}
