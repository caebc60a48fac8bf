//! Copying between a program's buffers and the receive buffer of a file.

use crate::{Kernel, Program, errno};

/// `IOV_MAX`.
pub(crate) const PARTS_MAX: u64 = 1024;
/// The most that one call transfers.
pub(crate) const TRANSFER_MAX: usize = 0x7fff_f000;

/// A program's buffers: one, or a list of `iovec`. Both have an address and a length.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Buffers {
    One(u64, u64),
    List(u64, u64),
}

impl Buffers {
    /// The address and length of one of them.
    pub fn get<P: Program>(self, place: u64, program: &mut P) -> Option<(u64, usize)> {
        match self {
            Buffers::One(at, len) => (place == 0).then_some((at, len as usize)),
            Buffers::List(at, count) => (place < count)
                .then(|| (program.u64(at + 16 * place), program.u64(at + 16 * place + 8) as usize)),
        }
    }

    /// Their total length, or `EINVAL`.
    pub fn len<P: Program>(self, program: &mut P) -> Result<usize, i64> {
        if matches!(self, Buffers::List(_, count) if count > PARTS_MAX) {
            return Err(errno::EINVAL);
        }
        (0..).map_while(|place| self.get(place, program)).try_fold(0, |sum: usize, (_, len)| {
            if (len as isize) < 0 { Err(errno::EINVAL) } else { Ok((sum + len).min(TRANSFER_MAX)) }
        })
    }

    /// Visits the `len` bytes after the first `skip`: each piece's address, and its range within those bytes.
    fn walk<P: Program>(
        self,
        mut skip: usize,
        len: usize,
        program: &mut P,
        mut visit: impl FnMut(&mut P, u64, core::ops::Range<usize>),
    ) {
        let (mut done, mut place) = (0, 0);
        while done < len
            && let Some((at, size)) = self.get(place, program)
        {
            let piece = size.saturating_sub(skip).min(len - done);
            if piece > 0 {
                visit(program, at.wrapping_add(skip as u64), done..done + piece);
            }
            (done, skip, place) = (done + piece, skip.saturating_sub(size), place + 1);
        }
    }

    pub fn gather<P: Program>(self, skip: usize, into: &mut [u8], program: &mut P) {
        self.walk(skip, into.len(), program, |program, at, range| program.read(at, &mut into[range]));
    }

    pub fn scatter<P: Program>(self, skip: usize, from: &[u8], program: &mut P) {
        self.walk(skip, from.len(), program, |program, at, range| program.write(at, &from[range]));
    }
}

/// The part of a program's buffers that a call has yet to transfer.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Span {
    pub buffers: Buffers,
    pub skip: usize,
    pub len: usize,
}

impl Span {
    pub fn whole<P: Program>(buffers: Buffers, program: &mut P) -> Result<Span, i64> {
        Ok(Span { buffers, skip: 0, len: buffers.len(program)? })
    }

    /// `readv` and `writev` of nothing do not reach the file, unlike `read` and `write`.
    pub fn is_empty_list(self) -> bool {
        self.len == 0 && matches!(self.buffers, Buffers::List(..))
    }

    pub fn after(self, done: usize) -> Span {
        Span { skip: self.skip + done, len: self.len.saturating_sub(done), ..self }
    }

    pub fn at_most(self, len: usize) -> Span {
        Span { len: self.len.min(len), ..self }
    }
}

impl Kernel {
    /// Copies a span into the buffer of `to`, `gap` bytes after what was sent so far, and adds it to the run's hash. The
    /// caller advances the position afterwards, so that a bad pointer changes nothing.
    pub(crate) fn copy_in<P: Program>(&mut self, to: usize, gap: usize, span: Span, program: &mut P) {
        let end = &mut self.files[to].end;
        let (mut done, mut hash) = (0, self.hash);
        while done < span.len {
            let piece = self.buffers.piece(end, end.sent + (gap + done) as u64, span.len - done);
            span.buffers.gather(span.skip + done, piece, program);
            done += piece.len();
            for chunk in piece.chunks(8) {
                let short = |_| chunk.iter().rev().fold(0, |all, byte| all << 8 | u64::from(*byte));
                let value = chunk.try_into().map_or_else(short, u64::from_le_bytes);
                hash = (hash ^ value).wrapping_mul(0x9e37_79b9_7f4a_7c15);
                hash ^= hash >> 29;
            }
        }
        self.hash = hash;
    }

    /// Fills a span from position `at` in the buffer of `file`.
    pub(crate) fn copy_out<P: Program>(&mut self, file: usize, at: u64, span: Span, program: &mut P) {
        let mut done = 0;
        while done < span.len {
            let piece = self.buffers.piece(&mut self.files[file].end, at + done as u64, span.len - done);
            span.buffers.scatter(span.skip + done, piece, program);
            done += piece.len();
        }
    }
}
