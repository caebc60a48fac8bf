//! Linux judges the simulated TCP: seeded sequences of socket calls under network faults, on the providers `simulated` and
//! `local`. The simulation may only do what Linux does in at least one try.
//!
//! This executable is also the program on each host (`agent`), and the driver inside the simulation.

mod agent;
mod driver;
mod sequence;

use std::collections::BTreeMap;
use std::ops::Range;
use std::path::Path;
use std::process::ExitCode;
use std::time::Duration;

use squall_cluster::Capability;
use squall_local::LocalProvider;
use squall_local::testing::{Need, missing};
use squall_simulated::{FOLDER, Simulated};
use squall_testing::Test;

use driver::{LANES, Played, Results, play};
use sequence::{Harm, Sequence};

/// The argument that makes this executable the driver of a simulation.
const WORD: &str = "drive-sockets";
/// Where that driver leaves its results.
const RESULTS: &str = "results.json";
/// Chooses the seeds of the nightly test, as `FIRST..END`.
const SEEDS: &str = "SQUALL_SEQUENCES";
/// The time between two steps. Its multiples avoid the times of retransmissions.
const TICK: Duration = Duration::from_millis(150);
/// The tries on Linux, each with its own tick in percent. Linux's timers are coarse, and a busy machine is late.
const PACES: [u32; 10] = [100, 100, 85, 115, 100, 92, 108, 100, 96, 104];
/// A try with a step that was later than this does not use up a pace, as long as there are spare tries.
const LATE: Duration = Duration::from_millis(50);
const SPARE_TRIES: usize = 15;
/// The most copies of a sequence without random losses in one try. More would only make the cluster slow.
const COPIES: usize = 4;
/// How many contradictions are shown for each fault.
const SHOWN: usize = 4;

fn main() -> ExitCode {
    let args: Vec<String> = std::env::args().skip(1).collect();
    match &args[..] {
        [word] if word == agent::WORD => return agent::run(),
        [word, seeds] if word == WORD => return drive(range(seeds)),
        _ => {}
    }
    squall_local::keeper::run_if_asked();
    // Linux needs many tries to repeat an unlikely series of losses.
    let sample = || compare(0..250, |harm| !harm.loses_by_chance());
    let nightly = || compare(std::env::var(SEEDS).map_or(0..2000, |seeds| range(&seeds)), |_| true);
    let tests = [
        Test::new("sockets_do_only_what_linux_does", sample),
        Test::new("sockets_do_only_what_linux_does_in_2000_sequences", nightly).nightly(),
    ];
    squall_testing::main(1, tests.map(|test| test.needs(|| missing(&Need::Can(Capability::LinkQuality)))))
}

fn range(text: &str) -> Range<u64> {
    let parse =
        || text.split_once("..").and_then(|(first, end)| Some(first.parse().ok()?..end.parse().ok()?));
    parse().unwrap_or_else(|| panic!("{SEEDS} is `{text}`; give a range such as `0..2000`"))
}

fn block_on<T>(future: impl Future<Output = T>) -> T {
    tokio::runtime::Builder::new_current_thread().enable_all().build().expect("a runtime").block_on(future)
}

/// Plays sequences inside a simulation.
fn drive(seeds: Range<u64>) -> ExitCode {
    let sequences: Vec<_> = seeds.map(Sequence::draw).collect();
    let folder = Path::new(FOLDER);
    let Played { results, .. } =
        block_on(play(&Simulated, folder, &sequences.iter().collect::<Vec<_>>(), TICK, 1));
    std::fs::write(folder.join(RESULTS), serde_json::to_vec(&results).expect("JSON")).expect("a folder");
    ExitCode::SUCCESS
}

fn simulated(seeds: &Range<u64>) -> Vec<Results> {
    let batch = |first: u64| {
        let dir = tempfile::tempdir().expect("a folder");
        let seeds = format!("{first}..{}", seeds.end.min(first + LANES as u64));
        let driver = ["/proc/self/exe", WORD, &seeds].map(Into::into).to_vec();
        block_on(squall_simulated::run(driver, dir.path().to_owned(), first, || false))
            .expect("a simulation");
        let text = std::fs::read(dir.path().join(RESULTS)).expect("results");
        serde_json::from_slice::<Vec<Results>>(&text).expect("JSON")
    };
    seeds.clone().step_by(LANES).flat_map(batch).collect()
}

