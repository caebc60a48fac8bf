//! Extended attributes in the namespace `user`. ext4 and XFS journal them, so a power loss undoes them in order with names.

use std::ffi::{OsStr, OsString};
use std::fs::Permissions;
use std::io;
use std::os::unix::fs::PermissionsExt;
use std::path::Path;

use rustix::fs::{XattrFlags, getxattr, listxattr, removexattr, setxattr};

use super::journal::Change;
use super::state::{Shared, os};

/// The other namespaces would let a node set privileges on the machine's files.
const NAMESPACE: &[u8] = b"user.";
/// Linux's limit for a value, and for a list of names.
const BYTES_MAX: usize = 64 << 10;

/// An attribute's name and its value, if it has one.
#[derive(Debug)]
pub(super) struct Xattr {
    pub name: OsString,
    pub value: Option<Vec<u8>>,
}

impl Xattr {
    fn write(&self, path: &Path, flags: XattrFlags) -> io::Result<()> {
        match &self.value {
            Some(value) => Ok(setxattr(path, &self.name, value, flags)?),
            None => Ok(removexattr(path, &self.name)?),
        }
    }

    /// Gives a file this value again, even if it has become read-only since.
    pub fn restore(&self, path: &Path) -> io::Result<()> {
        match self.write(path, XattrFlags::empty()) {
            Err(error) if error.raw_os_error() == Some(libc::EACCES) => {
                let permissions = path.metadata()?.permissions();
                std::fs::set_permissions(path, Permissions::from_mode(permissions.mode() | 0o200))?;
                self.write(path, XattrFlags::empty()).and(std::fs::set_permissions(path, permissions))
            }
            done => done,
        }
    }
}

impl Shared {
    pub fn xattr(&self, ino: u64, name: &OsStr) -> io::Result<Vec<u8>> {
        check_namespace(name)?;
        let mut value = vec![0; BYTES_MAX];
        let length = self.reach(ino)?.with_path(|path| Ok(getxattr(path, name, &mut value[..])?))?;
        value.truncate(length);
        Ok(value)
    }

    /// The names of a file's attributes, each followed by a zero byte.
    pub fn xattr_names(&self, ino: u64) -> io::Result<Vec<u8>> {
        let mut list = vec![0; BYTES_MAX];
        let length = self.reach(ino)?.with_path(|path| Ok(listxattr(path, &mut list[..])?))?;
        let names = list[..length].split_inclusive(|byte| *byte == 0);
        Ok(names.filter(|name| name.starts_with(NAMESPACE)).flatten().copied().collect())
    }

    /// Sets or removes an attribute; `flags` as `setxattr` has them.
    pub fn change_xattr(&self, ino: u64, new: Xattr, flags: i32) -> io::Result<()> {
        let _gate = self.enter();
        let mut journal = self.journal();
        let value = match self.xattr(ino, &new.name) {
            Err(error) if error.raw_os_error() == Some(libc::ENODATA) => None,
            value => Some(value?),
        };
        self.reach(ino)?.with_path(|path| new.write(path, XattrFlags::from_bits_retain(flags as u32)))?;
        let path = self.tree().path(ino).ok();
        journal.push(Change::Xattr { path, ino, before: Xattr { value, ..new } });
        Ok(())
    }
}

fn check_namespace(name: &OsStr) -> io::Result<()> {
    if name.as_encoded_bytes().starts_with(NAMESPACE) { Ok(()) } else { Err(os(libc::EOPNOTSUPP)) }
}
