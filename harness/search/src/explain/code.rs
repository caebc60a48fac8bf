//! Tells the user's own code from that of libraries, and finds its source.

use std::cell::OnceCell;
use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use squall_facts::activity::Location;
use squall_reports::internal::Excerpt;
use squall_reports::text::cut;
use squall_secrets::{Mask, find, known};
use squall_simulated::TARGET_FOLDER;
use squall_simulated::internal::Recording;

use crate::run::logs::entries;
use crate::run::stored::secrets_read;

/// The number of the project's frames that are told, and of those of a library that it calls.
const FRAMES: usize = 32;
const OF_LIBRARY: usize = 16;
/// The lines before and after a location, and the characters of each.
const AROUND: (u32, u32) = (7, 4);
const LINE_MAX: usize = 200;
/// The most entries of a project that are searched for a source file.
const ENTRIES_MAX: usize = 20_000;
const LIBRARIES: [&str; 6] =
    ["/site-packages/", "/dist-packages/", "/node_modules/", "/pkg/mod/", "/.cargo/registry/", "/vendor/"];
/// A program may name any file as its source, and only these are shown.
const EXTENSIONS: &str = "c h cc cpp cxx hh hpp rs go py js mjs cjs java kt scala zig";

pub(super) struct Code {
    description: PathBuf,
    /// The folder of the description, if there is one.
    project: Option<PathBuf>,
    files: OnceCell<Vec<PathBuf>>,
}

impl Code {
    pub fn of(description: &Path) -> Code {
        let project =
            description.parent().filter(|_| description.is_file()).and_then(|it| it.canonicalize().ok());
        Code { description: description.to_owned(), project, files: OnceCell::new() }
    }

    /// The recording of the run in `dir` without secrets. It quotes what programs never print, so the passwords in their files and sources are masked too.
    pub fn masked(&self, dir: &Path, mut recording: Recording) -> Recording {
        let (Recording { traffic, activity }, mut secrets) =
            (&mut recording, secrets_read(dir, &self.description));
        let files =
            BTreeSet::from_iter(activity.iter().flat_map(|it| &it.stacks).flatten().map(|it| &it.file));
        for (project, file) in files.into_iter().filter_map(|it| self.project.as_ref().zip(self.find(it))) {
            secrets.extend(find::in_file(&file, &find::small_file(&project.join(&file))));
        }
        let mut mask = known::mask();
        mask.extend(&Mask::new(&secrets, &[]));
        let actions =
            activity.iter_mut().flat_map(|it| &mut it.actions).flat_map(|it| [&mut it.text, &mut it.file]);
        let messages = traffic.iter_mut().flat_map(|it| &mut it.messages).map(|it| &mut it.text);
        actions.chain(messages).for_each(|text| *text = mask.text(text));
        recording
    }

    /// The frames worth telling, with short paths: the innermost ones of a library, and those of the project.
    pub fn locations(&self, stack: &[Location]) -> Vec<Location> {
        let own = stack.iter().filter_map(|it| {
            Some(Location { file: self.find(&it.file)?.display().to_string(), ..it.clone() })
        });
        let own = Vec::from_iter(own.take(FRAMES));
        let foreign = |it: &Location| {
            // The folder's name stays, or a file of the project could be taken for this one.
            let within = LIBRARIES.iter().find_map(|folder| it.file.rfind(folder));
            Location { file: within.map_or(&*it.file, |at| &it.file[at + 1..]).to_owned(), ..it.clone() }
        };
        // Without lines, the outer frames say little.
        let most = if stack.iter().any(|it| it.line.is_some()) { OF_LIBRARY } else { 3 };
        let library = stack.iter().take_while(|it| self.find(&it.file).is_none());
        let library = library.filter(|it| own.is_empty() || it.line.is_some()).take(most).map(foreign);
        [library.collect(), own].concat()
    }

