use std::collections::BTreeSet;
use std::fs::{self, File};
use std::os::unix::fs::FileExt as _;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use squall_cluster::Random;

use super::image::Folder;
use super::patterns;
use super::recorder::Recorder;
use super::tape::{Tape, masked};

const SECTOR: usize = 512;
const PAGE: usize = 4096;

/// A call of a program with two files, which begin as `a` and `b`.
#[derive(Clone, Copy, Debug, PartialEq)]
enum Call {
    Write {
        file: usize,
        offset: usize,
        length: usize,
    },
    Resize {
        file: usize,
        size: usize,
    },
    /// Of `b` over `a`.
    Rename,
    Flush {
        file: usize,
        commits: bool,
    },
}

/// The contents of `a` and `b`.
type Left = [Option<Vec<u8>>; 2];

fn contents(dir: &Path) -> Left {
    ["a", "b"].map(|name| fs::read(dir.join(name)).ok())
}

/// Makes the calls on real files of 600 bytes.
fn recorded(calls: &[Call]) -> Tape {
    let (dir, copy) = (tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap());
    let paths = ["a", "b"].map(|name| dir.path().join(name));
    let files = paths.clone().map(|path| {
        fs::write(&path, [b'.'; 600]).unwrap();
        Arc::new(File::options().read(true).write(true).open(path).unwrap())
    });
    let (base, inodes) = Folder::read(dir.path(), None).unwrap();
    let mut recorder = Recorder::new(dir.path(), base, inodes);
    for (number, call) in (1..).zip(calls) {
        recorder.catch_up(false).unwrap();
        match *call {
            Call::Write { file, offset, length } => {
                recorder
                    .changes(&files[file], &paths[file], offset as u64..(offset + length) as u64)
                    .unwrap();
                files[file].write_all_at(&vec![number; length], offset as u64).unwrap();
            }
            Call::Resize { file, size } => {
                recorder.changes(&files[file], &paths[file], 0..0).unwrap();
                files[file].set_len(size as u64).unwrap();
            }
            Call::Rename => {
                fs::hard_link(&paths[0], copy.path().join("kept")).unwrap();
                fs::rename(&paths[1], &paths[0]).unwrap();
                recorder.renamed(&paths[1], &paths[0], false);
            }
            Call::Flush { file, commits } => {
                recorder.flushes(1, &paths[file], Some((&files[file].metadata().unwrap(), 0..u64::MAX)));
                recorder.flushed(1, if commits { recorder.events() } else { 0 });
            }
        }
    }
    let tape = recorder.finish(None).unwrap();
    assert_eq!(tape.events.len(), calls.len());
    tape
}

#[test]
fn a_cut_within_a_page_is_known_until_it_is_flushed() {
    let resize = |size| Call::Resize { file: 0, size };
    let tape = recorded(&[resize(700), resize(100), Call::Flush { file: 0, commits: true }, resize(0)]);
    let cuts = [1, 2, 3, 4].map(|point| tape.has_unflushed_cut_within_page(point));
    assert_eq!(cuts, [false, true, false, false]);
}

/// Each state that squall lists for these calls, with its point.
fn listed(calls: &[Call]) -> Vec<(usize, Left)> {
    let (tape, copy) = (recorded(calls), tempfile::tempdir().unwrap());
    let state = |(point, pattern): (usize, patterns::Pattern)| {
        assert!(!pattern.words(&tape, point).is_empty());
        pattern.cut(&tape, point, SECTOR as u64).apply(&tape).0.store(copy.path(), None).unwrap();
        (point, contents(copy.path()))
    };
    patterns::of(&tape, SECTOR as u64, &mut Random::new(1)).into_iter().map(state).collect()
}

/// The twin by definition: all that a crash after these calls can leave. The journal stops anywhere after its last commit,
/// and each of three sectors of each file stops at any call after that file's last flush. Appended data needs a commit after
/// it was written back, so a file may have grown less than the journal allows.
fn possible(calls: &[Call]) -> BTreeSet<Left> {
    let last = |is: &dyn Fn(&Call) -> bool| calls.iter().rposition(is).map_or(0, |at| at + 1);
    let mut all = BTreeSet::new();
    for journal in last(&|call| matches!(call, Call::Flush { commits: true, .. }))..=calls.len() {
        let versions = |own: usize| {
            let flushed = last(&|call| matches!(call, Call::Flush { file, .. } if *file == own));
            let stops = || flushed..=calls.len();
            let stops = stops().flat_map(|a| stops().flat_map(move |b| stops().map(move |c| [a, b, c])));
            let grown = stops.flat_map(|stops| (0..=journal).map(move |grown| (stops, grown.max(flushed))));
            grown
                .map(|(stops, grown)| version(calls, own, (journal.max(flushed), grown), stops))
                .collect::<BTreeSet<_>>()
        };
        let (of_a, of_b) = (versions(0), versions(1));
        for (a, b) in of_a.iter().flat_map(|a| of_b.iter().map(move |b| (Some(a.clone()), Some(b.clone())))) {
            all.insert(if calls[..journal].contains(&Call::Rename) { [b, None] } else { [a, b] });
        }
    }
    all
}

