//! Tells the messages of errors apart, so that a frequent one, with another value each time, does not crowd out a rare one.

/// Words after which a number names an error, and does not count or measure something.
const BEFORE_CODES: [&str; 8] = ["call", "code", "errno", "error", "http", "signal", "sqlstate", "status"];

/// The different messages so far, each as its [`Wordings::words`].
#[derive(Debug, Default)]
pub struct Wordings(Vec<Vec<String>>);

impl Wordings {
    /// Whether two lists of [`Wordings::words`] may differ only in a value.
    pub fn are_alike<T: PartialEq>(one: &[T], other: &[T]) -> bool {
        let differences = one.iter().zip(other).filter(|(a, b)| a != b).count();
        one.first() == other.first()
            && differences + one.len().abs_diff(other.len()) <= (one.len() / 5).max(1)
    }

    /// Whether a number after this word tells one error from another.
    pub fn precedes_code(word: &str) -> bool {
        BEFORE_CODES.iter().any(|it| it.eq_ignore_ascii_case(word))
    }

    /// The class with which a message begins, and its words. Of those with digits, only codes are kept.
    pub fn words(message: &str) -> Vec<String> {
        // A class may have digits, as in `sqlite3.Error`.
        let class = message.split(':').next().unwrap_or_default().replace(|c: char| c.is_ascii_digit(), "");
        let all = Vec::from_iter(message.split(|c: char| !c.is_alphanumeric()).filter(|it| !it.is_empty()));
        let is_kept = |at: &usize| {
            !all[*at].contains(|c: char| c.is_ascii_digit())
                || *at > 0 && Wordings::precedes_code(all[at - 1])
        };
        [class].into_iter().chain((0..all.len()).filter(is_kept).map(|at| all[at].to_owned())).collect()
    }

    /// The number of this message among the different ones, counted from 0. `None` if it is new, and there are `most` already.
    /// Until a class has half as many, any word tells its messages apart. Further ones must differ in several.
    pub fn number(&mut self, message: &str, most: usize) -> Option<usize> {
        let words = Wordings::words(message);
        let of_class = || self.0.iter().enumerate().filter(|(_, it)| it[0] == words[0]);
        let is_crowded = of_class().count() >= most / 2;
        let alike = || of_class().filter(|_| is_crowded).find(|it| Wordings::are_alike(it.1, &words));
        if let Some((number, _)) = of_class().find(|(_, it)| **it == words).or_else(alike) {
            return Some(number);
        }
        (self.0.len() < most).then(|| {
            self.0.push(words);
            self.0.len() - 1
        })
    }

    /// How many different messages there were.
    pub fn count(&self) -> usize {
        self.0.len()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn values_take_little_room_and_another_sentence_gets_its_own() {
        let mut seen = Wordings::default();
        let numbers = [
            "Failed: status 429 for request 3fa9",
            "Failed: status 429 for request b7c",
            "Failed: status 429 for request abc",
            "Failed: status 429 for request def",
            "Failed: status 429 for request fed",
            "Failed: the server stored another value",
            "KeyError: 7",
            "Failed: status 500 for a request that was fine",
            "TypeError: none",
            "KeyError: 8",
        ]
        .map(|it| seen.number(it, 6));
        assert_eq!(numbers.map(|it| it.unwrap_or(9)), [0, 0, 1, 2, 0, 3, 4, 5, 9, 4]);
        for pair in
            [["E: error 1050", "E: error 1194"], ["E: no a/1.idx", "E: no b/1.idx"], ["E: a; b", "E: a; c"]]
        {
            assert_ne!(Wordings::words(pair[0]), Wordings::words(pair[1]));
        }
    }
}
