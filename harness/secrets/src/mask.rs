//! Overwrites secrets in what programs print and store. That cannot be undone.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::{Bound, Range};
use std::sync::{Arc, OnceLock};

use aho_corasick::{AhoCorasick, Input, MatchKind};

use crate::Secret;
use crate::encodings::spellings;
use crate::find::passwords;
use crate::secret::{BYTES_MIN, GUESSED_BYTES_MIN, Scope, UNNAMED_BYTES_MIN, is_ordinary};

/// Long lines are cut in quotes and wrapped in encodings, so a long secret is also masked in parts of this length.
const PART_BYTES: usize = 24;
/// Of a shorter one, each piece of this length is masked in output.
const PIECE_BYTES: usize = 12;
/// A larger secret is masked only as it is, because its spellings would take too much memory.
const ENCODED_BYTES_MAX: usize = 16 << 10;
/// What follows a buffer that a trace of system calls has cut, perhaps within a secret, and the longest such buffer.
const CUT_BUFFER: (&str, usize) = ("\"...", 256);

/// What squall leaves where it has cut a quotation.
const CUT: char = '…';
/// A text of this length may have been cut within a secret without that mark.
const CUT_TEXT_BYTES: usize = 200;

/// The values to overwrite, in all their spellings.
#[derive(Clone, Debug, Default)]
pub struct Mask {
    patterns: Arc<BTreeMap<Vec<u8>, Scope>>,
    searcher: Arc<OnceLock<AhoCorasick>>,
    /// The values that only signatures leave out.
    settings: BTreeSet<String>,
}

impl Mask {
    /// A mask for these secrets and the passwords within them. Values that are part of one of the `public` names are spared,
    /// because they would match all over a log and keep nothing secret.
    pub fn new(secrets: &[Secret], public: &[String]) -> Mask {
        let within = Vec::from_iter(secrets.iter().flat_map(|secret| passwords(&secret.value)));
        let mut mask = Mask::default();
        for secret in secrets.iter().chain(&within) {
            let decoded =
                percent_encoding::percent_decode_str(&secret.value).decode_utf8().unwrap_or_default();
            let decoded = if decoded == secret.value { "" } else { &decoded };
            for line in secret.value.lines().chain(decoded.lines()).map(str::trim) {
                let scope = secret.scope(line);
                if scope == Scope::Nowhere || public.iter().any(|name| name.contains(line)) {
                    continue;
                } else if scope == Scope::Signatures {
                    mask.settings.insert(line.to_owned());
                    continue;
                }
                // Signatures have the words of a line in lower case.
                let slug = line.to_lowercase().replace(|c: char| !c.is_alphanumeric(), "-");
                if secret.is_sensitive()
                    && scope == Scope::Everywhere
                    && (UNNAMED_BYTES_MIN..ENCODED_BYTES_MAX).contains(&line.len())
                    && !public.iter().any(|name| name.contains(&slug))
                {
                    mask.insert(slug.as_bytes(), Scope::Reports);
                }
                // Programs cut the lines that they log.
                let is_token = secret.is_sensitive() && line.len() <= 2 * PART_BYTES && !line.contains("://");
                let pieces = line
                    .as_bytes()
                    .windows(PIECE_BYTES)
                    .filter(|it| is_token && str::from_utf8(it).is_ok_and(|it| !is_ordinary(it)));
                pieces.for_each(|piece| mask.insert(piece, scope.min(Scope::Reports)));
                let segments =
                    route_segments(line).filter(|_| secret.is_sensitive() && secret.value.trim() == line);
                for segment in segments.filter(|it| !public.iter().any(|name| name.contains(it))) {
                    mask.insert(format!("/{segment}").as_bytes(), scope.min(Scope::Reports));
                }
                let has_parts = secret.is_sensitive() && line.len() > 2 * PART_BYTES;
                let parts = line.as_bytes().as_chunks::<PART_BYTES>().0.iter().filter(|_| has_parts);
                for text in parts.filter_map(|part| str::from_utf8(part).ok()).chain([line]) {
                    let all = if secret.value.len() > ENCODED_BYTES_MAX {
                        [text.into()].into()
                    } else {
                        spellings(text)
                    };
                    all.iter().for_each(|pattern| mask.insert(pattern, scope));
                }
            }
        }
        mask
    }

