//! Expands `~` in paths. Shells do so only at the start of a word, so not in `--store=~/runs`.

use std::path::{Path, PathBuf};

/// Replaces a leading `~` with `$HOME`, if that is set.
pub fn expand(path: &Path) -> PathBuf {
    expand_in(path, std::env::var_os("HOME").filter(|home| !home.is_empty()).as_ref().map(Path::new))
}

fn expand_in(path: &Path, home: Option<&Path>) -> PathBuf {
    match (path.strip_prefix("~"), home) {
        (Ok(rest), Some(home)) if rest.as_os_str().is_empty() => home.to_owned(),
        (Ok(rest), Some(home)) => home.join(rest),
        _ => path.to_owned(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_leading_tilde_is_the_home_directory() {
        let of = |path: &str| expand_in(Path::new(path), Some(Path::new("/home/a")));
        assert_eq!(of("~/runs"), Path::new("/home/a/runs"));
        assert_eq!(of("~"), Path::new("/home/a"));
        for same in ["runs", "./~/runs", "~b/runs", "/x/~"] {
            assert_eq!(of(same), Path::new(same));
        }
        assert_eq!(expand_in(Path::new("~/runs"), None), Path::new("~/runs"));
    }
}
