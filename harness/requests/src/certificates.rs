//! Reads when certificates are valid, so that a simulation can begin at such a date.

use std::ops::Range;
use std::time::SystemTime;

use rustls::pki_types::CertificateDer;
use rustls::pki_types::pem::PemObject;

const SEQUENCE: u8 = 0x30;
const UTC_TIME: u8 = 0x17;

/// The period of each certificate in a file of PEM.
pub fn validity(pem: &[u8]) -> Vec<Range<SystemTime>> {
    CertificateDer::pem_slice_iter(pem).map_while(Result::ok).filter_map(|der| period(&der)).collect()
}

/// The tags and contents of consecutive values of DER.
fn values(mut der: &[u8]) -> impl Iterator<Item = (u8, &[u8])> {
    std::iter::from_fn(move || {
        let (&[tag, first], rest) = der.split_first_chunk()?;
        let (digits, rest) = rest.split_at_checked(first.saturating_sub(0x80).into())?;
        let len = if first < 0x80 {
            first.into()
        } else {
            digits.iter().fold(0, |sum, it| sum << 8 | usize::from(*it))
        };
        der = rest.get(len..)?;
        Some((tag, &rest[..len]))
    })
}

/// RFC 5280, section 4.1: the period follows the algorithm and the issuer.
fn period(der: &[u8]) -> Option<Range<SystemTime>> {
    let (_, signed) = values(values(der).next()?.1).next()?;
    let (_, period) = values(signed).filter(|(tag, _)| *tag == SEQUENCE).nth(2)?;
    let mut times = values(period).map(|(tag, text)| {
        let text = str::from_utf8(text).ok()?;
        let text = format!(
            "{}{text}",
            if tag != UTC_TIME {
                ""
            } else if text < "50" {
                "20"
            } else {
                "19"
            }
        );
        let [month, day, hour, minute, second] =
            [4, 6, 8, 10, 12].map(|at| text.get(at..at + 2).unwrap_or_default());
        humantime::parse_rfc3339(&format!("{}-{month}-{day}T{hour}:{minute}:{second}Z", text.get(..4)?)).ok()
    });
    Some(times.next()??..times.next()??)
}