/// A sequence whose simulated results Linux has not given yet.
struct Doubt {
    sequence: Sequence,
    simulated: Results,
    /// The number of steps for which the closest try on Linux agreed, and what the tries that came so far gave next.
    agreed: usize,
    instead: BTreeMap<String, usize>,
}

impl Doubt {
    fn hear(&mut self, linux: &Results) {
        let agreed = self.simulated.iter().zip(linux).take_while(|(ours, theirs)| ours == theirs).count();
        if agreed > self.agreed {
            (self.agreed, self.instead) = (agreed, BTreeMap::new());
        }
        if let Some(other) = linux.get(agreed).filter(|_| agreed == self.agreed) {
            *self.instead.entry(other.clone()).or_default() += 1;
        }
    }

    fn stands(&self) -> bool {
        self.agreed < self.simulated.len()
    }

    fn describe(&self) -> String {
        let instead: Vec<_> =
            self.instead.iter().map(|(result, times)| format!("{result} ({times} times)")).collect();
        let steps = self.sequence.describe(&self.simulated[..=self.agreed], TICK);
        format!("{steps} in the simulation, but on Linux {}", instead.join(" or "))
    }
}

fn compare(seeds: Range<u64>, is_wanted: fn(Harm) -> bool) {
    let doubt = |(seed, simulated)| Doubt {
        sequence: Sequence::draw(seed),
        simulated,
        agreed: 0,
        instead: BTreeMap::new(),
    };
    let mut doubts: Vec<Doubt> = seeds.clone().zip(simulated(&seeds)).map(doubt).collect();
    doubts.retain(|doubt| is_wanted(doubt.sequence.harm));
    let (all, mut paces, mut spare) = (doubts.len(), &PACES[..], SPARE_TRIES);
    for attempt in 1.. {
        let [pace, rest @ ..] = paces else { panic!("{}", report(doubts)) };
        let lateness = try_on_linux(&mut doubts, TICK * *pace / 100, attempt);
        doubts.retain(Doubt::stands);
        println!("try {attempt}, up to {lateness:.0?} late: {} of {all} sequences are left", doubts.len());
        if doubts.is_empty() {
            return;
        }
        if lateness > LATE && spare > 0 {
            spare -= 1;
        } else {
            paces = rest;
        }
    }
}

/// Plays each sequence at least once, and copies of them in the spare lanes. Returns the greatest lateness.
fn try_on_linux(doubts: &mut [Doubt], tick: Duration, seed: u64) -> Duration {
    let share = (LANES / doubts.len().max(1)).max(1);
    let copies =
        |doubt: &Doubt| if doubt.sequence.harm.loses_by_chance() { share } else { share.min(COPIES) };
    let lanes: Vec<usize> =
        doubts.iter().enumerate().flat_map(|(at, doubt)| vec![at; copies(doubt)]).collect();
    let mut latest = Duration::ZERO;
    for batch in lanes.chunks(LANES) {
        let sequences: Vec<_> = batch.iter().map(|at| &doubts[*at].sequence).collect();
        let dir = tempfile::tempdir().expect("a folder");
        let Played { results, lateness } =
            block_on(play(&LocalProvider::new(), dir.path(), &sequences, tick, seed));
        batch.iter().zip(&results).for_each(|(at, linux)| doubts[*at].hear(linux));
        latest = latest.max(lateness);
    }
    latest
}

/// Counts the contradictions by fault, and shows the shortest of each.
fn report(mut doubts: Vec<Doubt>) -> String {
    doubts.sort_by_key(|doubt| doubt.agreed);
    let mut by_fault = BTreeMap::<_, Vec<_>>::new();
    doubts.iter().for_each(|doubt| by_fault.entry(doubt.sequence.harm).or_default().push(doubt));
    let mut text = format!("Linux contradicts {} sequences", doubts.len());
    for (harm, doubts) in by_fault {
        text += &format!("\n\n{harm:?}: {}", doubts.len());
        doubts.iter().take(SHOWN).for_each(|doubt| text += &format!("\n\n{}", doubt.describe()));
    }
    text
}
