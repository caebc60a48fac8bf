//! Workers in one folder.

use std::fs::{self, File};
use std::path::Path;
use std::sync::Barrier;
use std::time::{Duration, SystemTime};

use crate::{Board, Kind, LEASE, Place, Topic, Worker, board};

const PATIENCE: Duration = Duration::from_secs(60);

fn id(number: u32) -> String {
    format!("{number:012x}")
}

fn join(dir: &Path, number: u32) -> Worker {
    Worker::join(Place::at(dir).unwrap(), id(number), &Topic::of("hunt"), b"first").unwrap()
}

#[test]
fn no_two_workers_win_a_claim_and_one_does_in_the_end() {
    let (dir, start) = (tempfile::tempdir().unwrap(), Barrier::new(8));
    let workers = Vec::from_iter((0..8).map(|number| join(dir.path(), number)));
    for round in 0..20 {
        let topic = Topic::of(&round.to_string());
        let contend = |worker: &Worker| {
            start.wait();
            worker.claim(&topic, |_| true)
        };
        let winners = std::iter::repeat_with(|| {
            std::thread::scope(|scope| {
                let threads = Vec::from_iter(workers.iter().map(|worker| scope.spawn(|| contend(worker))));
                threads.into_iter().map(|it| usize::from(it.join().unwrap())).sum::<usize>()
            })
        });
        assert_eq!(winners.take(10).find(|it| *it > 0), Some(1));
    }
}

#[test]
fn a_claim_ends_when_it_is_released_or_its_worker_is_silent() {
    let dir = tempfile::tempdir().unwrap();
    let ([first, second], topic) = ([1, 2].map(|number| join(dir.path(), number)), Topic::of("finding"));
    assert!(!first.claim(&topic, |_| false));
    assert!(second.claim(&topic, |_| true) && !first.claim(&topic, |_| true));
    second.release(topic.clone());
    second.flush(PATIENCE).unwrap();
    assert!(first.claim(&topic, |_| true));
    drop(first);
    assert!(!second.claim(&topic, |_| true));
    let claim = File::open(dir.path().join(board::key(&topic, Kind::Claim, &id(1)))).unwrap();
    claim.set_modified(SystemTime::now() - 2 * LEASE).unwrap();
    assert!(second.claim(&topic, |_| true));
}

#[test]
fn what_is_sent_during_an_outage_arrives_after_it() {
    let dir = tempfile::tempdir().unwrap();
    let [place, away, run, copy] = ["place", "away", "run", "copy"].map(|name| dir.path().join(name));
    fs::create_dir_all(run.join("nodes/empty")).unwrap();
    fs::write(run.join("nodes/log"), "text").unwrap();
    std::os::unix::fs::symlink(run.join("nodes/log"), run.join("link")).unwrap();
    let worker = join(&place, 1);
    fs::rename(&place, &away).unwrap();
    fs::write(&place, "").unwrap();
    worker.send_run("example", run);
    worker.send_run("removed", dir.path().join("removed"));
    worker.send_report(b"second".to_vec(), true);
    worker.send_note(Topic::of("finding"), Kind::Seen, b"recipe".to_vec());
    assert!(worker.flush(Duration::ZERO).unwrap_err().to_string().contains("cannot be written"));
    assert!(!worker.claim(&Topic::of("finding"), |_| true));

    fs::remove_file(&place).unwrap();
    fs::rename(&away, &place).unwrap();
    worker.flush(PATIENCE).unwrap();
    assert_eq!(worker.take_unsent_runs().len(), 1);
    let place = Place::at(&place).unwrap();
    assert_eq!(place.report(&id(1)).unwrap(), b"second");
    assert_eq!(Board::of(&place).unwrap().texts(Kind::Seen).next().unwrap().1, b"recipe");
    assert!(
        place.fetch_run(&id(1), "example", &copy).unwrap()
            && !place.fetch_run(&id(1), "removed", &copy).unwrap()
    );
    assert_eq!(fs::read_to_string(copy.join("nodes/log")).unwrap(), "text");
    assert!(!copy.join("link").exists() && copy.join("nodes/empty").is_dir());
}

#[test]
fn a_place_holds_one_hunt() {
    let dir = tempfile::tempdir().unwrap();
    let (_first, place) = (join(dir.path(), 1), Place::at(dir.path()).unwrap());
    let refused = Worker::join(place.clone(), id(2), &Topic::of("another"), b"").unwrap_err();
    assert!(refused.is_lasting && refused.to_string().contains("a place of its own"), "{refused}");
    assert_eq!(place.workers().unwrap().len(), 1);
    assert!(Place::at(Path::new("gs://bucket")).unwrap_err().to_string().contains("AWS_ENDPOINT_URL"));
    assert!(Place::at(Path::new("s3:/bucket")).unwrap_err().to_string().contains("s3://BUCKET"));
}
