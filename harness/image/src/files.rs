//! Finds images in layouts and archives: one that a source names, or those of `SQUALL_IMAGES`.

use std::fs;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};

use crate::error::{Context, Result, bail};
use crate::manifest::for_this_machine;
use crate::reference::{Reference, Version};
use crate::store::{Content, Listed, Store};
use crate::{Cache, Image, Progress};

pub(crate) const SEARCH_PATH: &str = "SQUALL_IMAGES";
const NO_IMAGE: &str = "it has no index.json or manifest.json that lists an image; write images with `docker save` \
                        (not `docker export`) or `skopeo copy`";
const ARCHIVE_ENDINGS: [&str; 5] = [".tar", ".tar.gz", ".tgz", ".tar.zst", ".tzst"];

/// The image called `name` at `path`, or the only one there.
pub(crate) fn obtain(
    cache: &Cache,
    path: &Path,
    name: Option<&str>,
    label: &str,
    progress: Progress,
) -> Result<Image> {
    let catalog = Catalog::read(cache, path, progress)?;
    let images: Vec<&Listed> = catalog.listed.iter().filter(|listed| !listed.repeated).collect();
    let candidates = name.map_or_else(|| images.clone(), |name| called(&catalog.listed, name));
    let choices = || {
        let names: Vec<_> =
            images.iter().flat_map(|listed| &listed.names).map(|name| format!("{name:?}")).collect();
        if names.is_empty() {
            "it records no names".to_owned()
        } else {
            format!("it has {}", names.join(", "))
        }
    };
    let Some(first) = candidates.first() else {
        match name {
            Some(name) if !images.is_empty() => bail!("there is no image {name:?} in it; {}", choices()),
            _ => bail!("{NO_IMAGE}"),
        }
    };
    let is_variant = |other: &&Listed| other.names == first.names && other.platform.is_some();
    if !candidates.iter().all(|other| other.content == first.content || is_variant(other)) {
        bail!("it holds several images, so put `:NAME` after the path; {}", choices());
    }
    catalog.unpack(&candidates, label)
}

/// The first image in `SQUALL_IMAGES` that has this name.
pub(crate) fn search(cache: &Cache, reference: &Reference, progress: Progress) -> Result<Option<Image>> {
    let variable = std::env::var_os(SEARCH_PATH).unwrap_or_default();
    for entry in std::env::split_paths(&variable).filter(|entry| !entry.as_os_str().is_empty()) {
        for path in stores_in(&entry).context(|| format!("{} in {SEARCH_PATH}", entry.display()))? {
            let place = || format!("{} in {SEARCH_PATH}", path.display());
            let catalog = Catalog::read(cache, &path, progress).context(place)?;
            // A folder may hold other archives too, but one that is named by itself must have images.
            if catalog.listed.is_empty() && path == entry {
                bail!("{}: {NO_IMAGE}", place());
            }
            let candidates = matching(&catalog.listed, reference);
            if !candidates.is_empty() {
                return catalog.unpack(&candidates, &reference.familiar()).map(Some).context(place);
            }
        }
    }
    Ok(None)
}

fn stores_in(entry: &Path) -> std::io::Result<Vec<PathBuf>> {
    if !fs::metadata(entry)?.is_dir() || Store::is_in_folder(entry) {
        return Ok(vec![entry.to_owned()]);
    }
    let mut paths =
        fs::read_dir(entry)?.map(|child| Ok(child?.path())).collect::<std::io::Result<Vec<_>>>()?;
    let is_archive =
        |path: &Path| ARCHIVE_ENDINGS.iter().any(|ending| path.to_string_lossy().ends_with(ending));
    paths.retain(|path| Store::is_in_folder(path) || (is_archive(path) && path.is_file()));
    paths.sort();
    Ok(paths)
}

/// The images with exactly this name; or else with an equivalent one; or else with this tag.
fn called<'a>(listed: &'a [Listed], name: &str) -> Vec<&'a Listed> {
    let mut found = with_name(listed, |own| own == name);
    if found.is_empty()
        && let Ok(reference) = Reference::parse(name)
    {
        found = matching(listed, &reference);
    }
    if found.is_empty() {
        found = with_name(listed, |own| own.rsplit_once(':').is_some_and(|(_, tag)| tag == name));
    }
    found
}

fn matching<'a>(listed: &'a [Listed], reference: &Reference) -> Vec<&'a Listed> {
    if let Version::Digest(digest) = &reference.version {
        let content = Content::Manifest { digest: digest.to_string() };
        return listed.iter().filter(|listed| listed.content == content).collect();
    }
    let named = |wanted: &Reference| with_name(listed, |own| Reference::parse(own).as_ref() == Ok(wanted));
    let found = named(reference);
    reference.on_localhost().filter(|_| found.is_empty()).map_or(found, |local| named(&local))
}

fn with_name(listed: &[Listed], fits: impl Fn(&str) -> bool) -> Vec<&Listed> {
    listed.iter().filter(|listed| !listed.repeated && listed.names.iter().any(|name| fits(name))).collect()
}

/// The images at a path. An archive is read only if the cache has no notes on its present state.
struct Catalog<'a> {
    cache: &'a Cache,
    path: &'a Path,
    progress: Progress<'a>,
    listed: Vec<Listed>,
    store: Option<Store>,
    /// Changes whenever an archive does. A layout has none, because its index is cheap to read.
    stamp: Option<String>,
}

impl<'a> Catalog<'a> {
    fn read(cache: &'a Cache, path: &'a Path, progress: Progress<'a>) -> Result<Self> {
        let file = fs::metadata(path).context(|| "cannot open it")?;
        let stamp = file.is_file().then(|| {
            let times = [file.mtime(), file.mtime_nsec(), file.ctime(), file.ctime_nsec()];
            format!("archive {} {} {} {times:?}", file.dev(), file.ino(), file.len())
        });
        if let Some(listed) = stamp.as_ref().and_then(|stamp| cache.note(stamp)) {
            return Ok(Catalog { cache, path, progress, listed, store: None, stamp });
        }
        let store = Store::open(path, cache, progress)?;
        let listed = store.list()?;
        if let Some(stamp) = &stamp {
            cache.set_note(stamp, &listed)?;
        }
        Ok(Catalog { cache, path, progress, listed, store: Some(store), stamp })
    }

    /// The candidates are one image, for one or several platforms.
    fn unpack(&self, candidates: &[&Listed], label: &str) -> Result<Image> {
        let content = &for_this_machine(candidates, |listed| listed.platform.as_ref())?.content;
        let admit = |store: &Store| self.cache.admit(store, &store.parts(content)?, label, self.progress);
        let read = || match &self.store {
            Some(store) => admit(store),
            None => admit(&Store::open(self.path, self.cache, self.progress)?),
        };
        let Some(stamp) = &self.stamp else { return read() };
        let (Content::Manifest { digest: id } | Content::Saved { config: id, .. }) = content;
        let subject = format!("{stamp} {id}");
        match self.cache.recall(&subject)? {
            Some(image) => Ok(image),
            None => self.cache.remember(&subject, read()?),
        }
    }
}
