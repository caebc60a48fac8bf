//! A program that takes no arguments, and a case that loses the failure of its thread.

fn main() {
    assert_eq!(std::env::args().len(), 1);
}

#[test]
fn spawns() {
    let _ = std::thread::spawn(|| panic!("lost in thread")).join();
}
