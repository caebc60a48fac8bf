//! Keeps secrets out of an export: those of the description, and the passwords in the files that it copies.

use std::collections::BTreeSet;

use squall_campaign::internal::masked;

/// The endings of the names of settings whose values are secret. The last two also name methods and kinds, such as `auth: md5`.
const NAMES: [&str; 9] =
    ["password", "passwd", "pass", "passphrase", "secret", "token", "_pw", "auth", "key"];
const AMBIGUOUS: usize = 2;
/// A shorter value would match all over a log.
const BYTES_MIN: usize = 6;
/// In these files a word without quotes is the name of a variable.
const SOURCE_CODE: [&str; 8] = ["py", "js", "mjs", "cjs", "ts", "rb", "lua", "go"];

/// The passwords that were found in files.
#[derive(Default)]
pub(super) struct Secrets(BTreeSet<String>);

impl Secrets {
    /// Adds the values of lines such as `requirepass VALUE` or `password = "VALUE"` in a file with this ending.
    pub fn add_settings(&mut self, text: &str, ending: &str) {
        let needs_quotes = SOURCE_CODE.contains(&ending);
        self.0.extend(text.lines().filter_map(|line| setting(line, needs_quotes)).map(str::to_owned));
    }

    /// Text with an `x` for each byte of a secret. Unlike asterisks, these are a valid value in any language, so the system
    /// still runs.
    pub fn blanked(&self, bytes: &[u8]) -> Vec<u8> {
        let Ok(text) = std::str::from_utf8(bytes) else { return bytes.to_owned() };
        let known = masked(text);
        let blank = |(byte, known): (&u8, u8)| if *byte == known { known } else { b'x' };
        let mut blanked = Vec::from_iter(bytes.iter().zip(known.bytes()).map(blank));
        for (at, value) in self.0.iter().flat_map(|value| text.match_indices(value)) {
            blanked[at..at + value.len()].fill(b'x');
        }
        blanked
    }
}

fn setting(line: &str, needs_quotes: bool) -> Option<&str> {
    let line = line.trim_start_matches([' ', '\t', '#', ';', '-', '"', '\'']);
    let line = ["export ", "local ", "const "].iter().find_map(|it| line.strip_prefix(it)).unwrap_or(line);
    let (name, rest) = line.split_at(line.find(|c: char| !c.is_alphanumeric() && !"_-.".contains(c))?);
    let place = NAMES.iter().position(|ending| name.to_lowercase().ends_with(ending))?;
    let rest = rest.strip_prefix(['"', '\'']).unwrap_or(rest);
    let rest = rest.strip_prefix([' ', '\t', ':', '='])?.trim_start_matches([' ', '\t', ':', '=']);
    let quoted = ['"', '\''].into_iter().find_map(|mark| Some(rest.strip_prefix(mark)?.split_once(mark)?.0));
    let bare = rest.split(" #").next()?.trim_end();
    let value = quoted.or((!needs_quotes && !bare.contains([' ', '('])).then_some(bare))?;
    let is_word = place >= NAMES.len() - AMBIGUOUS
        && value.bytes().all(|it| it.is_ascii_lowercase() || b"-_:".contains(&it));
    let is_reference = value.starts_with(['$', '/', '.', '<']) || value.contains('{');
    (value.len() >= BYTES_MIN && !is_word && !is_reference).then_some(value)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn blanked(text: &str, ending: &str) -> String {
        let mut secrets = Secrets::default();
        secrets.add_settings(text, ending);
        String::from_utf8(secrets.blanked(text.as_bytes())).unwrap()
    }

    #[test]
    fn passwords_of_settings_are_blanked_wherever_they_stand() {
        assert_eq!(
            blanked("requirepass Lemon-1\nmasterauth Kiwi-22\n# password=plumtree\nuser a >Lemon-1", "conf"),
            "requirepass xxxxxxx\nmasterauth xxxxxxx\n# password=xxxxxxxx\nuser a >xxxxxxx"
        );
        assert_eq!(blanked("  \"apiKey\": \"A1b2C3d4\",", "json"), "  \"apiKey\": \"xxxxxxxx\",");
        assert_eq!(blanked("PASSWORD = 'sword fish'", "py"), "PASSWORD = 'xxxxxxxxxx'");
    }

    #[test]
    fn methods_variables_and_paths_stay() {
        let settings = "auth: password\nkey = orders\nssl_key /etc/a.pem\npassword: ${DB_PASSWORD}\npass 1";
        assert_eq!(blanked(settings, "conf"), settings);
        assert_eq!(blanked("password = settings.DB_PW", "py"), "password = settings.DB_PW");
    }
}