    /// The path within the project of a file that a program names.
    pub fn find(&self, file: &str) -> Option<PathBuf> {
        let project = self
            .project
            .as_ref()
            .filter(|_| !file.is_empty() && !LIBRARIES.iter().any(|it| file.contains(it)))?;
        let file = Path::new(file);
        if let Ok(within) = file.strip_prefix(TARGET_FOLDER).or_else(|_| file.strip_prefix(project)) {
            return Some(within.to_owned());
        } else if file.is_absolute() && file.exists() {
            return None;
        }
        // The program was built in an image or on another machine, or names only its package, as Java does.
        let files = self.files.get_or_init(|| sources(project)).iter();
        let [only] = Vec::from_iter(files.filter(|it| it.ends_with(file) || file.ends_with(it)))[..] else {
            return None;
        };
        Some(only.clone())
    }

    /// The lines around one of [`Code::locations`], without the secrets that squall knows or finds in that file.
    pub fn excerpt(&self, location: &Location) -> Option<Excerpt> {
        let (project, line) = (self.project.as_ref()?, location.line?);
        let path = project
            .join(&location.file)
            .canonicalize()
            .ok()
            .filter(|it| it.starts_with(project) && is_source(it))?;
        let (text, mut mask) = (find::small_file(&path), known::mask());
        mask.extend(&Mask::new(&find::in_file(Path::new(&location.file), &text), &[]));
        let (before, after) = if location.is_approximate { (0, AROUND.0 + AROUND.1) } else { AROUND };
        let masked = mask.text(&text);
        // A secret of several lines would move the numbers.
        let is_fit = !find::is_private(&path, &text) && masked.lines().count() == text.lines().count();
        let near = (1..).zip(masked.lines()).filter(|(number, _)| {
            (line.saturating_sub(before)..=line.saturating_add(after)).contains(number)
        });
        let lines =
            Vec::from_iter(near.map(|(number, text)| (number, cut(&text.replace('\t', "    "), LINE_MAX))));
        (is_fit && !lines.is_empty()).then(|| Excerpt { location: location.clone(), lines })
    }
}

fn is_source(path: &Path) -> bool {
    path.extension().is_some_and(|own| EXTENSIONS.split(' ').any(|it| own == it))
}

/// The source files of a project, relative to it.
fn sources(project: &Path) -> Vec<PathBuf> {
    let (mut all, mut next) = (entries(project), 0);
    while let Some(path) = all.get(next).filter(|_| all.len() < ENTRIES_MAX) {
        let name = path.file_name().unwrap_or_default().to_string_lossy();
        if !name.starts_with('.') && !LIBRARIES.contains(&&*format!("/{name}/")) && !path.is_symlink() {
            all.extend(entries(path));
        }
        next += 1;
    }
    all.iter()
        .filter(|it| is_source(it))
        .flat_map(|it| it.strip_prefix(project))
        .map(Path::to_owned)
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_source_of_the_project_is_shown_and_without_its_secrets() {
        let dir = tempfile::tempdir().unwrap();
        std::fs::create_dir_all(dir.path().join("project/src")).unwrap();
        for file in ["project/t.yaml", "project/src/app.py", "outside.py"] {
            std::fs::write(dir.path().join(file), "password = \"k7-Swordfish-91\"\nconnect()\n").unwrap();
        }
        let code = Code::of(&dir.path().join("project/t.yaml"));
        let at = |file: &str| Location { file: file.into(), line: Some(2), ..Location::default() };
        let stack = [at("/venv/site-packages/app.py"), at("/image/src/app.py")];
        assert_eq!(code.locations(&stack), [at("site-packages/app.py"), at("src/app.py")]);
        let lines = code.excerpt(&at("src/app.py")).unwrap().lines;
        assert!(!lines[0].1.contains("Swordfish") && lines[1] == (2, "connect()".into()), "{lines:?}");
        assert_eq!(["../outside.py", "t.yaml"].map(|file| code.excerpt(&at(file))), [None, None]);
    }
}
