//! Tells the messages of errors apart, so that a frequent one, with another value each time, does not crowd out a rare one.

/// So many messages of a class are told apart by any word. Further ones must differ in several.
const EXACT_MAX: usize = 3;

/// The different messages so far, as their words without digits.
#[derive(Debug, Default)]
pub struct Wordings(Vec<Vec<String>>);

fn are_alike(one: &[String], other: &[String]) -> bool {
    let differences = one.iter().zip(other).filter(|(a, b)| a != b).count();
    differences + one.len().abs_diff(other.len()) <= (one.len() / 5).max(1)
}

impl Wordings {
    /// The number of this message among the different ones, counted from 0. It begins with the class of its error.
    /// `None` if it is new, and there are `most` already.
    pub fn number(&mut self, message: &str, most: usize) -> Option<usize> {
        let words = message.split(|c: char| c.is_whitespace() || ",;=\"'()[]{}".contains(c));
        let words = words.filter(|it| !it.is_empty() && !it.contains(|c: char| c.is_ascii_digit()));
        // A class may have digits, as in `sqlite3.Error`.
        let class = message.split(':').next().unwrap_or_default().replace(|c: char| c.is_ascii_digit(), "");
        let words = Vec::from_iter([class].into_iter().chain(words.map(str::to_owned)));
        let of_class = || self.0.iter().enumerate().filter(|(_, it)| it[0] == words[0]);
        let alike =
            || of_class().filter(|_| of_class().count() >= EXACT_MAX).find(|it| are_alike(it.1, &words));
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
            "TypeError: none",
            "KeyError: 8",
        ]
        .map(|it| seen.number(it, 5));
        assert_eq!(numbers.map(|it| it.unwrap_or(9)), [0, 0, 1, 2, 0, 3, 4, 9, 4]);
    }
}
