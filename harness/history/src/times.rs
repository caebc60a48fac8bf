//! Times as other languages write them: with a fraction, or as a date with the time of day.

/// The nanoseconds of `12.5` units, if it is such a number.
pub(crate) fn decimal(text: &str, unit: u64) -> Option<u64> {
    const BILLION: u128 = 1_000_000_000;
    // Python writes a short duration as `9.2e-05`.
    if text.contains("e-") {
        return decimal(&format!("{:.9}", text.parse::<f64>().ok()?), unit);
    }
    let (whole, fraction) = text.split_once('.')?;
    let digits = |part: &str| !part.is_empty() && part.bytes().all(|b| b.is_ascii_digit());
    if !digits(whole) || !digits(fraction) {
        return None;
    }
    let billionths: u128 = format!("{fraction:0<9.9}").parse().ok()?;
    let whole = whole.parse::<u128>().ok()?.checked_mul(BILLION)?;
    u64::try_from((whole + billionths).checked_mul(u128::from(unit))? / BILLION).ok()
}

/// Nanoseconds since 1970 of a date and a time of day, as RFC 3339 and ISO 8601 write them. Without an offset it counts
/// as UTC: only differences matter in a history.
pub(crate) fn instant(text: &str) -> Option<u64> {
    let (date, rest) = text.trim().split_once(['T', 't', ' '])?;
    let offset_at = rest.find(['Z', 'z', '+', '-']).unwrap_or(rest.len());
    let (time, offset) = rest.split_at(offset_at);
    let [year, month, day] = numbers(date, '-')?;
    let (clock, fraction) = time.split_once(['.', ',']).unwrap_or((time, "0"));
    let [hour, minute, second] = numbers(clock, ':')?;
    let east = match offset.trim_start_matches(['+', '-']).replace(':', "").as_str() {
        "" | "Z" | "z" => 0,
        digits => {
            let number: i64 = digits.parse().ok()?;
            let minutes = if digits.len() > 2 { number / 100 * 60 + number % 100 } else { number * 60 };
            if offset.starts_with('-') { -minutes } else { minutes }
        }
    };
    let fits =
        (1..=12).contains(&month) && (1..=31).contains(&day) && hour < 24 && minute < 60 && second < 61;
    let seconds = ((days(year, month, day) * 24 + hour) * 60 + minute - east) * 60 + second;
    let fraction = decimal(&format!("0.{fraction}"), 1_000_000_000)?;
    let nanos = u64::try_from(seconds).ok()?.checked_mul(1_000_000_000)?.checked_add(fraction)?;
    fits.then_some(nanos)
}

/// The nanoseconds of a text that is a date, a time of day or a number of units.
pub(crate) fn stamp(text: &str, unit: u64) -> Option<u64> {
    let number = || text.parse::<u64>().ok()?.checked_mul(unit);
    let fraction = || decimal(text, if unit == 1 { 1_000_000_000 } else { unit });
    instant(&text.replace('/', "-"))
        .or_else(number)
        .or_else(fraction)
        .or_else(|| instant(&format!("1970-01-02T{text}")))
}

fn numbers(text: &str, between: char) -> Option<[i64; 3]> {
    let parts: Option<Vec<i64>> =
        text.split(between).map(|part| part.parse::<u32>().ok().map(i64::from)).collect();
    parts?.try_into().ok()
}

/// Days from 1970 to a date of the Gregorian calendar. Years are counted from March, so that a leap day is their last.
fn days(year: i64, month: i64, day: i64) -> i64 {
    let year = if month < 3 { year - 1 } else { year };
    let since_march = (month + 9) % 12;
    let leap_days = year.div_euclid(4) - year.div_euclid(100) + year.div_euclid(400);
    365 * year + leap_days + (153 * since_march + 2) / 5 + day - 1 - 719_468
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_date_counts_from_1970() {
        for (text, seconds) in [
            ("1970-01-01T00:00:00Z", 0),
            ("2000-02-29T12:00:00Z", 951_825_600),
            ("2000-03-01 12:00:00", 951_912_000),
            ("2024-01-02T05:04:05+02:00", 1_704_164_645),
            ("2024-01-01T22:34:05-0430", 1_704_164_645),
        ] {
            assert_eq!(instant(text), Some(seconds * 1_000_000_000), "{text}");
        }
        assert_eq!(instant("1970-01-01T00:00:01.25Z"), Some(1_250_000_000));
        for wrong in
            ["2024-01-02", "12:00:00", "2024-13-02T00:00:00Z", "yesterday at noon", "1969-12-31T00:00:00Z"]
        {
            assert_eq!(instant(wrong), None, "{wrong}");
        }
    }

    #[test]
    fn a_fraction_is_one_of_its_unit() {
        assert_eq!(decimal("1700000000.123456", 1_000_000_000), Some(1_700_000_000_123_456_000));
        assert_eq!(decimal("12.5", 1_000_000), Some(12_500_000));
        assert_eq!(decimal("0.0000000019", 1_000_000_000), Some(1));
        assert_eq!((decimal("12", 1), decimal("1.5e3", 1), decimal(".5", 1)), (None, None, None));
    }
}
