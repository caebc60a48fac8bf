//! Types that exist only to generate the JSON Schema of campaign values. `crate::campaign` does the parsing, because it
//! gives better errors than schema validation.

use schemars::JsonSchema;
use serde_json::Value as Json;
pub(crate) use squall_engine::help::DurationText as Duration;
pub(crate) use squall_targets::declared::internal::forms::OneOrMore;

#[derive(JsonSchema)]
#[schemars(untagged)]
#[allow(dead_code, reason = "it only describes")]
pub(crate) enum Concurrency {
    Total(#[schemars(range(min = 1, max = 10_000))] u32),
    PerNode(#[schemars(regex(pattern = "^[1-9][0-9]*n?$"))] String),
}

#[derive(JsonSchema)]
#[schemars(untagged)]
#[allow(dead_code, reason = "it only describes")]
pub(crate) enum Rate {
    PerSecond(#[schemars(extend("exclusiveMinimum" = 0))] f64),
    Max(Max),
}

#[derive(JsonSchema)]
#[schemars(rename_all = "lowercase")]
#[allow(dead_code, reason = "it only describes")]
pub(crate) enum Max {
    Max,
}

/// Names and options are put in from the list of providers.
#[derive(JsonSchema)]
#[allow(dead_code, reason = "it only describes")]
pub(crate) struct Provider(String);

/// Names and options are put in from the registry.
#[derive(JsonSchema)]
#[allow(dead_code, reason = "it only describes")]
pub(crate) struct Target(String);

/// Names and options are put in from the registry.
#[derive(JsonSchema)]
#[allow(dead_code, reason = "it only describes")]
pub(crate) struct Workload(String);

/// Names and options are put in from the registry.
#[derive(JsonSchema)]
#[allow(dead_code, reason = "it only describes")]
pub(crate) struct Fault(String);

#[derive(JsonSchema)]
#[schemars(untagged)]
#[allow(dead_code, reason = "it only describes")]
pub(crate) enum Together {
    Several(#[schemars(length(min = 1))] Vec<Fault>),
    One(Fault),
}

#[derive(JsonSchema)]
#[schemars(deny_unknown_fields)]
#[allow(dead_code, reason = "it only describes")]
pub(crate) struct Timing {
    /// Mean time with the fault.
    on: Option<Duration>,
    /// Mean time without the fault.
    off: Option<Duration>,
    /// Shortest time with the fault.
    min: Option<Duration>,
    /// Longest time with or without the fault.
    max: Option<Duration>,
}

/// A fault at a given time, or after an event.
#[derive(JsonSchema)]
#[schemars(deny_unknown_fields)]
#[allow(dead_code, reason = "it only describes")]
pub(crate) struct Step {
    /// Time since the start of the main phase.
    at: Option<Duration>,
    /// Repeat the step at this interval.
    every: Option<Duration>,
    /// The event that starts the step, instead of a time.
    after: Option<After>,
    /// The fault, or several faults injected together.
    fault: Together,
    /// How long it lasts.
    r#for: Duration,
    /// How many times to wait for the event and inject the fault.
    #[schemars(range(min = 1, max = 1000))]
    times: Option<u32>,
    /// Fixes values that are random otherwise, such as `nodes`.
    plan: Option<serde_json::Map<String, Json>>,
    /// The victims: roles or nodes, or `writer` for the node that wrote the text in its log.
    on: Option<OneOrMore<String>>,
}

/// An event, and the delay after it.
#[derive(JsonSchema)]
#[schemars(deny_unknown_fields)]
#[allow(dead_code, reason = "it only describes")]
pub(crate) struct After {
    /// A new leader was elected.
    event: Option<NamedEvent>,
    /// This number of operations succeeded.
    #[schemars(range(min = 1))]
    ok_operations: Option<u64>,
    /// A node wrote this text to a log.
    log: Option<String>,
    /// Delay after the event.
    delay: Option<Duration>,
}

#[derive(JsonSchema)]
#[schemars(rename_all = "kebab-case")]
#[allow(dead_code, reason = "it only describes")]
pub(crate) enum NamedEvent {
    LeaderChange,
}

/// Selects combinations. A key that is left out matches everything.
#[derive(JsonSchema)]
#[schemars(deny_unknown_fields, extend("minProperties" = 1))]
#[allow(dead_code, reason = "it only describes")]
pub(crate) struct Select {
    /// One of these targets.
    target: Option<OneOrMore<String>>,
    /// One of these workloads.
    workload: Option<OneOrMore<String>>,
    /// Runs with all of these faults, alone or with others; `none` for runs without faults.
    faults: Option<OneOrMore<String>>,
}

/// Settings for the selected combinations.
#[derive(JsonSchema)]
#[schemars(deny_unknown_fields)]
#[allow(dead_code, reason = "it only describes")]
pub(crate) struct Override<S> {
    /// One of these targets.
    target: Option<OneOrMore<String>>,
    /// One of these workloads.
    workload: Option<OneOrMore<String>>,
    /// Runs with all of these faults, alone or with others; `none` for runs without faults.
    faults: Option<OneOrMore<String>>,
    /// The settings that differ from those of the campaign.
    set: S,
}

/// A size with its unit: 500MB, 20GiB.
#[derive(JsonSchema)]
#[allow(dead_code, reason = "it only describes")]
pub(crate) struct Size(
    #[schemars(regex(pattern = r"^\s*[0-9]+(\.[0-9]+)?\s*(B|kB|MB|GB|KiB|MiB|GiB)$"))] String,
);

#[derive(JsonSchema)]
#[schemars(rename_all = "lowercase")]
#[allow(dead_code, reason = "it only describes")]
pub(crate) enum Keep {
    All,
    Failures,
}

#[derive(JsonSchema)]
#[schemars(untagged)]
#[allow(dead_code, reason = "it only describes")]
pub(crate) enum Expect {
    Valid(Valid),
    Invalid(Invalid),
}

#[derive(JsonSchema)]
#[schemars(rename_all = "lowercase")]
#[allow(dead_code, reason = "it only describes")]
pub(crate) enum Valid {
    Valid,
}

/// Anomalies that must be found. Any other anomaly fails the run.
#[derive(JsonSchema)]
#[schemars(deny_unknown_fields)]
#[allow(dead_code, reason = "it only describes")]
pub(crate) struct Invalid {
    /// Types of anomalies, such as `G-single`. One of them is enough.
    invalid: Option<OneOrMore<String>>,
    /// Types that must all be found. Those of `invalid` are then allowed too.
    all_of: Option<OneOrMore<String>>,
    /// Number of repeats that must find them: `1 of 5`.
    at_least: Option<AtLeast>,
}

#[derive(JsonSchema)]
#[allow(dead_code, reason = "it only describes")]
pub(crate) struct AtLeast(#[schemars(regex(pattern = "^[1-9][0-9]* of [1-9][0-9]*$"))] String);

#[derive(JsonSchema)]
#[schemars(rename_all = "lowercase")]
#[allow(dead_code, reason = "it only describes")]
pub(crate) enum Liveness {
    Fail,
    Warn,
}
