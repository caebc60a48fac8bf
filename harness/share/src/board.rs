//! The notes that workers leave for each other.

use std::collections::BTreeMap;
use std::fmt;
use std::time::Duration;

use crate::LEASE;
use crate::place::{BOARD, Entry, Error, Place, is_id, patiently};
use crate::signature::sha256;

/// What a note is about. It is a digest, because it becomes part of a file's name.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Topic(String);

impl Topic {
    /// The topic with this name.
    pub fn of(name: &str) -> Topic {
        Topic(sha256(name.as_bytes())[..16].to_owned())
    }
}

impl fmt::Display for Topic {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

/// What a note says about its topic.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Kind {
    /// It is what the workers hunt.
    Hunt,
    /// The worker has sent an example of it.
    Seen,
    /// The worker works on it. An empty note gives that up.
    Claim,
    /// The worker has finished it.
    Done,
}

impl Kind {
    fn name(self) -> &'static str {
        match self {
            Kind::Hunt => "hunt",
            Kind::Seen => "seen",
            Kind::Claim => "claim",
            Kind::Done => "done",
        }
    }
}

pub(crate) fn key(topic: &Topic, kind: Kind, worker: &str) -> String {
    format!("{BOARD}/{topic}.{}.{worker}", kind.name())
}

#[derive(Clone, Debug)]
struct Note {
    worker: String,
    is_empty: bool,
    age: Duration,
}

/// The notes at one moment.
#[derive(Clone, Debug, Default)]
pub struct Board {
    notes: BTreeMap<(Kind, Topic), Vec<Note>>,
    /// The text of one note of each kind and topic. Any other says the same.
    texts: BTreeMap<(Kind, Topic), Vec<u8>>,
}

impl Board {
    /// Reads the board of a place, and repeats that for some seconds if it fails.
    pub fn of(place: &Place) -> Result<Board, Error> {
        patiently(|| Board::default().renewed(place))
    }

    /// The board as it is now. Only texts that this one lacks are fetched.
    pub(crate) fn renewed(&self, place: &Place) -> Result<Board, Error> {
        let mut new = Board { notes: BTreeMap::new(), texts: self.texts.clone() };
        for Entry { name, size, age } in place.files.list(BOARD)? {
            let [topic, kind, worker] = name.split('.').collect::<Vec<_>>()[..] else { continue };
            let known =
                [Kind::Hunt, Kind::Seen, Kind::Claim, Kind::Done].into_iter().find(|it| it.name() == kind);
            let Some(kind) = known.filter(|_| is_id(worker)) else { continue };
            let about = (kind, Topic(topic.to_owned()));
            if kind != Kind::Claim && size > 0 && !new.texts.contains_key(&about) {
                let text = place.files.get(&format!("{BOARD}/{name}"))?;
                new.texts.extend(text.map(|text| (about.clone(), text)));
            }
            new.notes.entry(about).or_default().push(Note {
                worker: worker.to_owned(),
                is_empty: size == 0,
                age,
            });
        }
        Ok(new)
    }

    fn notes(&self, kind: Kind, topic: &Topic) -> impl Iterator<Item = &Note> + use<'_> {
        self.notes.get(&(kind, topic.clone())).into_iter().flatten()
    }

    /// The topics that have a note of this kind.
    pub fn topics(&self, kind: Kind) -> impl Iterator<Item = &Topic> {
        self.notes.keys().filter(move |it| it.0 == kind).map(|it| &it.1)
    }

    /// One text for each topic that has one of this kind.
    pub fn texts(&self, kind: Kind) -> impl Iterator<Item = (&Topic, &[u8])> {
        self.texts.iter().filter(move |it| it.0.0 == kind).map(|((_, topic), text)| (topic, &**text))
    }

    /// The age of the newest note of this kind, if there is one.
    pub fn age(&self, kind: Kind, topic: &Topic) -> Option<Duration> {
        self.notes(kind, topic).map(|it| it.age).min()
    }

    /// The workers whose claim on a topic holds.
    pub fn claimants(&self, topic: &Topic) -> impl Iterator<Item = &str> + use<'_> {
        self.notes(Kind::Claim, topic).filter(|it| !it.is_empty && it.age <= LEASE).map(|it| &*it.worker)
    }
}
