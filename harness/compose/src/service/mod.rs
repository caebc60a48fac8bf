//! Decodes one service from the merged tree.

mod environment;
mod lifecycle;
mod mounts;
mod network;
mod words;

use crate::error::{Problem, hint};
use crate::findings::Findings;
use crate::keys::REFRESH_REASON;
use crate::project::{Build, PullPolicy, Service};
use crate::selection::{Entry, Selection};
use crate::variables::Variables;
use crate::yaml::{Key, Node};

pub(crate) use mounts::volume_identity;

struct Decoder<'a> {
    entry: &'a Entry<'a>,
    project: &'a str,
    node: &'a Node,
    model: &'a Node,
    selection: &'a Selection<'a>,
    variables: &'a Variables<'a>,
    findings: &'a mut Findings,
}

pub(crate) fn decode(
    entry: &Entry,
    project: &str,
    model: &Node,
    selection: &Selection,
    variables: &Variables,
    findings: &mut Findings,
) -> Result<Service, Problem> {
    let (Entry { key, node, .. }, name) = (entry, &entry.key.name);
    let mut decoder = Decoder { entry, project, node, model, selection, variables, findings };
    // These come first, so that their refusals are reported even if another value is wrong.
    let (mounts, extra_hosts) = (decoder.mounts(), decoder.extra_hosts());
    let (secrets, configs) = (decoder.files("secrets"), decoder.files("configs"));
    check_name(key)?;
    let (image, build) = (node.text_at("image")?, node.read("build", build)?);
    if image.is_none() && build.is_none() {
        return Err(key.at.complain(format!("the service `{name}` needs an `image` or a `build`")));
    }
    let (environment, unset_environment) = decoder.environment()?;
    let x_squall = node.get("x-squall").cloned().map(|mut own| {
        own.remove("ignore");
        own.remove("skip");
        own
    });
    let (ports, published) = decoder.ports()?;
    Ok(Service {
        name: name.clone(),
        at: key.at.clone(),
        image,
        build,
        pull_policy: decoder.pull_policy()?,
        entrypoint: decoder.words(node, "entrypoint")?,
        command: decoder.words(node, "command")?,
        environment,
        unset_environment,
        user: node.text_at("user")?,
        working_dir: node.text_at("working_dir")?,
        stop_signal: node.text_at("stop_signal")?,
        stop_grace_period: node.read("stop_grace_period", Node::duration)?,
        replicas: entry.replicas,
        restart: lifecycle::restart(node)?,
        max_restarts: lifecycle::max_restarts(node)?,
        depends_on: decoder.dependencies()?,
        healthcheck: lifecycle::healthcheck(node)?,
        ports,
        published,
        hostname: node.text_at("hostname")?,
        aliases: decoder.aliases()?,
        extra_hosts: extra_hosts?,
        networks: decoder.networks()?,
        mounts: mounts?,
        secrets: secrets?,
        configs: configs?,
        init: node.flag_at("init", false)?,
        tty: node.flag_at("tty", false)?,
        stdin_open: node.flag_at("stdin_open", false)?,
        domainname: decoder.domainname()?,
        container_name: node.text_at("container_name")?,
        links: decoder.links()?,
        post_start: decoder.post_start()?,
        health_timing: lifecycle::health_timing(node)?,
        x_squall: x_squall.filter(|own| !own.is_empty()),
    })
}

/// Names become those of hosts and folders, so `..` must not pass.
fn is_name(name: &str) -> bool {
    name.chars().all(|c| c.is_ascii_alphanumeric() || "._-".contains(c)) && name.chars().any(|c| c != '.')
}

fn check_name(key: &Key) -> Result<(), Problem> {
    let text = || format!("the name `{}` must consist of letters, digits, `.`, `_` and `-`", key.name);
    if is_name(&key.name) { Ok(()) } else { Err(key.at.complain(text())) }
}

fn build(node: &Node) -> Result<Build, Problem> {
    let (dockerfile, inline) = (node.text_at("dockerfile")?, node.text_at("dockerfile_inline")?);
    if dockerfile.is_some() && inline.is_some() {
        return Err(
            node.complain("`dockerfile` and `dockerfile_inline` exclude each other; remove one of them")
        );
    }
    let args = node.entries_at("args").iter().filter(|(_, value)| !value.is_null());
    Ok(Build {
        context: node.required("context")?.text()?,
        dockerfile: dockerfile.or_else(|| inline.is_none().then(|| "Dockerfile".to_owned())),
        inline,
        args: args
            .map(|(key, value)| Ok((key.name.clone(), value.text()?)))
            .collect::<Result<_, Problem>>()?,
        target: node.text_at("target")?,
    })
}

impl<'a> Decoder<'a> {
    fn pull_policy(&mut self) -> Result<Option<PullPolicy>, Problem> {
        let Some(node) = self.node.get("pull_policy").filter(|node| !node.is_empty()) else {
            return Ok(None);
        };
        let policy = node.text()?;
        if matches!(policy.as_str(), "daily" | "weekly" | "refresh") || policy.starts_with("every_") {
            self.findings.note(Some(self.entry), "pull_policy", &node.at, REFRESH_REASON);
            return Ok(Some(PullPolicy::Missing));
        }
        node.word(&[
            ("always", PullPolicy::Always),
            ("never", PullPolicy::Never),
            ("missing", PullPolicy::Missing),
            ("if_not_present", PullPolicy::Missing),
            ("build", PullPolicy::Build),
        ])
        .map(Some)
    }

    /// The top-level definition of the volume, network, secret or config that `used` names.
    fn definition(&self, section: &str, used: &Key) -> Result<&'a Node, Problem> {
        let defined = self.model.entries_at(section);
        let Some((key, node)) = defined.iter().find(|(key, _)| key.name == used.name) else {
            let hint = hint(&used.name, defined.iter().map(|(key, _)| key.name.as_str()));
            return Err(used
                .at
                .complain(format!("the top-level `{section}` does not define `{}`; {hint}", used.name)));
        };
        if section != "networks" {
            check_name(key)?;
        }
        Ok(node)
    }
}
