//! Hosts that are containers: their process 1, their terminal and their name server.
//!
//! Ids stay unique in the whole simulation. Only the programs of a container see that of its main program as 1, so each
//! id that goes to a program passes [`Kernel::shown_id`], and each that comes from one [`Kernel::meant_id`].

use crate::address::Address;
use crate::datagram::Head;
use crate::files::Op;
use crate::signal::{self, Info};
use crate::stream::Span;
use crate::thread::Life;
use crate::{Call, Kernel, Program};

/// 127.0.0.11, as under Docker.
const NAME_SERVER: Address = Address { ip: 0x7f00_000b, port: 53 };
/// The longest query and reply.
const MESSAGE_MAX: usize = 512;

/// How a container's main program runs.
#[derive(Clone, Copy, Debug)]
pub struct MainProgram {
    /// Whether process 1 is an init, for which the main program then stands in as far as signals and /proc go.
    pub init: bool,
    /// Whether its standard streams count as a terminal.
    pub terminal: bool,
}

/// What a host has if it is a container. All zero for any other.
#[repr(C)]
#[derive(Clone, Copy, Debug)]
pub(crate) struct Container {
    has_name_server: bool,
    /// The id of its latest main program; 0 for none.
    main: u32,
    has_init: bool,
    has_terminal: bool,
    /// The simulated file that is the main program's standard input, and its serial number.
    input: [u32; 2],
}

impl Container {
    pub const NONE: Container =
        Container { has_name_server: false, main: 0, has_init: false, has_terminal: false, input: [0; 2] };
}

impl Kernel {
    fn container(&self, host: u8) -> &Container {
        self.containers.get(usize::from(host)).unwrap_or(&Container::NONE)
    }

    fn my_container(&self) -> &Container {
        self.container(self.processes[self.process()].host)
    }

    /// Lets the harness answer what a node sends to the address of Docker's name server.
    #[doc(hidden)]
    pub fn give_name_server(&mut self, node: usize) {
        self.containers[node].has_name_server = true;
    }

    /// Makes a process that was just spawned on a node the main program of its container.
    #[doc(hidden)]
    pub fn set_main_program(&mut self, process: usize, main: MainProgram) {
        let input = self.file_of(process, 0);
        let input = [input as u32, self.files[input].serial];
        let new = &self.processes[process];
        if let Some(container) = self.containers.get_mut(usize::from(new.host)) {
            *container = Container {
                main: new.id,
                has_init: main.init,
                has_terminal: main.terminal,
                input,
                ..*container
            };
        }
    }

    /// The id of a process, thread, group or session as the running program sees it.
    #[doc(hidden)]
    pub fn shown_id(&self, id: u32) -> u32 {
        self.shown_on(self.processes[self.process()].host, id)
    }

    /// The same for the programs of a host.
    #[doc(hidden)]
    pub fn shown_on(&self, host: u8, id: u32) -> u32 {
        let container = self.container(host);
        if id != 0 && id == container.main && !container.has_init { 1 } else { id }
    }

    /// The reverse of [`Kernel::shown_id`].
    #[doc(hidden)]
    pub fn meant_id(&self, id: u32) -> u32 {
        match self.my_container().main {
            main @ 1.. if id == 1 => main,
            _ => id,
        }
    }

    /// Whether a process is process 1, which ignores the signals that it does not handle.
    pub(crate) fn is_first(&self, process: usize) -> bool {
        let process = &self.processes[process];
        self.shown_on(process.host, process.id) == 1
    }

    /// The live process 1 of a host, which adopts its orphans.
    pub(crate) fn first_of(&self, host: u8) -> Option<usize> {
        let container = self.container(host);
        (container.main != 0 && !container.has_init).then(|| self.process_of(container.main)).flatten()
    }

