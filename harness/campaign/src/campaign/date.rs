//! The key `start_time`. `Campaign` and `RunPlan` cannot get new fields, so it travels as an option of the provider.

use std::time::{SystemTime, UNIX_EPOCH};

use schemars::Schema;
use serde_json::{Value as Json, json};

use super::ProviderChoice;

pub(crate) const START_TIME: &str = "start_time";
/// The first second of the year 2200. The nodes' clocks reach no further.
const SECONDS_MAX: i64 = 7_258_118_400;

/// A date as in RFC 3339, or only its day, in nanoseconds since 1970.
pub(crate) fn parse(text: &str) -> Result<i64, String> {
    let nanos = || {
        let (time, offset) =
            text.split_at(text.rfind(['+', '-']).filter(|at| *at > 10).unwrap_or(text.len()));
        let minutes = match offset.get(1..).map(|it| it.split_once(':')) {
            None => 0,
            Some(parts) => {
                let [hours, minutes] =
                    <[&str; 2]>::from(parts?).map(|it| it.parse::<u8>().ok().map(i64::from));
                (hours.filter(|it| *it < 24)? * 60 + minutes.filter(|it| *it < 60)?)
                    * if offset.starts_with('-') { -1 } else { 1 }
            }
        };
        let time = humantime::parse_rfc3339_weak(&format!(
            "{time}{}",
            if time.len() == 10 { "T00:00:00" } else { "" }
        ))
        .ok()?;
        let since = time.duration_since(UNIX_EPOCH).ok()?;
        let seconds =
            Some(since.as_secs() as i64 - 60 * minutes).filter(|it| (0..SECONDS_MAX).contains(it))?;
        Some(seconds * 1_000_000_000 + i64::from(since.subsec_nanos()))
    };
    nanos().ok_or_else(|| {
        format!(
            "`{START_TIME}` must be a date from 1970 to 2199 such as `2028-02-29T23:59:50Z`, not `{text}`"
        )
    })
}

pub(crate) fn format(time: SystemTime) -> String {
    humantime::format_rfc3339_seconds(time).to_string()
}

pub(super) fn add_to_schema(schema: &mut Schema) {
    let description =
        "Date at which the cluster starts, such as `2028-02-29T23:59:50Z`, for nodes and client programs.";
    if let Some(Json::Object(keys)) = schema.get_mut("properties") {
        keys.insert(START_TIME.into(), json!({ "type": "string", "description": description }));
    }
}

impl ProviderChoice {
    #[doc(hidden)]
    pub fn start_time(&self) -> Option<&str> {
        self.options()[START_TIME].as_str()
    }

    /// The same provider with this date, unless it has its own.
    #[doc(hidden)]
    pub fn starting_at(&self, time: Option<&str>) -> Result<ProviderChoice, String> {
        let Some(time) = time.filter(|_| self.start_time().is_none()) else { return Ok(self.clone()) };
        if !["local", "simulated"].contains(&self.name()) {
            return Err(format!(
                "the provider `{}` cannot choose the date; remove `{START_TIME}`, or use `local` or `simulated`",
                self.name()
            ));
        }
        parse(time)?;
        Ok(ProviderChoice::of(
            self.kind(),
            squall_engine::protocol::merged(self.options(), &json!({ START_TIME: time })),
        ))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn dates_are_read_with_their_zone() {
        for text in
            ["2028-02-29", "2028-02-29 00:00:00", "2028-02-29T05:30:00+05:30", "2028-02-28T23:30:00-00:30"]
        {
            assert_eq!(parse(text), Ok(1_835_395_200_000_000_000), "{text}");
        }
        for text in [
            "2027-02-29",
            "1969-12-31",
            "2200-01-01",
            "tomorrow",
            "2028-02-29T00:00:00+1",
            "2028-02-29T00:00:00-",
            "",
        ] {
            assert!(parse(text).is_err(), "{text}");
        }
    }
}
