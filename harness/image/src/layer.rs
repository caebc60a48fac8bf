//! Reads one layer, verifies it and applies its entries to a tree.

use std::cell::Cell;
use std::ffi::OsStr;
use std::io::{self, BufRead, BufReader, Read, Write};
use std::os::unix::ffi::OsStrExt;
use std::path::{Path, PathBuf};

use tar::{Entry, EntryType};

use crate::compression::{BUFFER_BYTES, decompress};
use crate::digest::{Digest, Hashing};
use crate::error::{Context, Result};
use crate::manifest::Blob;
use crate::paths;
use crate::tree::{Attributes, Tree};

/// The most that the headers of one entry, or the padding after the last, may take. Headers are held in memory.
const MAX_HEADER_BYTES: u64 = 4 << 20;
const BLOCK_BYTES: usize = 512;

/// The digests are known only at the end, so the caller must discard the tree after an error.
pub(crate) fn apply(tree: &mut Tree, reader: impl Read, blob: &Blob, diff_id: &Digest) -> Result<()> {
    tree.begin_layer();
    let Some(digest) = blob.digest.as_ref().filter(|&digest| digest != diff_id) else {
        return apply_plain(tree, reader, diff_id);
    };
    let mut reader = Hashing::new(reader);
    let applied = apply_plain(tree, &mut reader, diff_id);
    // Damage first shows as a strange error of the decompressor. The digest names the real cause.
    if applied.is_ok() || !tree.is_over_limit() {
        match reader.finish() {
            Ok(actual) => digest.verify(&actual)?,
            Err(error) => return Err(error).context(|| "cannot read it"),
        }
    }
    applied
}

fn apply_plain(tree: &mut Tree, reader: impl Read, diff_id: &Digest) -> Result<()> {
    let mut plain = Hashing::new(decompress(reader)?.1);
    let allowance = Cell::new(MAX_HEADER_BYTES);
    let (mut counted, mut end) = ((&mut plain).take(u64::MAX), 0);
    // `umoci insert` ends a layer right after the last file's content, without the padding.
    let padded = (&mut counted).chain(&[0; 3 * BLOCK_BYTES][..]);
    let mut archive = tar::Archive::new(Rationed {
        inner: BufReader::with_capacity(BUFFER_BYTES, padded),
        allowance: &allowance,
    });
    let mut buffer = vec![0; BUFFER_BYTES];
    let damaged = || "it is damaged or not a tar archive";
    for entry in archive.entries().context(damaged)? {
        // The library's message may quote any bytes of the header.
        let mut entry =
            entry.map_err(|error| error.to_string().replace(char::is_control, "?")).context(damaged)?;
        let name = PathBuf::from(OsStr::from_bytes(&entry.path_bytes()));
        end = entry.raw_file_position().saturating_add(entry.header().entry_size().unwrap_or_default());
        allowance.set(entry.size().saturating_add(MAX_HEADER_BYTES));
        add(tree, &name, &mut entry, &mut buffer).context(|| format!("entry {name:?}"))?;
        copy(&mut entry, &mut io::sink(), &mut buffer).context(damaged)?;
        allowance.set(MAX_HEADER_BYTES);
    }
    copy(&mut archive.into_inner(), &mut io::sink(), &mut buffer).context(damaged)?;
    if end > u64::MAX - counted.limit() {
        return Err("it ends within its last entry").context(damaged);
    }
    diff_id.verify(&plain.finish().context(damaged)?)
}

fn add(tree: &mut Tree, raw_name: &Path, entry: &mut Entry<impl Read>, buffer: &mut [u8]) -> io::Result<()> {
    tree.count(entry.size())?;
    let kind = entry.header().entry_type();
    if kind == EntryType::XGlobalHeader {
        return Ok(());
    }
    let name = inside(raw_name, "its name")?;
    let parent = name.parent().unwrap_or(&name);
    match name.file_name().and_then(|last| last.as_bytes().strip_prefix(b".wh.")) {
        Some(b".wh..opq") => return tree.make_opaque(parent),
        Some(b"" | b"." | b"..") => return Err(io::Error::other("a whiteout must name a file")),
        Some(hidden) => return tree.white_out(&parent.join(OsStr::from_bytes(hidden))),
        None => {}
    }
    let attributes = attributes(entry)?;
    let target = PathBuf::from(OsStr::from_bytes(&entry.link_name_bytes().unwrap_or_default()));
    match kind {
        EntryType::Directory => tree.add_folder(&name, attributes),
        // The oldest tar format marks folders only by a final slash.
        EntryType::Regular if raw_name.as_os_str().as_bytes().ends_with(b"/") => {
            tree.add_folder(&name, attributes)
        }
        EntryType::Regular | EntryType::Continuous | EntryType::GNUSparse => {
            tree.add_file(&name, attributes, |file| copy(entry, file, buffer))
        }
        EntryType::Symlink => tree.add_symlink(&name, &target, attributes),
        EntryType::Link => tree.add_hard_link(&name, &inside(&target, &format!("its target {target:?}"))?),
        EntryType::Fifo => tree.add_fifo(&name, attributes),
        EntryType::Char | EntryType::Block => tree.omit_device(&name),
        other => {
            Err(io::Error::other(format!("the tar type {:?} is not supported", char::from(other.as_byte()))))
        }
    }
}

fn inside(path: &Path, what: &str) -> io::Result<PathBuf> {
    paths::clean(path).ok_or_else(|| io::Error::other(format!("{what} leads out of the image")))
}

fn attributes(entry: &mut Entry<impl Read>) -> io::Result<Attributes> {
    let header = entry.header();
    // Some tools leave numbers blank, which other readers take as 0.
    let id = |id: io::Result<u64>| {
        let id = id.unwrap_or_default();
        u32::try_from(id).map_err(|_| io::Error::other(format!("its owner {id} is too large")))
    };
    let mut attributes = Attributes {
        owner: (id(header.uid())?, id(header.gid())?),
        mode: header.mode().unwrap_or_default(),
        mtime: header.mtime().unwrap_or_default().cast_signed(),
    };
    // Binary values, as of extended attributes, may not parse. Neither key below has one.
    for extension in entry.pax_extensions()?.into_iter().flatten().flatten() {
        if extension.key_bytes().starts_with(b"GNU.sparse.") {
            return Err(io::Error::other("sparse files in the PAX format are not supported"));
        }
        if extension.key_bytes() == b"mtime" {
            let seconds = extension.value().ok().and_then(|time| time.split('.').next()?.parse().ok());
            attributes.mtime = seconds.unwrap_or(attributes.mtime);
        }
    }
    Ok(attributes)
}

/// Like `io::copy`, with a larger buffer that is initialised only once.
fn copy(from: &mut impl Read, to: &mut impl Write, buffer: &mut [u8]) -> io::Result<()> {
    loop {
        match from.read(buffer)? {
            0 => return Ok(()),
            count => to.write_all(&buffer[..count])?,
        }
    }
}

/// Fails when more is read than the allowance.
struct Rationed<'a, R> {
    inner: R,
    allowance: &'a Cell<u64>,
}

impl<R: BufRead> Read for Rationed<'_, R> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let count = self.inner.read(buffer)?;
        let left = self.allowance.get().checked_sub(count as u64).ok_or_else(|| {
            io::Error::other(format!("a header or padding is larger than {} MiB", MAX_HEADER_BYTES >> 20))
        })?;
        self.allowance.set(left);
        Ok(count)
    }
}
