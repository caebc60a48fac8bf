//! The documented behaviour of each network fault.

use std::time::Duration;

use squall_cluster::{Delay, DelayShape, LinkPolicy, Loss};

use crate::Network;
use crate::traffic::Traffic;

const COUNT: u64 = 2000;

/// Panics if the network breaks the contract.
pub fn check(net: &mut impl Network) {
    cut(net);
    loss(net);
    delay_distributions(net);
    delay_keeps_order(net);
    reorder(net);
    duplicate(net);
    corrupt(net);
    bandwidth(net);
    let healed = steady(net, LinkPolicy::default());
    assert!(healed.numbers.into_iter().eq(0..COUNT), "a healed link must deliver each packet once");
    assert!(healed.millis.iter().all(|millis| *millis <= 1), "a healed link must not delay packets");
}

fn steady(net: &mut impl Network, policy: LinkPolicy) -> Traffic {
    Traffic::send(net, policy, COUNT, 1, 8)
}

fn delayed(mean: u64, jitter: u64, shape: DelayShape) -> LinkPolicy {
    let [mean, jitter] = [mean, jitter].map(Duration::from_millis);
    LinkPolicy { delay: Some(Delay { mean, jitter, shape }), ..LinkPolicy::default() }
}

#[track_caller]
fn near(measured: f64, expected: f64, tolerance: f64) {
    assert!((measured - expected).abs() <= tolerance, "expected {expected} ± {tolerance}, got {measured}");
}

fn share(packets: u64) -> f64 {
    packets as f64 / COUNT as f64
}

fn cut<N: Network>(net: &mut N) {
    let before = net.counters();
    net.set(LinkPolicy::cut());
    assert_eq!(net.counters(), before, "a cut must count only packets that were sent");
    let traffic = steady(net, LinkPolicy::cut());
    assert_eq!((traffic.arrived(), traffic.counted(|c| c.cut)), (0, COUNT));
    net.set(delayed(5, 0, DelayShape::Uniform));
    net.send(0, b"sent");
    net.set(LinkPolicy::cut());
    net.send(1, b"back");
    net.advance(Duration::from_millis(10));
    assert_eq!(net.receive(0), Some(b"back".to_vec()), "a cut must affect only one direction");
    assert_eq!(net.receive(1).is_none(), N::CUT_DROPS_IN_FLIGHT);
}

fn loss(net: &mut impl Network) {
    let lossy = |share, burst| LinkPolicy { loss: Some(Loss { share, burst }), ..LinkPolicy::default() };
    // Independent losses also form runs, and a high share needs longer bursts than requested.
    for (lost, burst, run) in [(0.2, 1.0, 1.25), (0.4, 4.0, 4.0), (0.9, 2.0, 9.0)] {
        let traffic = steady(net, lossy(lost, burst));
        let missing = COUNT - traffic.arrived();
        assert_eq!(traffic.counted(|c| c.lost), missing);
        near(share(missing), lost, 0.07);
        let runs = traffic.numbers.windows(2).filter(|pair| pair[1] > pair[0] + 1).count();
        near(missing as f64 / runs as f64, run, run * 0.2);
    }
    assert_eq!(steady(net, lossy(1.0, 3.0)).arrived(), 0);
}

fn delay_distributions(net: &mut impl Network) {
    // The 10th, 50th and 95th percentiles, in jitters from the mean.
    for (shape, percentiles) in [
        (DelayShape::Uniform, [-0.8, 0.0, 0.9]),
        (DelayShape::Normal, [-1.28, 0.0, 1.64]),
        (DelayShape::Pareto, [-2.48, -1.28, 4.0]),
    ] {
        // The gap is so long that no packet waits for the one before it.
        let mut traffic = Traffic::send(net, delayed(50, 10, shape), 500, 70, 8);
        assert_eq!((traffic.arrived(), traffic.counted(|c| c.delayed)), (500, 500));
        traffic.millis.sort_unstable();
        for (rank, jitters) in [50, 250, 475].into_iter().zip(percentiles) {
            near(traffic.millis[rank] as f64, 50.5 + 10.0 * jitters, 3.5);
        }
    }
}

fn delay_keeps_order(net: &mut impl Network) {
    // With a mean of 0, half of the packets draw no delay.
    for (mean, jitter) in [(10, 10), (0, 2)] {
        let traffic = steady(net, delayed(mean, jitter, DelayShape::Uniform));
        assert!(
            traffic.numbers.into_iter().eq(0..COUNT),
            "a delay of {mean} ± {jitter} ms must keep the order"
        );
    }
}

fn reorder(net: &mut impl Network) {
    let traffic = steady(net, LinkPolicy { reorder: 0.25, ..delayed(10, 0, DelayShape::Uniform) });
    let early = traffic.millis.iter().filter(|millis| **millis <= 1).count() as u64;
    assert_eq!((traffic.arrived(), traffic.counted(|c| c.reordered)), (COUNT, early));
    assert!(!traffic.numbers.is_sorted());
    near(share(early), 0.25, 0.04);
}

fn duplicate(net: &mut impl Network) {
    let mut traffic = steady(net, LinkPolicy { duplicate: 0.25, ..delayed(5, 5, DelayShape::Uniform) });
    let copies = traffic.arrived() - COUNT;
    assert_eq!(traffic.counted(|c| c.duplicated), copies);
    near(share(copies), 0.25, 0.04);
    traffic.numbers.dedup();
    assert!(traffic.numbers.into_iter().eq(0..COUNT), "a copy must follow its original immediately");
}

fn corrupt<N: Network>(net: &mut N) {
    for corrupt_undetected in [false, true] {
        let traffic = steady(net, LinkPolicy { corrupt: 0.25, corrupt_undetected, ..LinkPolicy::default() });
        let corrupted = traffic.counted(|c| c.corrupted);
        near(share(corrupted), 0.25, 0.04);
        if corrupt_undetected && N::DELIVERS_CORRUPTED {
            let flipped: u32 =
                (0..COUNT).zip(&traffic.numbers).map(|(sent, got)| (sent ^ got).count_ones()).sum();
            assert_eq!((traffic.arrived(), u64::from(flipped)), (COUNT, corrupted));
        } else {
            assert_eq!(traffic.arrived(), COUNT - corrupted);
            assert!(traffic.numbers.is_sorted(), "the other packets must be intact");
        }
    }
}

fn bandwidth<N: Network>(net: &mut N) {
    // Each packet takes 5 ms. The queue holds 200 ms of them, in addition to the one being sent.
    let policy = LinkPolicy { rate_bytes: Some(200_000), ..LinkPolicy::default() };
    let traffic = Traffic::send(net, policy, 60, 0, 1000 - N::HEADER_BYTES);
    assert_eq!(traffic.numbers, Vec::from_iter(0..41));
    assert_eq!((traffic.counted(|c| c.delayed), traffic.counted(|c| c.overflowed)), (41, 19));
    for (number, millis) in traffic.numbers.iter().zip(&traffic.millis) {
        near(*millis as f64, 5.0 * (number + 1) as f64, 1.0);
    }
}
