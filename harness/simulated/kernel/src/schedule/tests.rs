use std::vec::Vec;

use super::*;
use crate::arch::SAMPLES;
use crate::testing::{World, simulate};
use crate::{Program as _, errno};

fn enter(w: &mut World, number: u64) -> bool {
    w.k.enter(&Call { number, args: [2, 0, 0, 0, 0, 0] })
}

#[test]
fn a_log_line_takes_no_time_but_a_loop_of_them_does() {
    simulate(&[0], |w| {
        w.k.current = 1;
        let begun = w.k.now;
        assert!((0..DISCOUNTS_MAX).all(|_| !enter(w, nr::WRITE)));
        assert_eq!(w.k.now, begun);
        enter(w, nr::WRITE);
        assert_eq!(w.k.now, begun + CALL_COST);
    });
}

#[test]
fn a_loop_of_clock_reads_does_not_delay_other_hosts() {
    simulate(&[0, 1], |w| {
        w.k.current = 1;
        w.k.resume();
        let begun = w.k.now;
        while !enter(w, nr::CLOCK_GETTIME) {}
        assert!(w.k.now - begun < 1_100_000);
        assert!((0..100).all(|_| w.k.pick() == Some(2)), "the reader is stalled");
    });
}

#[test]
fn stalls_take_about_half_of_the_time_and_end_with_their_schedule() {
    simulate(&[0], |w| {
        w.k.current = 1;
        let begun = w.k.now;
        w.k.begin_schedule(0, Mode::Stall as u64, 10_000_000);
        for _ in 0..20_000 {
            w.k.now += 20_000;
            enter(w, nr::STAT);
            assert_eq!(w.k.pick(), Some(1));
        }
        let share = w.k.scheduled(0)[2] as f64 / (w.k.now - begun) as f64;
        assert!((0.4..0.52).contains(&share), "{share}");
        let stalls = w.k.scheduled(0)[0];
        while w.k.scheduled(0)[0] == stalls {
            enter(w, nr::STAT);
        }
        let now = w.k.now;
        w.k.end_schedule(0, Mode::Stall as u64);
        assert_eq!((w.k.pick(), w.k.now), (Some(1), now));
    });
}

#[test]
fn the_first_thread_by_priority_runs_until_it_yields() {
    simulate(&[0, 0, 0], |w| {
        w.k.current = 1;
        w.k.begin_schedule(0, Mode::Priorities as u64, 1000);
        let mut order = Vec::new();
        for _ in 0..3 {
            let first = w.k.pick().unwrap();
            assert!(!order.contains(&first) && (0..20).all(|_| w.k.pick() == Some(first)));
            order.push(first);
            w.k.current = first as u16;
            enter(w, nr::SCHED_YIELD);
        }
    });
}

#[test]
fn a_compiler_of_the_jvm_runs_as_soon_as_it_is_woken() {
    simulate(&[0], |w| {
        w.k.current = 1;
        let thread = w.k.clone_thread(0, 0).unwrap();
        let wake = Call { number: nr::FUTEX, args: [8, 129, 1, 0, 0, 0] };
        for (name, first) in [("C1 CompilerThre", true), ("worker", false)].repeat(10) {
            w.k.set_name(thread, name.as_bytes());
            assert_eq!(w.call(thread, nr::FUTEX, &[8, 128, 0, 0]), crate::Step::Wait);
            assert_eq!(w.done(1, nr::FUTEX, &wake.args), 1);
            assert_eq!(w.k.after_call(&wake, 1, &mut w.memory), first);
            assert!(!first || w.k.pick() == Some(thread));
        }
    });
}

/// Probes a thread whose register goes through `states`. Returns the state in which it is preempted.
fn probed(w: &mut World, states: impl Iterator<Item = u64>) -> Option<u64> {
    (w.k.current, w.memory.answer) = (1, errno::EINVAL);
    w.k.end_stepping();
    assert!(w.k.begins_probe());
    for state in states {
        let at = Position { rip: 0x5000, general: [state; 16], ..Position::default() };
        if w.memory.text_begins(0x5000, SAMPLES.count) {
            let count = (w.memory.u32(state) + 1) % w.memory.u32(0x5100);
            w.memory.put_u32(state, &[count]);
        }
        match w.k.stepped(&at, &mut w.memory) {
            Stepped::Continue => {}
            Stepped::Release => return None,
            Stepped::Preempt => return Some(state),
        }
    }
    None
}

#[test]
fn a_spin_is_preempted_in_one_state_wherever_it_was_interrupted() {
    simulate(&[0], |w| {
        w.memory.write(0x5000, SAMPLES.nothing);
        let states: Vec<_> = (0..7).map(|start| probed(w, (start..).map(|n| n % 7))).collect();
        assert!(states[0].is_some() && states.iter().all(|state| *state == states[0]), "{states:?}");
        let hash = w.k.hash;
        assert_eq!(probed(w, 0..), None, "it computes");
        w.memory.write(0x5000, SAMPLES.count);
        w.memory.put_u32(0x5100, &[u32::MAX]);
        assert_eq!(probed(w, core::iter::repeat(0x6000)), None, "it counts in memory");
        assert_eq!(w.k.hash, hash);
        w.memory.put_u32(0x5100, &[2]);
        assert!(probed(w, core::iter::repeat(0x6000)).is_some(), "the count goes up and down");
        assert!(!w.k.has_counted_spin());
        w.memory.write(0x5000, SAMPLES.tally);
        assert!(probed(w, core::iter::repeat(0x6000)).is_some() && w.k.has_counted_spin());
    });
}

#[test]
fn a_long_cycle_is_found_by_a_later_probe_in_the_same_state() {
    simulate(&[0], |w| {
        w.memory.write(0x5000, SAMPLES.nothing);
        let mut found = |start: u64| {
            w.k.calls += 1;
            (1..=8).find_map(|attempt| Some((attempt, probed(w, (start..).map(|n| n % 1000))?)))
        };
        let first = found(0);
        assert!(matches!(first, Some((8, _))), "{first:?}");
        assert_eq!(found(617), first.map(|(_, state)| (1, state)), "the length is remembered");
    });
}
