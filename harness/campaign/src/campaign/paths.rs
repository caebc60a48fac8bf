//! Relative paths in a campaign file.

use std::path::Path;

use super::Campaign;
use crate::{declared, home};

impl Campaign {
    /// Resolves the campaign's paths, such as target descriptions, relative to its own `file`.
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
        self.resolve_node_programs(folder);
        self.provider.within(folder);
    }
}
