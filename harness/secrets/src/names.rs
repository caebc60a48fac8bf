//! What the name of a variable, an option, a setting or a file says about its value.

/// Names with these endings hold a secret, whatever it looks like.
const ENDINGS: &str = "password passwd passphrase pass secret token credential credentials apikey secretkey accesskey privatekey";
/// The same for these last words, which are too short to be matched within a word.
const LAST_WORDS: &str = "pw pwd psk";
/// Endings that only look like those above.
const FALSE_ENDINGS: &str = "bypass compass proxypass cgipass uwsgipass grpcpass";
/// Names with these endings hold a secret or a method, as in `auth: md5`. So do those with these last words.
const AMBIGUOUS_ENDINGS: &str = "key auth";
const AMBIGUOUS_WORDS: &str = "salt pepper authorization";
/// Names with these parts may have to do with a secret.
const PARTS: &str = "pass secret token key credential _pw";
/// Last words that say what a value is, and that it is no secret.
const SETTINGS: &str = "env environment stage mode profile level format driver backend adapter engine provider \
    host hostname server domain region zone timezone tz lang locale name user username db database schema table keyspace \
    queue topic bucket namespace prefix dir folder path file method type algorithm policy strategy enabled module service class id";
/// Those of them that also say so after a word such as `TOKEN`.
const ABOUT_SECRETS: &str =
    "dir folder path file method type algorithm policy strategy enabled prefix name mode format";
/// Words that make a `key` that of a table, a cache or a message.
const KINDS_OF_KEYS: &str = "sort partition shard primary foreign cache routing lock leader queue stream counter redis row group idempotency";

/// How strongly a name suggests a secret.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Hint {
    None,
    /// As `keys` or `keyspace`.
    Related,
    /// As `SIGNING_KEY`, `TOKEN_OF_BOT` or `sort_key`.
    Ambiguous,
    /// As `DB_PASSWORD`.
    Certain,
}

/// The words of `dbPassword2`, `DB_PASSWORD` or `db.password`, in lower case.
fn words(name: &str) -> Vec<String> {
    let (mut spaced, mut previous) = (String::new(), ' ');
    for letter in name.chars() {
        spaced.extend((previous.is_lowercase() && letter.is_uppercase()).then_some(' '));
        spaced.push(if letter.is_alphabetic() { letter.to_ascii_lowercase() } else { ' ' });
        previous = letter;
    }
    spaced.split_whitespace().map(str::to_owned).collect()
}

fn ends_in(words: &[String], list: &str) -> bool {
    words.last().is_some_and(|last| list.split(' ').any(|word| word == last))
}

impl Hint {
    pub fn of(name: &str) -> Hint {
        let words = words(name);
        let (joined, separated) = (words.concat(), words.join("_"));
        let ends_with = |list: &str| list.split(' ').any(|ending| joined.ends_with(ending));
        let is_secret_word = |word: &String| {
            let one = word.strip_suffix('s').unwrap_or(word);
            one == "key" && (words.len() > 1 || one == word)
                || ENDINGS.split(' ').any(|it| it == word || it == one)
        };
        // `PWD` is the working directory.
        if ends_with(FALSE_ENDINGS)
            && words.last().is_some_and(|last| last != "pass" || name.ends_with("_pass"))
            || name == "PWD"
        {
            Hint::None
        } else if ends_with(ENDINGS) || ends_in(&words, LAST_WORDS) {
            Hint::Certain
        } else if ends_with(AMBIGUOUS_ENDINGS)
            || ends_in(&words, AMBIGUOUS_WORDS)
            || words.iter().any(is_secret_word) && !ends_in(&words, ABOUT_SECRETS)
        {
            Hint::Ambiguous
        } else if PARTS.split(' ').any(|part| separated.contains(part)) {
            Hint::Related
        } else {
            Hint::None
        }
    }
}

/// Whether the name of a variable suggests that its value is a secret. Stored systems hide these values, and `replay` compares
/// them, so the answer for a name must not change.
pub fn suggests_secret(name: &str) -> bool {
    let name = name.to_lowercase();
    PARTS.split(' ').any(|part| name.contains(part))
}

/// Whether a name has more than the word `key` to suggest a secret, as `SIGNING_KEY` and `DB_PASSWORD_PROD` do.
pub(crate) fn is_about_security(name: &str) -> bool {
    const WORDS: &str = "signing encryption jwt hmac master api access private license licence auth admin";
    let hint = Hint::of(name);
    let is_telling = |word: &String| {
        [word, word.trim_end_matches('s')].map(Hint::of).contains(&Hint::Certain)
            || WORDS.split(' ').any(|it| it == word)
    };
    hint == Hint::Certain || hint == Hint::Ambiguous && words(name).iter().any(is_telling)
}

/// Whether a name such as `APP_ENV` or `TOKEN_FILE` says that its value is something else than a secret.
pub(crate) fn names_setting(name: &str) -> bool {
    let words = words(name);
    if let [before @ .., last] = &words[..]
        && last == "key"
    {
        return ends_in(before, KINDS_OF_KEYS);
    }
    // `PASSWORD_DB` and `TOKEN_USER` are the password of the database and the token of the user.
    ends_in(&words, SETTINGS)
        && (!words.iter().any(|word| Hint::of(word) >= Hint::Ambiguous) || ends_in(&words, ABOUT_SECRETS))
}