    fn insert(&mut self, pattern: &[u8], scope: Scope) {
        if self.patterns.get(pattern) < Some(&scope) {
            Arc::make_mut(&mut self.patterns).insert(pattern.to_owned(), scope);
            self.searcher = Arc::default();
        }
    }

    pub fn extend(&mut self, other: &Mask) {
        other.patterns.iter().for_each(|(pattern, scope)| self.insert(pattern, *scope));
        self.settings.extend(other.settings.iter().cloned());
    }

    pub fn is_empty(&self) -> bool {
        self.patterns.is_empty()
    }

    /// The length of the longest text that must be seen whole.
    pub fn reach(&self) -> usize {
        self.patterns.keys().map(|pattern| pattern.len() + CUT_BUFFER.0.len()).max().unwrap_or(0)
    }

    /// The mask for a program's own files. It spares values that read like ordinary words and are not named as secrets.
    pub fn for_sources(&self) -> Mask {
        self.narrowed(Scope::Everywhere)
    }

    /// The mask for squall's own pages and documents, whose keys and markup are ordinary words.
    pub fn for_reports(&self) -> Mask {
        self.narrowed(Scope::Reports)
    }

    fn narrowed(&self, least: Scope) -> Mask {
        let mut patterns = BTreeMap::clone(&self.patterns);
        patterns.retain(|_, scope| *scope >= least);
        Mask { patterns: Arc::new(patterns), ..Mask::default() }
    }

    /// The places of secrets, which may overlap.
    fn places(&self, bytes: &[u8]) -> Vec<Range<usize>> {
        let mut found: Vec<Range<usize>> = Vec::new();
        if self.is_empty() {
            return found;
        }
        let searcher = self.searcher.get_or_init(|| {
            let built =
                AhoCorasick::builder().match_kind(MatchKind::LeftmostLongest).build(self.patterns.keys());
            built.expect("secrets come from small files, so they have fewer than 2^31 bytes")
        });
        while let Some(next) =
            searcher.find(Input::new(bytes).range(found.last().map_or(0, |it| it.start + 1)..))
        {
            found.push(next.range());
        }
        found.extend(
            memchr::memmem::find_iter(bytes, CUT_BUFFER.0).filter_map(|cut| self.cut_secret(&bytes[..cut])),
        );
        found
    }

    /// The place of the beginning of a secret at the end of `bytes`.
    fn cut_secret(&self, bytes: &[u8]) -> Option<Range<usize>> {
        let begins_secret = |part: &[u8]| {
            let mut from = self.patterns.range::<[u8], _>((Bound::Included(part), Bound::Unbounded));
            from.next().is_some_and(|(pattern, _)| pattern.starts_with(part))
        };
        let mut starts =
            bytes.len().saturating_sub(CUT_BUFFER.1)..(bytes.len() + 1).saturating_sub(BYTES_MIN);
        starts.find(|start| begins_secret(&bytes[*start..])).map(|start| start..bytes.len())
    }

    /// The length of the end of a secret at the beginning of `bytes`.
    fn rest_of_secret(&self, bytes: &[u8]) -> Option<usize> {
        let first = bytes.get(..BYTES_MIN)?;
        let finder = memchr::memmem::Finder::new(first);
        let rests = self.patterns.keys().flat_map(|it| finder.find_iter(it).map(move |at| &it[at..]));
        rests.filter(|rest| bytes.starts_with(rest)).map(<[u8]>::len).max()
    }

    /// The places of the parts of secrets on both sides of the cuts in a text.
    fn cut_places(&self, text: &str) -> Vec<Range<usize>> {
        let mut found = Vec::new();
        for (at, mark) in text.match_indices(CUT).filter(|_| !self.is_empty()) {
            let after = text[at + mark.len()..].trim_start();
            let start = text.len() - after.len();
            found.extend(self.cut_secret(text[..at].trim_end().as_bytes()));
            found.extend(self.rest_of_secret(after.as_bytes()).map(|length| start..start + length));
        }
        found.extend(self.cut_secret(text.as_bytes()).filter(|_| text.len() >= CUT_TEXT_BYTES));
        found
    }