    /// The id of a process's parent, as the programs of its host see it.
    pub(crate) fn shown_parent(&self, process: usize) -> u32 {
        let child = &self.processes[process];
        let (parent, container) = (&self.processes[usize::from(child.parent)], self.container(child.host));
        let is_from_outside = container.main != 0 && parent.host != child.host;
        match child.parent {
            0 => 1,
            _ if is_from_outside => u32::from(container.has_init && child.id == container.main),
            _ => self.shown_on(child.host, parent.id),
        }
    }

    /// Kills the other processes of a container if this one, which has ended, was its main program.
    pub(crate) fn end_container(&mut self, process: usize) {
        let (host, id) = (self.processes[process].host, self.processes[process].id);
        if self.container(host).main != id {
            return;
        }
        for other in self.places() {
            if self.processes[other].life == Life::Alive && self.processes[other].host == host {
                self.notify(other, Info::kernel(signal::KILL), None);
            }
        }
    }

    pub(crate) fn is_name_server(&self, to: Address) -> bool {
        to == NAME_SERVER && self.my_container().has_name_server
    }

    /// Gives a query to the harness, and queues the reply at the socket that has sent it.
    pub(crate) fn ask_name_server<P: Program>(
        &mut self,
        file: usize,
        [from, to]: [Address; 2],
        span: Span,
        program: &mut P,
    ) -> Result<i64, i64> {
        let mut bytes = [0; MESSAGE_MAX];
        let query = &mut bytes[..span.len.min(MESSAGE_MAX)];
        span.buffers.gather(0, query, program);
        if self.fs.request.paths[0].set(query) && self.consult(Op::Resolve, [0; 2], program).is_ok() {
            let reply = self.fs.request.data.get();
            let len = reply.len().min(MESSAGE_MAX);
            bytes[..len].copy_from_slice(&reply[..len]);
            self.answer_as(
                file,
                Head { at: self.now + self.fs.request.value, from: to, to: from.ip, ..Head::ZERO },
                &bytes[..len],
            );
        }
        Ok(span.len as i64)
    }

    /// Whether the logs of the running program count as a terminal. Commands have sessions of their own, and none.
    pub(crate) fn has_terminal(&self) -> bool {
        let container = self.my_container();
        container.has_terminal && self.processes[self.process()].session == container.main
    }

    /// Whether a simulated file is the input of the running program's terminal.
    pub(crate) fn is_terminal_input(&self, file: usize) -> bool {
        self.has_terminal() && self.my_container().input == [file as u32, self.files[file].serial]
    }

    /// `ioctl` on a terminal whose settings cannot be changed, and at which nobody types. `None` for other requests.
    pub(crate) fn terminal_ioctl<P: Program>(&mut self, call: &Call, program: &mut P) -> Option<i64> {
        /// The flags of a new pseudo-terminal, and its control characters after the line discipline.
        const FLAGS: [u32; 4] = [0x500, 0x5, 0xbf, 0x8a3b];
        const CHARACTERS: [u8; 20] = *b"\0\x03\x1c\x7f\x15\x04\0\x01\0\x11\x13\x1a\0\x12\x0f\x17\x16\0\0\0";
        const TCGETS: u32 = 0x5401;
        const TCGETS2: u32 = 0x802c_542a;
        const TIOCGPGRP: u32 = 0x540f;
        const TIOCGWINSZ: u32 = 0x5413;
        let [_, request, to, ..] = call.args;
        match request as u32 {
            request @ (TCGETS | TCGETS2) => {
                program.put_u32(to, &FLAGS);
                program.write(to + 16, &CHARACTERS);
                if request == TCGETS2 {
                    program.put_u32(to + 36, &[38_400; 2]);
                }
            }
            TIOCGPGRP => program.put_u32(to, &[self.shown_id(self.processes[self.process()].group)]),
            TIOCGWINSZ => program.put_u32(to, &[0; 2]),
            // TCSETS and its variants; TCSBRK, TCXONC and TCFLSH; TIOCSPGRP; TIOCSWINSZ.
            0x5402..=0x5404 | 0x402c_542b..=0x402c_542d | 0x5409..=0x540b | 0x5410 | 0x5414 => {}
            _ => return None,
        }
        Some(0)
    }
}
