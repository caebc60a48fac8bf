//! Zeros that a run left on the disk. Databases reserve their logs ahead, so that a run of seconds holds hundreds of
//! megabytes of nothing; as holes they cost no room, and read as before.

use std::fs::{File, OpenOptions};
use std::io::{self, Read as _, Seek as _, SeekFrom};
use std::os::unix::fs::{MetadataExt as _, OpenOptionsExt as _};
use std::path::Path;

use nix::errno::Errno;
use nix::fcntl::{FallocateFlags, OFlag, fallocate};
use nix::unistd::{Whence, lseek};

/// Smaller files are left as they are.
const FILE_MIN: u64 = 1 << 20;
/// Looked at and given back as a whole; a multiple of the blocks of every usual file system.
const PIECE: usize = 64 << 10;
static ZEROS: [u8; PIECE] = [0; PIECE];

/// Turns zeros into holes in every file below a folder. What cannot be read or changed stays as it is.
pub(crate) fn dig(folder: &Path) {
    // A simulated program can replace the folder with a link to the user's files.
    if folder.is_symlink() {
        return;
    }
    for entry in std::fs::read_dir(folder).into_iter().flatten().flatten() {
        let Ok(meta) = entry.metadata() else { continue };
        if meta.is_dir() {
            dig(&entry.path());
        } else if meta.is_file() && meta.blocks() * 512 >= FILE_MIN {
            let file = OpenOptions::new()
                .read(true)
                .write(true)
                .custom_flags(OFlag::O_NOFOLLOW.bits())
                .open(entry.path());
            // A file system without holes keeps the zeros.
            let _ = file.and_then(|file| dig_file(&file));
        }
    }
}

fn dig_file(mut file: &File) -> io::Result<()> {
    let holes = FallocateFlags::FALLOC_FL_PUNCH_HOLE | FallocateFlags::FALLOC_FL_KEEP_SIZE;
    let (mut piece, mut at, mut zeros_from) = (vec![0; PIECE], 0, None);
    let length = file.metadata()?.len();
    loop {
        // Space that was reserved and never written has no data, and reading it would fill the page cache with zeros.
        let data =
            lseek(file, at as i64, Whence::SeekData).map_or_else(|e| no_data(e, at, length), |to| to as u64);
        if data > at {
            zeros_from.get_or_insert(at);
            at = data;
        }
        file.seek(SeekFrom::Start(at))?;
        let read = fill(&mut file, &mut piece)?;
        let empty = read > 0 && piece[..read] == ZEROS[..read];
        if empty {
            zeros_from.get_or_insert(at);
        } else if let Some(from) = zeros_from.take() {
            fallocate(file, holes, from as i64, (at - from) as i64)?;
        }
        at += read as u64;
        if read == 0 {
            return Ok(());
        }
    }
}

/// Where to go on if no data was found from `at` on.
fn no_data(error: Errno, at: u64, length: u64) -> u64 {
    if error == Errno::ENXIO { length } else { at }
}

/// Reads until the piece is full or the file ends.
fn fill(file: &mut &File, piece: &mut [u8]) -> io::Result<usize> {
    let mut filled = 0;
    while filled < piece.len() {
        match file.read(&mut piece[filled..])? {
            0 => break,
            read => filled += read,
        }
    }
    Ok(filled)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn zeros_cost_no_room_and_read_as_before() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("nodes/n1/wal");
        std::fs::create_dir_all(path.parent().unwrap()).unwrap();
        let mut text = vec![0; 8 << 20];
        for at in [0, 3 << 20, (8 << 20) - 1] {
            text[at] = 7;
        }
        std::fs::write(&path, &text).unwrap();
        File::open(&path).unwrap().sync_all().unwrap();
        dig(dir.path());
        assert!(std::fs::read(&path).unwrap() == text);
        let meta = std::fs::metadata(&path).unwrap();
        assert_eq!(meta.len(), 8 << 20);
        assert!(meta.blocks() * 512 <= 4 * PIECE as u64, "{} blocks", meta.blocks());
    }

    #[test]
    fn reserved_space_is_given_back_and_data_within_it_is_kept() {
        use std::os::unix::fs::FileExt as _;
        let dir = tempfile::tempdir().unwrap();
        let (path, mut text) = (dir.path().join("wal"), vec![0; 8 << 20]);
        let file = File::create(&path).unwrap();
        fallocate(&file, FallocateFlags::empty(), 0, 8 << 20).unwrap();
        for at in [10, (5 << 20) + 77] {
            text[at] = 7;
            file.write_all_at(&[7], at as u64).unwrap();
        }
        dig(dir.path());
        assert!(file.metadata().unwrap().blocks() * 512 <= 4 * PIECE as u64);
        assert!(std::fs::read(&path).unwrap() == text);
    }
}
