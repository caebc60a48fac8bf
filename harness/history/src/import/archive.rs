//! Archives: the one history in a zip or tar file, whatever else was packed with it.

use std::io::{self, Cursor, Read};

use super::ImportError;

/// File names of histories in squall's and Jepsen's stores, most exact first.
const HISTORIES: [&str; 5] =
    ["history.jsonl.zst", "history.edn", "history.edn.gz", "history.txt", "jepsen.log"];

const ZIP: &[u8] = b"PK\x03\x04";
/// The offset and magic bytes of a tar header.
const TAR: (usize, &[u8]) = (257, b"ustar");

/// Size limit, because an archive and its history are held in memory.
const MAX_BYTES: u64 = 1 << 30;

/// The history in an archive, if `start` is how one begins; `input` begins there.
pub(super) fn history(start: &[u8], input: &mut dyn Read) -> Result<Option<Vec<u8>>, ImportError> {
    let is_tar = start.get(TAR.0..).is_some_and(|rest| rest.starts_with(TAR.1));
    if !is_tar && !start.starts_with(ZIP) {
        return Ok(None);
    }
    let packed = whole(input)?;
    let (kind, history) =
        if is_tar { ("a tar archive", from_tar(&packed)) } else { ("a zip archive", from_zip(&packed)) };
    history.map(Some).map_err(|e| named(kind, &e).into())
}

/// Adds the kind of archive to an error.
pub(super) fn named(kind: &str, error: &io::Error) -> io::Error {
    io::Error::new(error.kind(), format!("{kind}: {error}"))
}

fn from_tar(packed: &[u8]) -> io::Result<Vec<u8>> {
    let names: io::Result<Vec<String>> =
        tar::Archive::new(packed).entries()?.map(|e| Ok(file(&e?))).collect();
    let at = choose(&names?)?;
    let mut archive = tar::Archive::new(packed);
    let entry = archive.entries()?.nth(at).ok_or(io::ErrorKind::UnexpectedEof)?;
    whole(&mut entry?)
}

fn from_zip(packed: &[u8]) -> io::Result<Vec<u8>> {
    let mut archive = zip::ZipArchive::new(Cursor::new(packed))?;
    let name = |at| archive.name_for_index(at).and_then(Result::ok).unwrap_or_default().into_owned();
    let names: Vec<String> = (0..archive.len()).map(name).collect();
    if names.iter().any(|name| name == "xl/workbook.xml" || name == "content.xml") {
        return Err(bad("it is a spreadsheet: save the sheet as CSV".to_owned()));
    }
    let at = choose(&names)?;
    whole(&mut archive.by_index(at)?)
}

/// The name of a file, and nothing for a folder or a link.
fn file<R: Read>(entry: &tar::Entry<'_, R>) -> String {
    let is_file = entry.header().entry_type().is_file();
    if is_file { String::from_utf8_lossy(&entry.path_bytes()).into_owned() } else { String::new() }
}

fn whole(input: &mut dyn Read) -> io::Result<Vec<u8>> {
    let mut bytes = Vec::new();
    input.take(MAX_BYTES + 1).read_to_end(&mut bytes)?;
    if bytes.len() as u64 > MAX_BYTES {
        return Err(bad("it holds more than 1 GiB: unpack it first".to_owned()));
    }
    Ok(bytes)
}

/// Which of these files is the history.
fn choose(names: &[String]) -> io::Result<usize> {
    let base = |name: &str| name.rsplit('/').next().unwrap_or_default().to_owned();
    // Ignore folders and the metadata files of operating systems.
    let counts = |name: &str| {
        let base = base(name);
        !base.is_empty() && !base.starts_with('.') && !name.starts_with("__MACOSX/")
    };
    let files: Vec<usize> = (0..names.len()).filter(|&i| counts(&names[i])).collect();
    let named = |wanted: &&str| -> Vec<usize> {
        files.iter().copied().filter(|&i| base(&names[i]) == **wanted).collect()
    };
    let known = HISTORIES.iter().map(named).find(|found| !found.is_empty());
    match known.as_deref().unwrap_or(&files) {
        [one] => Ok(*one),
        [] => Err(bad("there is no file in it".to_owned())),
        several => {
            let few: Vec<&str> = several.iter().take(5).map(|&i| &*names[i]).collect();
            let what = format!(
                "there are {} files in it ({}): unpack the one that has the history",
                several.len(),
                few.join(", ")
            );
            Err(bad(what))
        }
    }
}

fn bad(what: String) -> io::Error {
    io::Error::new(io::ErrorKind::InvalidData, what)
}
