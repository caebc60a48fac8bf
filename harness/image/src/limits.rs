//! Limits on what an image may contain, so that a faulty one cannot fill the disk or the memory.

use std::io::Read;

use crate::error::{Context, Result, bail};

const SIZE_VARIABLE: &str = "SQUALL_IMAGE_MAX_SIZE";
const ENTRIES_VARIABLE: &str = "SQUALL_IMAGE_MAX_ENTRIES";

/// The largest manifest, configuration or other document that is read into memory.
const MAX_DOCUMENT_BYTES: u64 = 8 << 20;

/// Both limits count all layers together, including what later layers delete.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Limits {
    pub bytes: u64,
    pub entries: u64,
}

impl Limits {
    pub fn from_env() -> Result<Self> {
        Ok(Limits {
            bytes: number(SIZE_VARIABLE, 32_000_000_000)?,
            entries: number(ENTRIES_VARIABLE, 1_000_000)?,
        })
    }

    pub fn check_bytes(&self, bytes: u64) -> Result<()> {
        if bytes > self.bytes {
            bail!("the image has more than {} bytes; to allow that, raise {SIZE_VARIABLE}", self.bytes);
        }
        Ok(())
    }

    pub fn check_entries(&self, entries: u64) -> Result<()> {
        if entries > self.entries {
            bail!(
                "the image has more than {} entries; to allow that, raise {ENTRIES_VARIABLE}",
                self.entries
            );
        }
        Ok(())
    }
}

fn number(variable: &str, default: u64) -> Result<u64> {
    let Some(text) = std::env::var_os(variable).filter(|text| !text.is_empty()) else { return Ok(default) };
    let text = text.to_string_lossy();
    let (digits, unit) = text.split_at(text.find(|c: char| !c.is_ascii_digit()).unwrap_or(text.len()));
    let factor = match unit.trim().to_ascii_uppercase().trim_end_matches('B') {
        "" => Some(1),
        "K" => Some(1_000),
        "M" => Some(1_000_000),
        "G" => Some(1_000_000_000),
        _ => None,
    };
    match digits.parse::<u64>().ok().zip(factor).and_then(|(count, factor)| count.checked_mul(factor)) {
        Some(number) => Ok(number),
        None => bail!("{variable} must be a whole number with an optional K, M or G, not {text:?}"),
    }
}

pub(crate) fn read_document(reader: impl Read) -> Result<Vec<u8>> {
    let mut bytes = Vec::new();
    reader.take(MAX_DOCUMENT_BYTES + 1).read_to_end(&mut bytes).context(|| "cannot read it")?;
    if bytes.len() as u64 > MAX_DOCUMENT_BYTES {
        bail!("it is larger than {} MiB", MAX_DOCUMENT_BYTES >> 20);
    }
    Ok(bytes)
}
