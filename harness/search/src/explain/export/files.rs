//! The files of a system that an export hands on, those that it leaves out, and the secrets in both.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::{fs, io};

use squall_campaign::internal::Loaded;
use squall_secrets::{Mask, find, known};
use squall_simulated::Inputs;

use super::CAMPAIGN;
use crate::reduce::campaign_file::with_target;
use crate::run::stored::Stored;

/// The folder of an export that has the description and its files.
const SYSTEM: &str = "system";
/// Why a build context, a mount or a file of variables is not copied whole.
const SOURCE: &str = "services are built or configured from it, and it may hold secrets";
/// A larger file of the description's folder is named instead of copied.
const FILE_MAX: u64 = 16 << 20;

/// A file or folder of the description's folder that the run needs.
struct Needed {
    original: PathBuf,
    /// Its path in the export.
    name: PathBuf,
    /// `None` for a folder, and for a file that is too large or gone.
    bytes: Option<Vec<u8>>,
    /// Why it is not handed on.
    withheld: Option<&'static str>,
}

/// What reproduces a failure.
pub(super) struct Files {
    pub campaign: String,
    /// What is left out, each with the reason.
    pub missing: Vec<String>,
    /// The secrets of the description and of all files, for logs.
    pub mask: Mask,
    /// The same without ordinary words, for files that must keep their meaning.
    pub source_mask: Mask,
    needed: Vec<Needed>,
}

impl Files {
    /// The files of the run `smallest`, which has this description and this campaign.
    pub fn of(smallest: &Stored, loaded: Option<&Loaded>, mut campaign: String) -> io::Result<Files> {
        let (mut needed, mut missing, mut secrets) = (Vec::new(), Vec::new(), Vec::new());
        let description = Path::new(&smallest.plan.target.name);
        if let (Some(folder), Some(name), Some(loaded)) =
            (description.parent(), description.file_name(), loaded)
            && description.is_absolute()
            && description.is_file()
        {
            let folder = folder.canonicalize()?;
            let inputs = Inputs::of(&smallest.dir).unwrap_or_default().files.into_keys().map(PathBuf::from);
            let read = BTreeSet::from_iter(inputs.chain([folder.join(name)]));
            let sources =
                BTreeSet::from_iter(loaded.sources().iter().filter_map(|it| it.canonicalize().ok()));
            let outside =
                sources.iter().filter(|it| !it.starts_with(&folder)).filter_map(|it| it.file_name());
            missing.extend(
                outside.map(|name| format!("{}: it is outside the description's folder", name.display())),
            );
            for file in read.union(&sources).filter(|it| !it.iter().any(|part| part == "__pycache__")) {
                if let Ok(relative) = file.strip_prefix(&folder) {
                    // Files of variables and secrets are among the sources, and only Compose files are safe to hand on.
                    needed.push(Needed::read(
                        file,
                        relative,
                        read.contains(file) || loaded.is_composed_of(file),
                    )?);
                } else {
                    secrets.extend(find::in_outside_file(file));
                }
            }
            campaign =
                with_target(&campaign, &smallest.plan.target, &format!("./{SYSTEM}/{}", name.display()));
        }
        secrets.extend(needed.iter().filter_map(|it| Some(find::in_file(&it.name, &it.text()?))).flatten());
        secrets.extend(
            needed
                .iter()
                .filter(|it| it.text().is_none())
                .flat_map(|it| &it.bytes)
                .flat_map(|it| find::in_binary(it)),
        );
        let mut mask = known::mask();
        mask.extend(&Mask::new(&secrets, &loaded.map(Loaded::public_names).unwrap_or_default()));
        let source_mask = mask.for_sources();
        for file in &mut needed {
            let is_in_binary = file.text().is_none() && file.has_secret(&source_mask);
            if is_in_binary || source_mask.matches(file.name.as_os_str().as_encoded_bytes()) {
                file.withheld.get_or_insert("it holds a secret");
            }
            missing.extend(file.withheld.map(|why| format!("{}: {why}", file.name.display())));
            let variables =
                find::blanked_variables(&file.name, &file.text().unwrap_or_default(), &source_mask);
            missing.extend(variables.iter().map(|line| format!("  {line}")));
        }
        Ok(Files { campaign, missing, mask, source_mask, needed })
    }

