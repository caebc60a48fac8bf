use super::*;
use crate::testing::simulate;
use crate::{errno, numbers as nr};

#[test]
fn harmless_rows_answer_and_unsupported_calls_are_recorded() {
    simulate(&[0], |w| {
        assert_eq!(w.done(1, nr::RSEQ, &[]), errno::ENOSYS);
        assert!(w.k.uses.all().is_empty());
        for _ in 0..2 {
            assert_eq!(w.done(1, nr::PTRACE, &[]), errno::ENOSYS);
        }
        assert_eq!(w.k.harmless(nr::READ, "a flag without a row"), errno::EINVAL);
        let [call, flag] = w.k.uses.all() else { panic!("{:?}", w.k.uses.all()) };
        assert_eq!((call.call, call.count), (nr::PTRACE, 2));
        assert_eq!(flag.detail.bytes(), b"a flag without a row");
    });
}
