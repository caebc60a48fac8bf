use std::string::{String, ToString as _};
use std::vec::Vec;

use super::operation::Name;
use super::*;
use crate::numbers as nr;
use crate::testing::{World, simulate};

const TRUNCATING: u64 = 0o1001;

/// Thread `thread` makes a call that returns `result`, unless a trigger prevents it.
fn make(w: &mut World, thread: usize, number: u64, args: &[u64], result: i64) -> (Before, bool) {
    w.k.current = thread as u16;
    w.k.now += 1000;
    let mut call = Call { number, args: [0; 6] };
    call.args[..args.len()].copy_from_slice(args);
    let before = w.k.before_call(&call, [0, 0], &mut w.memory);
    (before, before == Before::Proceed && w.k.after_call(&call, result, &mut w.memory))
}

/// Opens a file as descriptor 5.
fn open(w: &mut World, path: &str, flags: u64) -> (Before, bool) {
    w.text(100, &format!("{path}\0"));
    make(w, 1, nr::OPEN, &[100, flags], 5)
}

fn arm(w: &mut World, effect: Effect, after: &str, before: &str) -> usize {
    let parse = |text| Operation::parse(text).unwrap_or(Operation::NONE);
    let trigger = Trigger { effect, after: parse(after), before: parse(before), caller: 0, mean: 50_000_000 };
    assert_eq!(Trigger::from_bytes(&trigger.to_bytes()), trigger);
    w.k.arm_trigger(0, trigger) as usize
}

fn sites(w: &World) -> Vec<String> {
    let mut sites: Vec<_> = w.k.sites().map(|tally| format!("{} x{}", tally.site, tally.count)).collect();
    sites.sort();
    sites
}

#[test]
fn the_parts_of_names_that_vary_are_masked() {
    for (name, masked) in [
        ("0000000000000002-00000000000a1f3c.wal", "*-*.wal"),
        ("log.100000001", "log.*"),
        ("segment12.idx", "segment*.idx"),
        ("db.tmp.aZxQwe", "db.tmp.*"),
        ("tmpkqzvbw", "tmp*"),
        ("db", "db"),
        ("MANIFEST", "MANIFEST"),
        ("a b>`", "a?b??"),
    ] {
        let operation = Operation { verb: Verb::Write, name: Name::masked(name.as_bytes()) };
        assert_eq!(operation.to_string(), format!("write {masked}"));
        assert_eq!(Operation::parse(&operation.to_string()), Some(operation), "{name}");
    }
}

#[test]
fn sites_follow_files_through_duplicates_and_renames() {
    simulate(&[0, address::HARNESS], |w| {
        open(w, "data/7.tmp", TRUNCATING);
        make(w, 1, nr::DUP, &[5], 6);
        make(w, 1, nr::CLOSE, &[5], 0);
        for descriptor in [6, 6, 6, 5, 2] {
            make(w, 1, nr::WRITE, &[descriptor], 1);
        }
        w.text(200, "data/wal\0");
        make(w, 1, nr::RENAME, &[100, 200], 0);
        make(w, 1, nr::FSYNC, &[6], 0);
        open(w, "/dev/null", TRUNCATING);
        make(w, 1, nr::WRITE, &[5], 1);
        make(w, 2, nr::UNLINK, &[200], 0);
        let expected = [
            "rename *.tmp > flush wal x1",
            "truncate *.tmp > write *.tmp x1",
            "truncate *.tmp x1",
            "write *.tmp > rename *.tmp x1",
            "write *.tmp > write *.tmp x2",
        ];
        assert_eq!(sites(w), expected);
    });
}

#[test]
fn a_frozen_node_runs_again_when_its_trigger_is_disarmed() {
    simulate(&[0, 0, 1], |w| {
        let slot = arm(w, Effect::Freeze, "truncate state", "write");
        open(w, "other", TRUNCATING);
        assert_eq!(make(w, 1, nr::WRITE, &[5], 1).0, Before::Proceed);
        open(w, "state", TRUNCATING);
        assert_eq!(w.k.hit_of(slot), None);
        assert_eq!(make(w, 1, nr::WRITE, &[5], 1).0, Before::Held);
        assert_eq!(w.k.hit_of(slot).unwrap().before.to_string(), "write state");
        assert!((0..50).all(|_| w.k.pick() == Some(3)));
        w.k.disarm_trigger(slot);
        assert!((0..50).any(|_| w.k.pick() == Some(1)));
    });
}

