//! Writes the skeleton.

use anyhow::Context;
use squall_campaign::{suggest, systems};
use squall_targets::external::write_project;

use crate::args::{ClientLanguage, Language, MoreNewTargetArgs, NewTargetArgs};
use crate::maelstrom::beginning;
use crate::output::say;
use crate::{Exit, Refused};

const FILES: [(&str, &str); 3] = [
    ("target.yaml", include_str!("target.yaml")),
    ("server.py", include_str!("server.py")),
    ("campaign.yaml", include_str!("campaign.yaml")),
];

/// The client of the skeleton in one language.
struct Client {
    files: &'static [(&'static str, &'static str)],
    command: &'static str,
    /// The command that compiles it in its folder.
    build: Option<&'static str>,
    /// The command that runs the campaign as a test, in its folder.
    test: &'static str,
}

const PYTHON: Client = Client {
    files: &[
        ("client.py", include_str!("client.py")),
        ("test_campaign.py", include_str!("test_campaign.py")),
    ],
    command: "[python3, client.py]",
    build: None,
    test: "pytest",
};
const GO: Client = Client {
    files: &[
        ("client.go", include_str!("go/client.go")),
        ("campaign_test.go", include_str!("go/campaign_test.go")),
        ("go.mod", include_str!("go/go.mod")),
    ],
    command: "[./client]",
    build: Some("go build client.go"),
    test: "go test",
};
const JAVA: Client = Client {
    files: &[
        ("Client.java", include_str!("java/Client.java")),
        ("CampaignTest.java", include_str!("java/CampaignTest.java")),
        ("pom.xml", include_str!("java/pom.xml")),
    ],
    command: r#"[java, -ea, "-XX:TieredStopAtLevel=1", "-XX:-UsePerfData", -cp, target/classes, Client]"#,
    build: Some("javac -d target/classes Client.java"),
    test: "mvn test",
};
const JAVASCRIPT_TEST: (&str, &str) = ("campaign.test.js", include_str!("javascript/campaign.test.js"));
const JAVASCRIPT: Client = Client {
    files: &[
        ("client.js", include_str!("javascript/client.js")),
        JAVASCRIPT_TEST,
        ("package.json", include_str!("javascript/package.json")),
    ],
    command: "[node, client.js]",
    build: None,
    test: "npm install && npm test",
};
const TYPESCRIPT: Client = Client {
    files: &[
        ("client.ts", include_str!("typescript/client.ts")),
        JAVASCRIPT_TEST,
        ("package.json", include_str!("typescript/package.json")),
    ],
    command: "[node, client.js]",
    build: Some("npm install && npm run build"),
    test: "npm test",
};

/// Creates a folder with starter files for a target. Fails if the folder exists.
pub fn new_target(args: &NewTargetArgs) -> anyhow::Result<Exit> {
    new_target_with(args, &MoreNewTargetArgs::default())
}

pub(crate) fn new_target_with(args: &NewTargetArgs, more: &MoreNewTargetArgs) -> anyhow::Result<Exit> {
    let name = &args.name;
    let fits = |c: char| c.is_ascii_alphanumeric() || matches!(c, '-' | '_');
    if !name.starts_with(|c: char| c.is_ascii_alphabetic()) || !name.chars().all(fits) || name.len() > 60 {
        let text = format!(
            "invalid target name `{name}`: use letters, digits, `-` and `_`, and start with a letter"
        );
        return Err(Refused::new(text).into());
    }
    let find = |from: &str| {
        let hint = || suggest::hint(from, systems::all().iter().map(|system| system.name));
        systems::find(from).ok_or_else(|| Refused(format!("--from: no system is named `{from}`; {}", hint())))
    };
    let system = more.from.as_deref().map(find).transpose()?;
    if let Err(e) = std::fs::create_dir(name) {
        return Err(Refused::new(format!("cannot create the folder {name}: {e}")).into());
    }
    if args.maelstrom {
        return new_node(name, args.language);
    }
    if let Some(system) = system {
        system.write(name.as_ref()).with_context(|| format!("writing into {name}"))?;
        let (from, campaign) = (system.name, system.campaign);
        say(&format!(
            "{name}/ is a copy of `{from}`. Next:\n  squall doctor {name}/target.yaml\n  squall run {name}/{campaign}.yaml"
        ));
        return Ok(Exit::Valid);
    }
    let client = match more.client.unwrap_or_default() {
        ClientLanguage::Python => PYTHON,
        ClientLanguage::Go => GO,
        ClientLanguage::Javascript => JAVASCRIPT,
        ClientLanguage::Typescript => TYPESCRIPT,
        ClientLanguage::Java => JAVA,
    };
    let filled_in = |text: &str| text.replace("NAME", name).replace(PYTHON.command, client.command);
    let texts: Vec<_> =
        FILES.iter().chain(client.files).map(|(file, text)| (*file, filled_in(text))).collect();
    let files: Vec<_> = texts.iter().map(|(file, text)| (*file, text.as_str())).collect();
    write_project(name.as_ref(), &files).with_context(|| format!("writing into {name}"))?;
    let build = client.build.map(|build| format!("(cd {name} && {build})\n  ")).unwrap_or_default();
    say(&format!(
        "{name}/ has a target, a client and a campaign, with an example server to replace with yours. \
         Next:\n  {build}squall doctor {name}/target.yaml\n  squall run {name}/campaign.yaml\n\
         The same campaign as a test:\n  (cd {name} && {})",
        client.test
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