fn version(calls: &[Call], own: usize, (journal, grown): (usize, usize), stops: [usize; 3]) -> Vec<u8> {
    let (mut bytes, mut has_block) = (vec![b'.'; 600], true);
    for (index, call) in calls.iter().enumerate() {
        let is_saved = index < journal;
        match *call {
            Call::Resize { file, size } if file == own && is_saved => {
                bytes.resize(size, 0);
                has_block &= size > 0;
            }
            Call::Resize { file, size } if file == own && size < bytes.len() => break,
            Call::Write { file, offset, length } if file == own => {
                for at in (offset..offset + length).filter(|at| index < stops[at / SECTOR]) {
                    if index < grown || has_block && at < bytes.len() {
                        bytes.resize(bytes.len().max(at + 1), 0);
                        (bytes[at], has_block) = (index as u8 + 1, true);
                    }
                }
            }
            _ => {}
        }
    }
    bytes
}

#[test]
fn every_listed_state_is_possible() {
    const _: () = assert!(3 * SECTOR <= PAGE, "the twin knows one block for each file");
    let (mut random, mut states) = (Random::new(5), 0);
    for _ in 0..40 {
        let (mut calls, mut sizes) = (Vec::new(), [600; 2]);
        while calls.len() < 5 {
            let [file, kind, offset, length] = [2, 8, 3, 3].map(|most| random.below(most) as usize);
            let call = match kind {
                0 if sizes[file] != offset * 700 => Call::Resize { file, size: offset * 700 },
                1 if !calls.contains(&Call::Rename) => Call::Rename,
                2 => {
                    let resized = calls
                        .iter()
                        .any(|call| matches!(call, Call::Resize { file: its, .. } if *its == file));
                    Call::Flush { file, commits: resized || sizes[file] > 600 || length == 0 }
                }
                _ => Call::Write { file, offset: offset * 300, length: 8 + length * 400 },
            };
            match call {
                Call::Resize { size, .. } => sizes[file] = size,
                Call::Write { offset, length, .. } => sizes[file] = sizes[file].max(offset + length),
                _ => {}
            }
            calls.push(call);
        }
        let allowed: Vec<_> = (0..=calls.len()).map(|point| possible(&calls[..point])).collect();
        for (point, state) in listed(&calls) {
            assert!(allowed[point].contains(&state), "{calls:?} at {point}: {state:?}");
            states += 1;
        }
    }
    assert!(states > 1000, "{states}");
}

#[test]
fn the_usual_mistakes_have_their_states() {
    let write = |file, offset, length| Call::Write { file, offset, length };
    let has = |calls: &[Call], is: &dyn Fn(&[u8]) -> bool| {
        listed(calls).iter().any(|(_, [a, _])| is(a.as_ref().unwrap()))
    };
    let flush = |file| Call::Flush { file, commits: true };
    let pointer_first = |a: &[u8]| a[0] != b'.' && a[SECTOR] == b'.';
    assert!(has(&[write(0, SECTOR, 8), write(0, 0, 8), flush(0)], &pointer_first));
    assert!(!has(&[write(0, SECTOR, 8), flush(0), write(0, 0, 8), flush(0)], &pointer_first));
    let (torn, torn_within) = (|a: &[u8]| a[0] != a[599], |a: &[u8]| a[0] != a[255]);
    assert!(has(&[write(0, 0, 600)], &torn) && !has(&[write(0, 0, 600)], &torn_within));
    assert!(has(&[write(0, 0, 1100)], &|a| a.len() == 1100 && a[0] == a[1099] && a[0] != a[SECTOR]));
    let growth_lost = |a: &[u8]| a[0] != b'.' && a.len() == 600;
    assert!(has(&[Call::Resize { file: 0, size: 1400 }, write(0, 0, 8), flush(0)], &growth_lost));
    let empty = Call::Resize { file: 1, size: 0 };
    assert!(has(&[empty, write(1, 0, 8), Call::Rename], &<[u8]>::is_empty));
    assert!(!has(&[empty, write(1, 0, 8), flush(1), Call::Rename], &<[u8]>::is_empty));
}

#[test]
fn a_change_that_was_not_recorded_is_an_error() {
    let dir = tempfile::tempdir().unwrap();
    let (base, inodes) = Folder::read(dir.path(), None).unwrap();
    fs::write(dir.path().join("a"), "unseen").unwrap();
    let error = Recorder::new(dir.path(), base, inodes).finish(None).unwrap_err();
    assert!(error.to_string().contains("changed `a` in a way that squall cannot record"), "{error}");
}

#[test]
fn folders_move_with_their_contents_and_links_stay_links() {
    let (dir, copy) = (tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap());
    fs::create_dir_all(dir.path().join("old/deep")).unwrap();
    fs::write(dir.path().join("old/deep/file"), "x").unwrap();
    fs::hard_link(dir.path().join("old/deep/file"), dir.path().join("old-link")).unwrap();
    let mut folder = Folder::read(dir.path(), None).unwrap().0;
    let moved = folder.take(Path::new("old"));
    folder.put(Path::new("new"), moved);
    assert_eq!(
        Vec::from_iter(folder.names.keys()),
        ["new", "new/deep", "new/deep/file", "old-link"].map(PathBuf::from).each_ref()
    );
    assert_eq!(folder.store(copy.path(), None).unwrap().len(), 4, "three folders and one file");
    assert_eq!(folder.difference(&Folder::read(copy.path(), None).unwrap().0), None);
}

#[test]
fn numbers_and_random_parts_of_names_are_masked() {
    assert_eq!(masked(Path::new("wal/000012.log")), "wal/*.log");
    assert_eq!(masked(Path::new("MANIFEST-7.tmpXabQz")), "MANIFEST-*.*");
}