    pub fn matches(&self, bytes: &[u8]) -> bool {
        !self.places(bytes).is_empty()
    }

    /// Replaces each byte of a secret with `*`, and says whether there was one.
    pub fn bytes(&self, bytes: &mut [u8]) -> bool {
        overwrite(&self.places(bytes), bytes, b'*')
    }

    /// Replaces each byte of a secret with `x`, and says whether there was one. Certificates stay whole, although a private key shares its
    /// public part with them.
    pub fn blank(&self, bytes: &mut [u8]) -> bool {
        let (mut places, public) = (self.places(bytes), certificates(bytes));
        places.retain(|place| !public.iter().any(|it| it.start <= place.start && place.end <= it.end));
        overwrite(&places, bytes, b'x')
    }

    /// The text without secrets and without the values of settings.
    pub(crate) fn without_values(&self, text: &str) -> String {
        // In reverse order a value comes before those that it begins with.
        self.settings.iter().rev().fold(self.text(text), |text, value| text.replace(value, "*"))
    }

    /// Like [`Mask::bytes`], for a text that may quote only a part of a secret.
    pub fn text(&self, text: &str) -> String {
        let mut bytes = text.as_bytes().to_owned();
        self.bytes(&mut bytes);
        overwrite(&self.cut_places(text), &mut bytes, b'*');
        String::from_utf8_lossy(&bytes).into_owned()
    }
}

/// The parts of a secret with slashes that the route of a request keeps when it drops the others: those without digits.
fn route_segments(secret: &str) -> impl Iterator<Item = &str> {
    let is_path = secret.starts_with(['/', '.', '~']) || secret.contains("://");
    secret.split('/').filter(move |it| {
        (GUESSED_BYTES_MIN..secret.len()).contains(&it.len())
            && it.bytes().all(|c| c.is_ascii_alphabetic() || b"-_".contains(&c))
            && !(is_ordinary(it) && (is_path || is_ordinary(secret)))
    })
}

fn overwrite(places: &[Range<usize>], bytes: &mut [u8], with: u8) -> bool {
    for place in places {
        // The zeros of UTF-16 stay, so that the file remains text.
        bytes[place.clone()].iter_mut().filter(|byte| **byte != 0).for_each(|byte| *byte = with);
    }
    !places.is_empty()
}

