//! Probes of a node's state.

use std::borrow::Cow;
use std::collections::BTreeMap;
use std::time::Duration;

use hyper::Method;
use squall_cluster::{Exit, Program};
use squall_engine::Error;
use squall_engine::described::Signs;
use squall_engine::protocol::Via;

use super::definition::ProbeOf;
use super::excerpt::one_line;
use super::part::Part;
use super::template::Template;
use crate::http::Http;

/// The pause after a command probe in a simulation. Starting a program takes no virtual time there, but much real time,
/// so probes in quick succession would cost more than the system under test.
pub(super) const SIMULATED_PAUSE: Duration = Duration::from_millis(250);

const DEFAULT_LIMIT: Duration = Duration::from_secs(10);

/// Whether the probe starts a program in virtual time.
pub(super) fn is_simulated_command(target: &Part, probe: &ProbeOf) -> bool {
    let first = target.nodes.get().and_then(|nodes| nodes.first());
    matches!(probe, ProbeOf::Command { .. }) && first.is_some_and(|node| node.has_virtual_time())
}

/// Runs the probe once. The error says why it failed.
pub(super) async fn ask(target: &Part, probe: &ProbeOf, node: usize, via: Via<'_>) -> Result<(), Error> {
    let answer = answer(target, probe, node, via).await;
    // Callers repeat a probe that has failed.
    if answer.is_err() && is_simulated_command(target, probe) {
        tokio::time::sleep(SIMULATED_PAUSE).await;
    }
    answer.map(drop)
}

/// Like [`ask`], without the pause. Returns the response or the output.
pub(super) async fn answer(
    target: &Part,
    probe: &ProbeOf,
    node: usize,
    via: Via<'_>,
) -> Result<String, Error> {
    let values = &target.values(node, via.layout);
    match probe {
        ProbeOf::Port(port) => {
            let to = via.layout.socket(node, *port);
            let connected = via.net.connect(via.slot, to).await;
            connected.map(|_| String::new()).map_err(|e| Error::io(format!("no connection to {to}"), e))
        }
        ProbeOf::Http { port, path, contains } => {
            let mut http = Http::connect(node, *port, via).await?;
            let path = path.render(values);
            let contains = filled_in(contains, values);
            let answer = http.request(Method::GET, &path, "").await.map_err(Error::Target)?;
            let body = String::from_utf8_lossy(&answer.body);
            match answer.status {
                200 if body.contains(&*contains) => Ok(body.into_owned()),
                200 => Err(Error::Target(format!(
                    "the response of {path} does not contain `{contains}`: {}",
                    one_line(&body)
                ))),
                status => Err(Error::Target(format!("{path} answered {status}: {}", one_line(&body)))),
            }
        }
        ProbeOf::Command { command, contains, limit } => {
            let handle = target.nodes.get().and_then(|nodes| nodes.get(node));
            let handle =
                handle.ok_or_else(|| Error::Broken("cannot probe a node before it exists".into()))?;
            let argv = target.definition.on_node(command, values);
            let contains = filled_in(contains, values);
            let shown = command.argv(values).join(" ");
            let program = Program { env: target.image_env(values), ..Program::new("probe", argv) };
            let output = target.run_on(&**handle, &program, *limit, Signs::Crashes).await?;
            let said = String::from_utf8_lossy(&output.stdout);
            if output.exit != Exit::Code(0) {
                let all = format!("{said}{}", String::from_utf8_lossy(&output.stderr));
                return Err(Error::Target(format!(
                    "`{shown}` ended with {}: {}",
                    output.exit,
                    one_line(&all)
                )));
            }
            match said.contains(&*contains) {
                true => Ok(said.into_owned()),
                false => Err(Error::Target(format!(
                    "the output of `{shown}` does not contain `{contains}`: {}",
                    one_line(&said)
                ))),
            }
        }
    }
}

/// Expands the placeholders in a probe's expected text. An invalid template is taken literally, because real
/// output can contain braces.
pub(super) fn filled_in<'a>(text: &'a str, values: &BTreeMap<String, String>) -> Cow<'a, str> {
    let known = values.keys().cloned().collect();
    Template::parse(text, &known).map_or(Cow::Borrowed(text), |template| Cow::Owned(template.render(values)))
}

/// The `limit` of a command that may take longer than the default. The engine's own timeout grows too slowly for it.
pub(super) fn raised_limit(probe: &ProbeOf) -> Option<Duration> {
    match probe {
        ProbeOf::Command { limit, .. } if *limit > DEFAULT_LIMIT => Some(*limit),
        _ => None,
    }
}

/// The probe without a default `limit`, so that only the engine's timeout ends it. `healed` may wait for replicas.
pub(super) fn unlimited(probe: &ProbeOf) -> ProbeOf {
    let mut probe = probe.clone();
    if let ProbeOf::Command { limit, .. } = &mut probe
        && *limit == DEFAULT_LIMIT
    {
        *limit = Duration::from_secs(24 * 3600);
    }
    probe
}
