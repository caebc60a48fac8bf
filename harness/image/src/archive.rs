//! Random access to the members of an uncompressed tar archive.

use std::collections::HashMap;
use std::fs::File;
use std::io::{self, Read, Seek, SeekFrom};
use std::path::{Path, PathBuf};

use tar::EntryType;

use crate::paths::clean;

const MAX_LINKS: usize = 8;
/// An archive has a few members for each layer. One with more is something else, such as `docker export`'s.
const MAX_MEMBERS: usize = 100_000;

pub(crate) struct Archive {
    file: File,
    members: HashMap<PathBuf, Member>,
}

enum Member {
    Data {
        offset: u64,
        size: u64,
    },
    /// `docker save` stores a repeated layer as a link.
    Link(PathBuf),
}

impl Archive {
    pub fn index(mut file: File) -> io::Result<Self> {
        let length = file.metadata()?.len();
        file.rewind()?;
        let mut members = HashMap::new();
        for entry in tar::Archive::new(&file).entries_with_seek()?.take(MAX_MEMBERS) {
            // The library's message would quote the bytes of whatever this file is.
            let entry = entry.map_err(|_| io::Error::other("it is damaged or not a tar archive"))?;
            let Some(name) = clean(&entry.path()?) else { continue };
            let (offset, size) = (entry.raw_file_position(), entry.size());
            if offset.saturating_add(size) > length {
                return Err(io::Error::other(format!("it is cut off in {name:?}; save it again")));
            }
            let member = match (entry.header().entry_type(), entry.link_name()?) {
                (EntryType::Regular, _) => Some(Member::Data { offset, size }),
                (EntryType::Link, Some(target)) => clean(&target).map(Member::Link),
                (EntryType::Symlink, Some(target)) => clean(&name.with_file_name(&*target)).map(Member::Link),
                _ => None,
            };
            members.extend(member.map(|member| (name, member)));
        }
        Ok(Archive { file, members })
    }

    /// Only one member can be read at a time, because all readers share the file's position.
    pub fn open(&self, name: &Path) -> io::Result<impl Read + use<'_>> {
        let mut current = self.members.get(name);
        for _ in 0..MAX_LINKS {
            match current {
                Some(&Member::Data { offset, size }) => {
                    (&self.file).seek(SeekFrom::Start(offset))?;
                    return Ok((&self.file).take(size));
                }
                Some(Member::Link(target)) => current = self.members.get(target),
                None => break,
            }
        }
        Err(io::ErrorKind::NotFound.into())
    }
}
