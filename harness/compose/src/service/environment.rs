//! The environment of a service: `env_file`, then `environment`.

use std::collections::BTreeMap;
use std::path::PathBuf;

use super::Decoder;
use crate::dotenv;
use crate::error::Problem;

impl Decoder<'_> {
    /// The variables with a value, and the names of those without one.
    pub(super) fn environment(&mut self) -> Result<(BTreeMap<String, String>, Vec<String>), Problem> {
        let (mut own, mut unset) = (BTreeMap::new(), Vec::new());
        for (key, value) in self.node.entries_at("environment") {
            if key.name.is_empty() || key.name.contains(['=', '\0']) {
                return Err(key.at.complain(format!("`{}` cannot be the name of a variable", key.name)));
            }
            if value.is_null() {
                unset.push(key.name.clone());
                continue;
            }
            let text = value.text()?;
            if let Some(written) =
                value.written.as_ref().filter(|written| !written.eq_ignore_ascii_case(&text))
            {
                let warning =
                    format!("as in Compose, the number {written} becomes `{text}`; quotes keep it as it is");
                self.findings.warn(&value.at, warning);
            }
            own.insert(key.name.clone(), text);
        }
        let mut all = BTreeMap::new();
        let mut read = Vec::new();
        for file in self.node.list_at("env_file")? {
            let path = PathBuf::from(file.required("path")?.text()?);
            if read.contains(&path)
                || (!self.variables.log.snapshot.exists(&path) && !file.flag_at("required", true)?)
            {
                continue;
            }
            let text = self.variables.log.read(&path, Some(&file.at))?;
            let earlier = |name: &str| own.get(name).or_else(|| all.get(name)).cloned();
            let values = match file.read("format", |format| format.word(&[("raw", ())]))? {
                Some(()) => dotenv::parse_raw(&text, self.variables),
                None => dotenv::parse(&path, &text, self.variables, &earlier)?,
            };
            all.extend(values);
            read.push(path);
        }
        self.variables.log.from_env_files.borrow_mut().extend(all.clone());
        all.extend(own);
        all.retain(|name, _| !unset.contains(name));
        Ok((all, unset))
    }
}
