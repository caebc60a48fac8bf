//! Relative paths in a campaign file.

use std::path::Path;

use super::Campaign;
use crate::{declared, home};

impl Campaign {
    /// Files that a campaign names, such as descriptions of targets, are meant relative to its own file.
    pub fn resolve_paths(&mut self, file: &Path) {
        let Some(folder) = file.parent().filter(|folder| !folder.as_os_str().is_empty()) else { return };
        let selected = self.exclude.iter_mut().chain(self.overrides.iter_mut().map(|o| &mut o.of));
        let selected = selected.flat_map(|select| &mut select.target);
        let names = self.targets.iter_mut().map(|choice| &mut choice.name).chain(selected);
        for name in names.filter(|name| declared::is_path(name)) {
            let path = home::expand(Path::new(&*name));
            let plain = path.strip_prefix("./").unwrap_or(&path);
            *name = folder.join(plain).to_string_lossy().into_owned();
        }
        self.find_nodes(folder);
        self.provider.within(folder);
    }
}
