//! Programs about registers, signal frames and single-stepping. What they print must be the same on Linux.
#![allow(clippy::unwrap_used, reason = "a program that panics fails its test")]

use std::hint::black_box;
use std::sync::atomic::Ordering::SeqCst;
use std::sync::atomic::{AtomicBool, AtomicU64};
use std::thread;
use std::time::Duration;

use crate::arch;

pub static PROGRAMS: &[(&str, fn())] = &[
    ("registers", registers),
    ("stackless_exit", stackless_exit),
    ("unwinding", unwinding),
    ("structures", structures),
    ("busy_loops", busy_loops),
    ("computing", computing),
];

/// The first call of a site traps, and later ones take its patch.
fn registers() {
    let keeps = |seed: u64| {
        (0..20).all(|round| {
            let before: [u64; 64] =
                std::array::from_fn(|at| ((seed + round) << 8 | at as u64).wrapping_mul(!0 / 7));
            let mut after = before;
            arch::through_registers(&mut after);
            before == after
        })
    };
    let threads = [100, 200, 300].map(|seed| thread::spawn(move || keeps(seed)));
    println!("{:?}", threads.map(|thread| thread.join().unwrap()));
}

fn stackless_exit() {
    extern "C" fn run(_: *mut libc::c_void) -> *mut libc::c_void {
        const LEN: usize = 1 << 16;
        let (access, kind) = (libc::PROT_READ | libc::PROT_WRITE, libc::MAP_PRIVATE | libc::MAP_ANONYMOUS);
        // SAFETY: the mapping is new.
        unsafe {
            arch::unmap_stack_and_exit(
                libc::mmap(std::ptr::null_mut(), LEN, access, kind, -1, 0) as u64,
                LEN as u64,
            )
        }
    }
    for _ in 0..3 {
        let mut thread = 0;
        // SAFETY: the thread gets no argument, and is joined once.
        println!("{}", unsafe {
            libc::pthread_create(&raw mut thread, std::ptr::null(), run, std::ptr::null_mut());
            libc::pthread_join(thread, std::ptr::null_mut())
        });
    }
}

/// Cancelling a thread unwinds its stack from a signal handler like this.
fn unwinding() {
    static DEPTH: AtomicU64 = AtomicU64::new(0);
    fn depth() -> u64 {
        let mut addresses = [std::ptr::null_mut(); 200];
        // SAFETY: the length is that of the array.
        unsafe { libc::backtrace(addresses.as_mut_ptr(), addresses.len() as i32) as u64 }
    }
    extern "C" fn handler(_: i32) {
        DEPTH.store(depth(), SeqCst);
    }
    let outside = depth();
    for _ in 0..3 {
        // SAFETY: the unwinder is loaded already, so the handler allocates nothing.
        unsafe {
            libc::signal(libc::SIGUSR1, handler as *const () as usize);
            libc::raise(libc::SIGUSR1);
        }
        println!("{}", DEPTH.swap(0, SeqCst) > outside);
    }
}

/// Structures and flags whose layout depends on the processor. Nothing may be written behind a structure.
fn structures() {
    use std::os::unix::fs::OpenOptionsExt as _;
    // SAFETY: the structures have only integers, and each call gets its own.
    unsafe {
        let mut stat: (libc::stat, [u8; 32]) = (std::mem::zeroed(), [7; 32]);
        libc::stat(c"/dev/null".as_ptr(), &raw mut stat.0);
        println!(
            "{:o} {} {:x} {} {:?}",
            stat.0.st_mode, stat.0.st_nlink, stat.0.st_rdev, stat.0.st_size, stat.1
        );
        let mut about: (libc::semid_ds, [u8; 32]) = (std::mem::zeroed(), [7; 32]);
        let set = libc::semget(libc::IPC_PRIVATE, 3, 0o640);
        libc::semctl(set, 0, libc::IPC_STAT, &raw mut about.0);
        println!("{:o} {} {:?}", about.0.sem_perm.mode, about.0.sem_nsems, about.1);
        libc::semctl(set, 0, libc::IPC_RMID);
    }
    for (path, flags) in
        [("/proc/self/exe", libc::O_NOFOLLOW), ("/bin/sh", libc::O_DIRECTORY), ("/", libc::O_DIRECTORY)]
    {
        let opened = std::fs::File::options().read(true).custom_flags(flags).open(path);
        println!("{:?}", opened.err().map(|error| error.raw_os_error()));
    }
    println!("{:?}", nix::sys::utsname::uname().unwrap().machine());
}

/// Threads that wait without system calls: with loads, and with atomic exchanges.
pub fn busy_loops() {
    static LOCKED: AtomicBool = AtomicBool::new(true);
    static READY: AtomicBool = AtomicBool::new(false);
    let spinner = thread::spawn(|| {
        while !READY.load(SeqCst) {
            std::hint::spin_loop();
        }
        while LOCKED.swap(true, SeqCst) {}
    });
    for (flag, value) in [(&READY, true), (&LOCKED, false)] {
        thread::sleep(Duration::from_micros(300));
        flag.store(value, SeqCst);
    }
    println!("{}", spinner.join().is_ok());
}

/// A thread that makes no calls for long is single-stepped now and then, which must not change what it computes.
fn computing() {
    let (sum, mut state, mut real) = (AtomicU64::new(0), 1_u64, 0.5_f64);
    for _ in 0..4000 {
        let mut numbers: [u64; 32] = std::array::from_fn(|_| {
            state = state.wrapping_mul(0x5851_f42d_4c95_7f2d).wrapping_add(1);
            state >> 20
        });
        numbers.sort_unstable();
        for number in black_box(numbers) {
            real = (real + number as f64).sin();
            sum.fetch_add(number ^ real.to_bits() >> 30, SeqCst);
        }
    }
    println!("{}", sum.into_inner());
}

/// Prints how far the processor's counter moves during a long sleep.
pub fn counter() {
    let before = arch::counter();
    thread::sleep(Duration::from_secs(1000));
    println!("{}", arch::counter() - before);
}