#[test]
fn a_trigger_holds_one_thread_after_its_call_or_fails_the_call() {
    simulate(&[0, 0], |w| {
        open(w, "state", 0);
        arm(w, Effect::NoSpace, "", "flush state");
        assert_eq!(make(w, 1, nr::FSYNC, &[5], 0).0, Before::Fail(errno::ENOSPC));
        arm(w, Effect::Hold, "flush", "");
        assert_eq!(make(w, 1, nr::FSYNC, &[5], errno::EIO), (Before::Proceed, false), "it has failed");
        assert_eq!(make(w, 1, nr::FSYNC, &[5], 0), (Before::Proceed, true));
        assert!((0..50).all(|_| w.k.pick() == Some(2)));
    });
}

/// The hits of random triggers at a site that comes 200 times as often as another one.
fn hits_of_frequent_and_rare(w: &mut World) -> [u64; 2] {
    open(w, "log", 0);
    let mut slot = arm(w, Effect::InputOutput, "", "");
    for n in 0..40_000 {
        w.k.now += 100_000;
        if make(w, 1, if n % 200 == 0 { nr::FSYNC } else { nr::WRITE }, &[5], 0).0 != Before::Proceed {
            w.k.disarm_trigger(slot);
            slot = arm(w, Effect::InputOutput, "", "");
        }
    }
    let hits = |name: &str| w.k.sites().find(|tally| tally.site.to_string() == name).unwrap().hits;
    [hits("write log > write log"), hits("write log > flush log")]
}

#[test]
fn rare_sites_are_hit_about_as_often_as_frequent_ones() {
    simulate(&[0], |w| {
        let [frequent, rare] = hits_of_frequent_and_rare(w);
        assert!(frequent >= 10 && 2 * rare >= frequent, "{frequent} {rare}");
    });
}

#[test]
fn a_site_of_weight_zero_is_never_hit() {
    simulate(&[0], |w| {
        w.k.points.sites.weigh(key_of("write log > flush log"), 0);
        let [frequent, rare] = hits_of_frequent_and_rare(w);
        assert!(frequent >= 10 && rare == 0, "{frequent} {rare}");
    });
}

#[test]
fn only_a_complete_chain_of_frames_identifies_a_caller() {
    simulate(&[0], |w| {
        w.memory.answer = errno::EINVAL;
        let mut digest = |outer: [u64; 2]| {
            w.memory.put_u64(0x5000, &[0x5100, 0x40_1234]);
            w.memory.put_u64(0x5100, &outer);
            caller::digest([0x4f00, 0x5000], &mut w.memory)
        };
        let known = digest([0, 0x40_2222]);
        assert_ne!(known, 0);
        assert_eq!(known, digest([0, 0x7f40_2222]), "loaded elsewhere");
        assert_ne!(known, digest([0, 0x40_2230]));
        assert_eq!(digest([0x5000, 0x40_2222]), 0, "a cycle");
        w.memory.answer = errno::EFAULT;
        assert_eq!(caller::digest([0x4f00, 0x5000], &mut w.memory), 0);
    });
}

#[test]
fn only_written_files_are_read_at_sites_and_only_a_named_trigger_fails_them() {
    simulate(&[0], |w| {
        open(w, "module.py", 0);
        make(w, 1, nr::READ, &[5], 1);
        open(w, "state", TRUNCATING);
        make(w, 1, nr::WRITE, &[5], 1);
        open(w, "state", 0);
        let any = arm(w, Effect::InputOutput, "", "");
        let reads = |w: &mut World| {
            Vec::from_iter((0..100).map(|_| {
                w.k.now += 10_000_000;
                make(w, 1, nr::PREAD64, &[5], 1).0
            }))
        };
        assert!(reads(w).iter().all(|it| *it == Before::Proceed));
        w.k.disarm_trigger(any);
        arm(w, Effect::InputOutput, "", "read");
        assert!(reads(w).contains(&Before::Fail(errno::EIO)));
        make(w, 1, nr::FSYNC, &[5], 0);
        let expected = [
            "open state x1",
            "read state x200",
            "truncate state > write state x1",
            "truncate state x1",
            "write state > flush state x1",
        ];
        assert_eq!(sites(w), expected);
    });
}
