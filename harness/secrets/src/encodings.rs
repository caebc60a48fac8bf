//! The ways in which programs spell a value.

use std::collections::BTreeSet;

use base64::Engine as _;
use base64::engine::general_purpose::{STANDARD_NO_PAD, URL_SAFE_NO_PAD};

use crate::secret::GUESSED_BYTES_MIN;

/// The punctuation that the encoders of URLs leave as it is.
const SAFE_IN_URLS: [&str; 4] = ["-._~", "-._~/", "-._~!*'()", "-._*"];
/// How HTML and XML writers spell `"` and `'`.
const QUOTES_IN_MARKUP: [(&str, &str); 6] = [
    ("\"", "'"),
    ("&quot;", "'"),
    ("&quot;", "&#39;"),
    ("&quot;", "&#x27;"),
    ("&quot;", "&apos;"),
    ("&#34;", "&#39;"),
];

/// All spellings of a value, itself included.
pub(crate) fn spellings(value: &str) -> BTreeSet<Vec<u8>> {
    let in_one_line = Vec::from_iter(value.split_whitespace()).join(" ");
    let mut texts = BTreeSet::from([value.to_owned(), value.replace(char::is_control, " ")]);
    texts.extend(Some(in_one_line).filter(|it| it.len() >= GUESSED_BYTES_MIN));
    texts.extend(in_literals(value).into_iter().chain(in_urls(value)).chain(in_markup(value)));
    // A log in JSON quotes a literal once more.
    texts.extend(texts.iter().map(|text| json(text)).collect::<Vec<_>>());
    let mut all: BTreeSet<Vec<u8>> = texts.into_iter().map(String::into_bytes).collect();
    all.extend(value.chars().map(|c| u8::try_from(c).ok()).collect::<Option<Vec<u8>>>());
    if value.len() >= GUESSED_BYTES_MIN {
        all.extend(
            [u16::to_le_bytes, u16::to_be_bytes].map(|order| value.encode_utf16().flat_map(order).collect()),
        );
        let hex: String = value.bytes().map(|byte| format!("{byte:02x}")).collect();
        all.extend([hex.to_uppercase(), hex].into_iter().chain(in_base64(value)).map(String::into_bytes));
    }
    // A trace of system calls escapes whichever of these a program has written.
    all.extend(all.iter().map(|bytes| bytes.escape_ascii().collect()).collect::<Vec<_>>());
    all
}

fn json(text: &str) -> String {
    let quoted = serde_json::Value::from(text).to_string();
    quoted[1..quoted.len() - 1].to_owned()
}

/// `text` with each byte that is not plain replaced.
fn escaped(text: &str, is_plain: impl Fn(u8) -> bool, escape: impl Fn(u8) -> String) -> String {
    text.bytes()
        .map(|byte| if is_plain(byte) { char::from(byte).to_string() } else { escape(byte) })
        .collect()
}

/// As in the strings of JSON, Python, C, SQL and shells.
fn in_literals(value: &str) -> Vec<String> {
    let double = json(value);
    let single = value.replace('\\', r"\\").replace('\'', r"\'");
    let ascii = |is_upper: bool| {
        let unit = |unit: u16| match u8::try_from(unit).ok().filter(u8::is_ascii) {
            Some(byte) => char::from(byte).to_string(),
            None if is_upper => format!("\\u{unit:04X}"),
            None => format!("\\u{unit:04x}"),
        };
        double.encode_utf16().map(unit).collect::<String>()
    };
    let mut all = vec![ascii(false), ascii(true), ascii(false).replace('/', r"\/")];
    all.push(double.replace('<', r"\u003c").replace('>', r"\u003e").replace('&', r"\u0026"));
    all.extend(["''", r"'\''", r#"'"'"'"#].map(|quote| value.replace('\'', quote)));
    all.extend([value.replace('"', "\"\""), value.replace('$', "$$")]);
    for text in [double, single] {
        all.push(escaped(&text, |byte| byte.is_ascii(), |byte| format!("\\x{byte:02x}")));
        all.push(escaped(&text, |byte| byte.is_ascii(), |byte| format!("\\{byte:03o}")));
        all.push(text);
    }
    all
}

fn in_urls(value: &str) -> impl Iterator<Item = String> {
    SAFE_IN_URLS.into_iter().flat_map(move |safe| {
        let is_plain = |byte: u8| byte.is_ascii_alphanumeric() || safe.as_bytes().contains(&byte);
        let upper = escaped(value, is_plain, |byte| format!("%{byte:02X}"));
        [upper.replace("%20", "+"), upper, escaped(value, is_plain, |byte| format!("%{byte:02x}"))]
    })
}

fn in_markup(value: &str) -> [String; 6] {
    let text = value.replace('&', "&amp;").replace('<', "&lt;").replace('>', "&gt;");
    QUOTES_IN_MARKUP.map(|(double, single)| text.replace('"', double).replace('\'', single))
}

/// The digits that depend on the value alone, for each offset that it can have in a longer text such as `user:password`.
fn in_base64(value: &str) -> impl Iterator<Item = String> {
    (0..3usize).flat_map(move |offset| {
        let bytes = [&[0, 0][..offset], value.as_bytes()].concat();
        let own = (offset * 8).div_ceil(6)..bytes.len() * 8 / 6;
        [STANDARD_NO_PAD, URL_SAFE_NO_PAD].map(|alphabet| alphabet.encode(&bytes)[own.clone()].to_owned())
    })
}
