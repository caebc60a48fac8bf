//! What the argument of `run`, `hunt` and `doctor` stands for. All three take the same kinds.

use std::path::{Path, PathBuf};

use squall_campaign::campaign::Choice;
use squall_campaign::declared::compose_file_in;
use squall_campaign::internal::descriptions;
use squall_campaign::systems;

use crate::args::RunArgs;
use crate::{Refused, Registry, suggest};

/// What a command is to test.
#[derive(Debug, PartialEq)]
pub(crate) enum Subject {
    /// A file, or `-` for standard input.
    Campaign(PathBuf),
    Target(Choice),
}

/// What to take of a folder or a shipped system that has both.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Prefer {
    Campaign,
    Target,
}

/// Reads the argument: a campaign, a description, a Compose file, a folder with one of them, a target with or without
/// options, a shipped system, or one of its campaigns as in `postgresql/read-committed`.
pub(crate) fn subject(registry: &Registry, argument: &Path, prefer: Prefer) -> Result<Subject, Refused> {
    let text = argument.to_string_lossy();
    let target = |path: &Path| Subject::Target(Choice::named(&path.to_string_lossy()));
    let names = || registry.targets().iter().map(|kind| kind.name);
    let is_target = match argument.is_file() {
        true => descriptions(registry).describes_a_system(argument),
        false => names().any(|name| name == text),
    };
    if is_target {
        return Ok(target(argument));
    } else if argument.is_dir() {
        let file = |name: &str| Some(argument.join(name)).filter(|file| file.is_file());
        let described = file("target.yaml")
            .or_else(|| file(crate::init::DESCRIPTION))
            .or_else(|| compose_file_in(argument))
            .map(|file| target(&file));
        let campaign = file("campaign.yaml").map(Subject::Campaign);
        let found = if prefer == Prefer::Campaign { campaign.or(described) } else { described.or(campaign) };
        if found.is_some() || systems::find(&text).is_none() {
            let files = "campaign.yaml, target.yaml, squall.yaml or Compose file";
            return found
                .ok_or_else(|| Refused(format!("the folder {text} has no {files}; name the file to test")));
        }
    } else if argument.exists() || text == "-" {
        return Ok(Subject::Campaign(argument.to_owned()));
    } else if text.starts_with('{') {
        let not = |why| Refused(format!("`{text}` is not a target with options: {why}"));
        return text.parse().map(Subject::Target).map_err(not);
    }
    let (first, campaign) = text.split_once('/').map_or((&*text, None), |(first, rest)| (first, Some(rest)));
    let is_shipped = !text.contains('.') && (campaign.is_none() || !Path::new(first).exists());
    let Some(system) = systems::find_beside(registry, first).filter(|_| is_shipped) else {
        if text.contains(['/', '.']) {
            // Reading it says that it does not exist.
            return Ok(if text.ends_with("target.yaml") {
                target(argument)
            } else {
                Subject::Campaign(argument.to_owned())
            });
        }
        let hint = suggest::hint(&text, names().chain(systems::all().iter().map(|system| system.name)));
        return Err(Refused(format!("`{text}` is neither a campaign file nor a target; {hint}")));
    };
    if campaign.is_none() && prefer == Prefer::Target {
        return Ok(target(argument));
    }
    let campaign = campaign.unwrap_or(system.campaign);
    if !system.campaigns().any(|known| known == campaign) {
        let hint = suggest::hint(campaign, system.campaigns());
        return Err(Refused(format!("`{first}` has no campaign `{campaign}`; {hint}")));
    }
    Ok(Subject::Campaign(system.folder()?.join(format!("{campaign}.yaml"))))
}

/// The flags with their positional argument as a campaign file, or moved to the targets.
pub(crate) fn with_subject(registry: &Registry, args: RunArgs, prefer: Prefer) -> Result<RunArgs, Refused> {
    let Some(argument) = &args.file else { return Ok(args) };
    match subject(registry, argument, prefer)? {
        Subject::Campaign(file) => Ok(RunArgs { file: Some(file), ..args }),
        Subject::Target(target) if args.target.is_empty() => {
            Ok(RunArgs { file: None, target: vec![target], ..args })
        }
        Subject::Target(_) => Err(Refused(format!(
            "`{}` is a target, and so is the value of --target; leave out the first, or use --target for each",
            argument.display()
        ))),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_kind_of_argument_is_told_apart() {
        let dir = tempfile::tempdir().unwrap();
        let at = |name: &str| dir.path().join(name);
        for (file, text) in [
            ("both/target.yaml", "name: a\nroles: {a: {command: a}}"),
            ("both/campaign.yaml", "targets: [./target.yaml]"),
            ("stack/compose.yaml", "services: {a: {image: a}}"),
            ("plan/campaign.yaml", "nodes: 3"),
            ("empty/broken.yaml", "name: a\nprograms: [{"),
        ] {
            std::fs::create_dir_all(at(file).parent().unwrap()).unwrap();
            std::fs::write(at(file), text).unwrap();
        }
        let read = |argument: &Path, prefer| subject(&Registry::default(), argument, prefer);
        let target = |file: &str| Subject::Target(Choice::named(at(file).to_str().unwrap()));
        for prefer in [Prefer::Campaign, Prefer::Target] {
            for (argument, meant) in [
                (at("both/target.yaml"), target("both/target.yaml")),
                (at("both/campaign.yaml"), Subject::Campaign(at("both/campaign.yaml"))),
                (at("stack"), target("stack/compose.yaml")),
                (at("plan"), Subject::Campaign(at("plan/campaign.yaml"))),
                (at("empty/broken.yaml"), target("empty/broken.yaml")),
                ("etcd".into(), Subject::Target(Choice::named("etcd"))),
                (
                    "{etcd: {reads: serializable}}".into(),
                    Subject::Target("{etcd: {reads: serializable}}".parse().unwrap()),
                ),
            ] {
                assert_eq!(read(&argument, prefer).unwrap(), meant);
            }
            assert!(read(&at("empty"), prefer).unwrap_err().0.contains("has no campaign.yaml"));
            assert!(read("etdc".as_ref(), prefer).unwrap_err().0.contains("did you mean `etcd`"));
        }
        assert_eq!(read(&at("both"), Prefer::Campaign).unwrap(), Subject::Campaign(at("both/campaign.yaml")));
        assert_eq!(read(&at("both"), Prefer::Target).unwrap(), target("both/target.yaml"));
        assert_eq!(read("redis".as_ref(), Prefer::Target).unwrap(), Subject::Target(Choice::named("redis")));
    }
}
