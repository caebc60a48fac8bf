//! Reads text files as editors save them, and resolves paths as Compose does.

use std::io::Read;
use std::path::{Component, Path, PathBuf};

pub(crate) const MAX_BYTES: usize = 16 << 20;

/// Reads UTF-8, or UTF-16 with a byte order mark. The error is the reason alone.
pub(crate) fn read(path: &Path) -> Result<String, String> {
    // Opening a pipe would wait for ever. `/dev/null` is the usual way to name no file.
    if !path.metadata().map_err(|e| e.to_string())?.is_file() && path != Path::new("/dev/null") {
        return Err("it is not a regular file".into());
    }
    let mut bytes = Vec::new();
    let file = std::fs::File::open(path);
    file.and_then(|file| file.take(MAX_BYTES as u64 + 1).read_to_end(&mut bytes))
        .map_err(|e| e.to_string())?;
    if bytes.len() > MAX_BYTES {
        return Err(format!("it is larger than {} MiB", MAX_BYTES >> 20));
    }
    let utf16 = |rest: &[u8], unit: fn([u8; 2]) -> u16| {
        let units: Vec<u16> = rest.as_chunks().0.iter().copied().map(unit).collect();
        String::from_utf16(&units).map_err(|_| "it is not valid UTF-16; save it as UTF-8".to_owned())
    };
    match &bytes[..] {
        [0xff, 0xfe, rest @ ..] => utf16(rest, u16::from_le_bytes),
        [0xfe, 0xff, rest @ ..] => utf16(rest, u16::from_be_bytes),
        [0xef, 0xbb, 0xbf, rest @ ..] | rest => str::from_utf8(rest).map(str::to_owned).map_err(|e| {
            let line = 1 + rest[..e.valid_up_to()].iter().filter(|byte| **byte == b'\n').count();
            format!("line {line} is not UTF-8; save the file as UTF-8")
        }),
    }
}

/// Removes `.` and `..` without following links.
pub(crate) fn clean(path: &Path) -> PathBuf {
    let mut cleaned = PathBuf::new();
    for part in path.components() {
        match part {
            Component::CurDir => {}
            Component::ParentDir if cleaned.file_name().is_some() || cleaned.has_root() => _ = cleaned.pop(),
            other => cleaned.push(other),
        }
    }
    cleaned
}

pub(crate) fn absolute(path: &Path) -> PathBuf {
    clean(&std::path::absolute(path).unwrap_or_else(|_| path.to_owned()))
}

/// The absolute path of the folder that holds a file.
pub(crate) fn folder_of(file: &Path) -> PathBuf {
    absolute(file).parent().unwrap_or(Path::new("/")).to_owned()
}
