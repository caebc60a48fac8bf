//! What each fault on requests does to them.

use std::time::Duration;

use schemars::JsonSchema;
use serde::Deserialize;
use serde_json::Value as Json;
use squall_engine::help::DurationText;
use squall_engine::units::{self, format_duration};
use squall_requests::{ErrorReply, Harm, When};

use super::Treatment;

/// A caller that gets no usable reply may repeat a request that has taken effect.
const UNCERTAIN: &[&str] = &["lost-reply", "reset"];
const DELAY_MAX: Duration = Duration::from_secs(24 * 3600);

#[derive(Debug, Default, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub(crate) struct RequestError {
    /// Such as 429, UNAVAILABLE, READONLY, "40001", 1213 or reset; default: the usual transient error of each protocol.
    #[schemars(extend("type" = ["string", "integer"]))]
    error: Option<Json>,
    /// Whether the server has acted.
    #[schemars(with = "BeforeOrAfter")]
    when: When,
    /// The header `Retry-After`, in whole seconds; default: 1s for 429, otherwise none.
    #[serde(with = "units::duration::option")]
    #[schemars(with = "Option<DurationText>")]
    retry_after: Option<Duration>,
}

#[derive(JsonSchema)]
#[schemars(rename_all = "lowercase")]
#[allow(dead_code, reason = "only its schema is used")]
enum BeforeOrAfter {
    Before,
    After,
}

impl RequestError {
    fn error(&self) -> Result<ErrorReply, String> {
        match &self.error {
            None => Ok(ErrorReply::Usual),
            Some(Json::String(text)) => text.parse(),
            Some(other) => other.to_string().parse(),
        }
    }
}

impl Treatment for RequestError {
    const NAME: &'static str = "request-error";
    const INCLUDES: &'static [&'static str] = UNCERTAIN;

    fn harm(&self) -> Result<Harm, String> {
        let error = self.error()?;
        let has_headers = matches!(error, ErrorReply::Usual | ErrorReply::Status(_) | ErrorReply::Grpc(_));
        match (self.when, self.retry_after) {
            (When::Body, _) => {
                Err("`when` must be `before` or `after`, not `body`; `cut-reply` ends a body early".into())
            }
            (When::After, _) if error.is_definite() => Err(format!(
                "`{error}` says that the server has not acted, so no correct client survives it with `when: after`; remove one of them"
            )),
            (_, Some(_)) if !has_headers => {
                Err(format!("`retry_after` is a header, and {error} has none; remove it"))
            }
            (_, Some(time)) if time.subsec_nanos() != 0 => {
                Err(format!("`retry_after` must be whole seconds, not {time:?}"))
            }
            (when, time) => {
                let retry_after =
                    time.map(|it| it.as_secs()).or((error == ErrorReply::Status(429)).then_some(1));
                Ok(Harm::Error { error, has_acted: when == When::After, retry_after })
            }
        }
    }

    fn describe(&self, requests: &str) -> String {
        let when = if self.when == When::After {
            "after the server had acted"
        } else {
            "before the server got them"
        };
        format!("answered {requests} with {}, {when}", self.error().unwrap_or(ErrorReply::Usual))
    }
}

#[derive(Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub(crate) struct SlowRequest {
    /// The added time.
    #[serde(with = "units::duration")]
    #[schemars(with = "DurationText")]
    delay: Duration,
    /// Whether the request waits, its reply waits, or the body of that arrives in parts.
    when: When,
}

impl Default for SlowRequest {
    fn default() -> Self {
        SlowRequest { delay: Duration::from_secs(3), when: When::After }
    }
}

impl Treatment for SlowRequest {
    const NAME: &'static str = "slow-request";
    const INCLUDES: &'static [&'static str] = &["lost-reply", "delay"];

    fn harm(&self) -> Result<Harm, String> {
        let fits = !self.delay.is_zero() && self.delay <= DELAY_MAX;
        fits.then_some(Harm::Delay(self.when, self.delay))
            .ok_or_else(|| format!("`delay` must be above 0 and at most 24h, not {:?}", self.delay))
    }

    fn describe(&self, requests: &str) -> String {
        let what = match self.when {
            When::Before => "",
            When::After => "the replies to ",
            When::Body => "the bodies of the replies to ",
        };
        format!("delayed {what}{requests} by {}", format_duration(self.delay))
    }
}

#[derive(Debug, Default, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub(crate) struct CutReply {}

impl Treatment for CutReply {
    const NAME: &'static str = "cut-reply";
    const INCLUDES: &'static [&'static str] = UNCERTAIN;

    fn harm(&self) -> Result<Harm, String> {
        Ok(Harm::Cut)
    }

    fn describe(&self, requests: &str) -> String {
        format!("cut off the replies to {requests}")
    }
}

#[derive(Debug, Default, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub(crate) struct RepeatRequest {}

impl Treatment for RepeatRequest {
    const NAME: &'static str = "repeat-request";
    const INCLUDES: &'static [&'static str] = UNCERTAIN;

    fn harm(&self) -> Result<Harm, String> {
        Ok(Harm::Repeat)
    }

    fn describe(&self, requests: &str) -> String {
        format!("delivered {requests} twice")
    }
}