/// The places of the certificates in PEM.
fn certificates(bytes: &[u8]) -> Vec<Range<usize>> {
    const BEGIN: &str = "-----BEGIN CERTIFICATE-----";
    let body = |start: usize| {
        let len =
            bytes[start..].iter().position(|c| !c.is_ascii_alphanumeric() && !b"+/=\r\n".contains(c))?;
        bytes[start + len..].starts_with(b"-----END CERTIFICATE-----").then_some(start..start + len)
    };
    memchr::memmem::find_iter(bytes, BEGIN).filter_map(|at| body(at + BEGIN.len())).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn of(name: &str, value: &str) -> Mask {
        Mask::new(&[Secret::variable(name, value)], &[])
    }

    #[test]
    fn a_certificate_keeps_what_it_shares_with_its_key() {
        let file = |key: &str| {
            format!("-----BEGIN CERTIFICATE-----\nMIITiger55abc\n-----END CERTIFICATE-----\n{key}")
                .into_bytes()
        };
        let mut bytes = file("Tiger55abc");
        of("TLS_SECRET", "Tiger55abc").blank(&mut bytes);
        assert_eq!(bytes, file("xxxxxxxxxx"));
    }

    #[test]
    fn the_part_of_a_secret_that_a_route_keeps_is_masked() {
        assert_eq!(
            of("HOOK_TOKEN", "T01/bPxRfiC/9z").text("POST /hook/*/bPxRfiC/*"),
            "POST /hook/*********/*"
        );
    }

    #[test]
    fn a_secret_that_a_trace_has_cut_is_masked() {
        let masked = of("TOKEN", "Tiger55abc").text(r#"write(2, "is Tiger5"..., 99) Tiger"#);
        assert_eq!(masked, r#"write(2, "is ******"..., 99) Tiger"#);
    }

    #[test]
    fn a_passphrase_is_masked_wherever_a_quotation_cuts_it() {
        let phrase = "walnut  crimson harbor lantern";
        let (mask, line) = (of("DB_PASSWORD", phrase), phrase.replace("  ", " "));
        for at in BYTES_MIN + 1..line.len() - BYTES_MIN {
            let (start, end) = line.split_at(at);
            for quoted in [format!("“a {start}…” b"), format!("a {start} … {end} b"), format!("a …{end}, b")]
            {
                let letters = mask.text(&quoted).replace(|c: char| !c.is_alphabetic(), "");
                assert_eq!(letters, "ab", "{quoted}");
            }
        }
        assert_eq!(mask.text("a walnut, … a lantern"), "a walnut, … a lantern");
    }

    #[test]
    fn words_of_a_passphrase_stay_in_a_signature() {
        let line = "the replica is stale in production mode";
        assert_eq!(of("SECRET_KEY", "change me in production").without_values(line), line);
    }

    #[test]
    fn a_signature_lacks_the_settings_that_releases_masked() {
        assert_eq!(of("APP_ENV", "production").without_values("production is corrupt"), "* is corrupt");
    }

    #[test]
    fn every_usual_spelling_is_masked() {
        let mask = of("DB_PASSWORD", "Grün & it's/9");
        for spelling in [
            &br"Gr\u00fcn & it's/9"[..],
            br"Gr\u00fcn & it's\/9",
            br"Gr\\u00fcn & it\'s/9",
            br"Gr\xc3\xbcn & it\'s/9",
            br"Gr\303\274n & it's/9",
            b"Gr\xfcn & it's/9",
            b"Gr%C3%BCn+%26+it%27s%2F9",
            b"Gr%C3%BCn%20%26%20it's%2F9",
            b"Gr\xc3\xbcn &amp; it&#x27;s/9",
            b"Gr\xc3\xbcn & it''s/9",
            b"4772c3bc6e202620697427732f39",
            b"G\0r\0\xfc\0n\0 \0&\0 \0i\0t\0'\0s\0/\x009\0",
        ] {
            let mut bytes = spelling.to_owned();
            mask.bytes(&mut bytes);
            assert!(bytes.iter().all(|byte| b"*\0".contains(byte)), "{}", spelling.escape_ascii());
        }
    }

    #[test]
    fn a_password_is_masked_at_any_offset_in_base64() {
        let mask = of("DB_PASSWORD", "open sesame");
        assert_eq!(mask.text("Basic QWxhZGRpbjpvcGVuIHNlc2FtZQ=="), "Basic QWxhZGRpbjp**************Q==");
        assert_eq!(mask.text("b3BlbiBzZXNhbWU= Om9wZW4gc2VzYW1l"), "**************U= Om**************");
    }

    #[test]
    fn ordinary_words_stay_where_their_names_allow_it() {
        for (name, value, in_output, in_sources) in [
            ("APP_ENV", "production", false, false),
            ("DB_HOST", "db.internal:5432", false, false),
            ("TOKEN_FILE", "/run/secrets/bot", false, false),
            ("KEYSPACE", "orders", false, false),
            ("GREETING", "swordfish", true, false),
            ("SORT_KEY", "created", false, false),
            ("PASSWORD_DB", "swordfish", true, true),
            ("JWT_KEY", "purple-monkey", true, true),
            ("STORAGE", "PostgresAdapter", true, false),
            ("DB_PASSWORD", "test", true, false),
            ("DB_PASSWORD", "swordfish", true, true),
            ("PROXY_PASS", "swordfish", true, true),
            ("DB_HOST", "c7f3a9e1b2.cloud.test", true, true),
            ("LICENCE", "A1b2C3d4", true, true),
        ] {
            let mask = of(name, value);
            let found = [&mask, &mask.for_sources()].map(|it| it.matches(value.as_bytes()));
            assert_eq!(found, [in_output, in_sources], "{name}={value}");
        }
    }
}