    /// The files that are handed on with their secrets blanked.
    pub fn changed(&self) -> Vec<String> {
        let files = self.needed.iter().filter(|it| it.withheld.is_none() && it.has_secret(&self.source_mask));
        let campaign = self.source_mask.matches(self.campaign.as_bytes()).then(|| CAMPAIGN.to_owned());
        files.map(|it| it.name.display().to_string()).chain(campaign).collect()
    }

    /// Writes what is handed on into the folder `to`.
    pub fn write_public(&self, to: &Path) -> io::Result<()> {
        write(&to.join(CAMPAIGN), self.campaign.as_bytes(), &self.source_mask)?;
        self.needed
            .iter()
            .filter(|it| it.withheld.is_none())
            .try_for_each(|it| it.copy(to, &self.source_mask))
    }

    /// Writes all that the run needs. The receiver supplies keys and certificates that work, so these are not blanked.
    pub fn write_whole(&self, to: &Path, is_blanked: bool) -> io::Result<()> {
        let none = Mask::default();
        let mask = if is_blanked { &self.source_mask } else { &none };
        write(&to.join(CAMPAIGN), self.campaign.as_bytes(), mask)?;
        for file in self.needed.iter().filter(|it| it.bytes.is_some()) {
            let is_key = file.text().is_some_and(|text| find::is_private(Path::new(""), &text));
            file.copy(to, if is_key { &none } else { mask })?;
        }
        // Links come last, so that nothing is written through them.
        self.needed.iter().filter(|it| it.bytes.is_none()).try_for_each(|it| link(&it.original, to, &it.name))
    }
}

impl Needed {
    fn read(original: &Path, relative: &Path, may_be_copied: bool) -> io::Result<Needed> {
        let about = original.metadata().ok();
        let is_small = about.as_ref().is_some_and(|it| it.is_file() && it.len() <= FILE_MAX);
        let bytes = is_small.then(|| fs::read(original)).transpose()?;
        let withheld = match &bytes {
            _ if !may_be_copied => Some(SOURCE),
            None if about.is_none() => Some("it no longer exists"),
            None => Some("it is larger than 16 MiB"),
            Some(bytes) => {
                find::is_private(relative, &String::from_utf8_lossy(bytes)).then_some("it may hold secrets")
            }
        };
        Ok(Needed { original: original.to_owned(), name: Path::new(SYSTEM).join(relative), bytes, withheld })
    }

    fn text(&self) -> Option<String> {
        find::text_of(self.bytes.as_ref()?)
    }

    fn has_secret(&self, mask: &Mask) -> bool {
        self.bytes.as_ref().is_some_and(|bytes| mask.matches(bytes))
    }

    fn copy(&self, to: &Path, mask: &Mask) -> io::Result<()> {
        write(&to.join(&self.name), self.bytes.as_deref().unwrap_or_default(), mask)?;
        fs::set_permissions(to.join(&self.name), self.original.metadata()?.permissions())
    }
}

/// Links `name` below `root` to the original, unless something is there or on the way to it.
fn link(original: &Path, root: &Path, name: &Path) -> io::Result<()> {
    let path = root.join(name);
    if path.exists() || name.ancestors().any(|step| root.join(step).is_symlink()) {
        return Ok(());
    }
    path.parent().map_or(Ok(()), fs::create_dir_all)?;
    std::os::unix::fs::symlink(original, path)
}

/// Writes a file and the folders above it, with the secrets blanked.
pub(super) fn write(path: &Path, bytes: &[u8], mask: &Mask) -> io::Result<()> {
    let mut bytes = bytes.to_owned();
    mask.blank(&mut bytes);
    path.parent().map_or(Ok(()), fs::create_dir_all)?;
    fs::write(path, bytes)
}
