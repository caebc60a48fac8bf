//! Writes the skeleton.

use anyhow::Context;

use crate::args::{Language, NewTargetArgs};
use crate::maelstrom::beginning;
use crate::output::say;
use crate::{Exit, Refused};

const FILES: [(&str, &str); 4] = [
    ("target.yaml", include_str!("target.yaml")),
    ("client.py", include_str!("client.py")),
    ("server.py", include_str!("server.py")),
    ("campaign.yaml", include_str!("campaign.yaml")),
];

/// Creates a folder with starter files for a target. Fails if the folder exists.
pub fn new_target(args: &NewTargetArgs) -> anyhow::Result<Exit> {
    let name = &args.name;
    let fits = |c: char| c.is_ascii_alphanumeric() || matches!(c, '-' | '_');
    if !name.starts_with(|c: char| c.is_ascii_alphabetic()) || !name.chars().all(fits) || name.len() > 60 {
        let text = format!(
            "invalid target name `{name}`: use letters, digits, `-` and `_`, and start with a letter"
        );
        return Err(Refused::new(text).into());
    }
    if let Err(e) = std::fs::create_dir(name) {
        return Err(Refused::new(format!("cannot create the folder {name}: {e}")).into());
    }
    if args.maelstrom {
        return new_node(name, args.language);
    }
    for (file, text) in FILES {
        let path = std::path::Path::new(name).join(file);
        std::fs::write(&path, text.replace("NAME", name))
            .with_context(|| format!("writing {}", path.display()))?;
    }
    say(&format!(
        "{name}/ has a target, a client and a campaign, with an example server to replace with yours. \
         Next:\n  squall doctor {name}/target.yaml\n  squall run {name}/campaign.yaml"
    ));
    Ok(Exit::Valid)
}

/// A broadcast node and a campaign with network faults.
fn new_node(name: &str, language: Language) -> anyhow::Result<Exit> {
    let folder = std::path::Path::new(name);
    let node = beginning(language);
    node.write(folder)?;
    let path = folder.join("campaign.yaml");
    let program = match node.arg {
        Some(arg) => format!("bin: ./{}, args: [{arg}]", node.bin),
        None => format!("bin: ./{}", node.bin),
    };
    let text = include_str!("maelstrom.yaml").replace("NAME", name).replace("PROGRAM", &program);
    std::fs::write(&path, text).with_context(|| format!("writing {}", path.display()))?;
    let build = node.build.map(|build| format!("(cd {name} && {build})\n  ")).unwrap_or_default();
    let arg = node.arg.map(|arg| format!(" {arg}")).unwrap_or_default();
    say(&format!(
        "{name}/ has a node that broadcasts, and a campaign. Next:\n  \
         {build}squall maelstrom test -w broadcast --time-limit 10 --bin {name}/{}{arg}\n  \
         squall run {name}/campaign.yaml",
        node.bin
    ));
    Ok(Exit::Valid)
}
