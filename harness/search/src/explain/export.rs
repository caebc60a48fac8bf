//! Writes a finding as a folder for the maintainers of the system: a bug report, and what reproduces it elsewhere.

use std::collections::BTreeSet;
use std::fmt::Write as _;
use std::fs;
use std::path::{Path, PathBuf};

use anyhow::Context as _;
use squall_campaign::internal::{Loaded, descriptions, masked, remove_tree};
use squall_campaign::{Refused, Registry};
use squall_engine::Stop;
use squall_reports::internal::Story;
use squall_reports::text::inert;
use squall_simulated::Inputs;

use super::logs;
use super::secrets::Secrets;
use crate::replay::changes_since;
use crate::shrink::campaign_file::with_target;
use crate::stored::Stored;

/// The campaign of the smallest run, in that run's folder and in an export.
pub(super) const CAMPAIGN: &str = "smallest.yaml";
/// The folder of an export that has the description and its files.
const SYSTEM: &str = "system";
/// Why a build context, a mount or a file of variables is not copied whole.
const SOURCE: &str = "services are built or configured from it, and it may hold secrets";
/// A larger file of the description's folder is named instead of copied.
const FILE_MAX: u64 = 16 << 20;

/// Creates the folder `to` for the story of the run in `run`. Its smallest run is repeated in `store`, because the files that
/// are copied must still be those of the story.
pub async fn export(
    registry: &Registry,
    (run, story): (&Path, &Story),
    (to, store): (&Path, &Path),
    stop: &Stop,
) -> anyhow::Result<()> {
    let smallest = Stored::read(&run.join(&story.run))?;
    let campaign = fs::read_to_string(smallest.dir.join(CAMPAIGN)).map_err(|_| {
        Refused(format!(
            "{} has no campaign to hand on; explain it with `--again` and a longer `--time-limit`",
            run.display()
        ))
    })?;
    // This also tells squall the description's secrets.
    let mut lab = super::lab_in(store, registry, &smallest, stop)?;
    let again = lab.scratch_folder();
    let repeated = lab.keep(&smallest.plan, again.clone()).await;
    let changes = changes_since(&smallest.dir, &again);
    remove_tree(&again).ok();
    if let Some(changes) =
        changes.filter(|_| !repeated.as_ref().is_ok_and(|it| it.hash == smallest.result.hash))
    {
        return Err(Refused(format!(
            "--export: the story is of another system, because {changes}; undo that, or add `--again`"
        ))
        .into());
    }
    anyhow::ensure!(
        repeated?.hash.is_some(),
        "nothing was exported, because the smallest run was not repeated to its end"
    );
    let loaded = descriptions(registry).of(&smallest.plan.target)?;
    fs::create_dir(to).map_err(|e| {
        Refused(format!("--export: {} cannot be created: {e}; name a new folder", to.display()))
    })?;
    let filled = fill(&smallest, loaded.as_deref(), campaign, story, to)
        .with_context(|| format!("cannot write {}", to.display()));
    if filled.is_err() {
        remove_tree(to).ok();
    }
    filled
}

fn fill(
    smallest: &Stored,
    loaded: Option<&Loaded>,
    mut campaign: String,
    story: &Story,
    to: &Path,
) -> anyhow::Result<()> {
    let (mut secrets, mut copies) = (Secrets::default(), Vec::new());
    let read: Vec<PathBuf> =
        Inputs::of(&smallest.dir).unwrap_or_default().files.into_keys().map(PathBuf::from).collect();
    let (description, mut missing, mut changed) =
        (Path::new(&smallest.plan.target.name), Vec::new(), Vec::new());
    if let (Some(folder), Some(name)) = (description.parent(), description.file_name())
        && let Some(loaded) = loaded
        && description.is_absolute()
        && description.is_file()
    {
        let real = folder.canonicalize()?;
        let sources = BTreeSet::from_iter(loaded.sources().iter().filter_map(|it| it.canonicalize().ok()));
        let outside = sources.iter().filter(|it| !it.starts_with(&real)).filter_map(|it| it.file_name());
        missing.extend(
            outside.map(|name| format!("{}: it is outside the description's folder", name.display())),
        );
        // Files of variables and secrets are among the sources, and only Compose files are safe to hand on.
        let (copied, named): (Vec<_>, Vec<_>) =
            sources.iter().partition(|it| loaded.is_composed_of(it) || read.contains(it));
        let named =
            named.into_iter().filter_map(|it| Some(Path::new(SYSTEM).join(it.strip_prefix(&real).ok()?)));
        missing.extend(named.map(|it| format!("{}: {SOURCE}", it.display())));
        let own = read.iter().chain(copied).filter_map(|file| file.strip_prefix(&real).ok());
        let own = own.filter(|it| !it.iter().any(|part| part == "__pycache__"));
        for name in BTreeSet::from_iter(own.chain([Path::new(name)])) {
            let (file, copy) = (real.join(name), Path::new(SYSTEM).join(name));
            match withheld(&file) {
                Some(why) => missing.push(format!("{}: {why}", copy.display())),
                None => {
                    let bytes = fs::read(&file)?;
                    let ending = name.extension().unwrap_or_default().to_string_lossy();
                    secrets.add_settings(std::str::from_utf8(&bytes).unwrap_or_default(), &ending);
                    copies.push((copy, bytes, file.metadata()?.permissions()));
                }
            }
        }
        campaign = with_target(&campaign, &smallest.plan.target, &format!("./{SYSTEM}/{}", name.display()));
    }
    let write = |name: &Path, bytes: &[u8]| {
        let path = to.join(name);
        path.parent()
            .map_or(Ok(()), fs::create_dir_all)
            .and_then(|()| fs::write(path, secrets.blanked(bytes)))
    };
    for (copy, bytes, permissions) in copies {
        changed.extend((secrets.blanked(&bytes) != bytes).then(|| copy.display().to_string()));
        write(&copy, &bytes)?;
        fs::set_permissions(to.join(&copy), permissions)?;
    }
    changed
        .extend((secrets.blanked(campaign.as_bytes()) != campaign.as_bytes()).then(|| CAMPAIGN.to_owned()));
    write(CAMPAIGN.as_ref(), campaign.as_bytes())?;
    for name in ["report.html", "story.json", "inputs.json"]
        .into_iter()
        .filter(|name| smallest.dir.join(name).exists())
    {
        write(name.as_ref(), &fs::read(smallest.dir.join(name))?)?;
    }
    for log in logs::files(&smallest.dir) {
        write(&Path::new("logs").join(&log.node).join(&log.name), &log.read())?;
    }
    Ok(write("README.md".as_ref(), report(story, &campaign, &missing, &changed).as_bytes())?)
}

/// Why a file of the description's folder is not handed on.
fn withheld(file: &Path) -> Option<&'static str> {
    let Ok(about) = file.metadata() else { return Some("it no longer exists") };
    let has_secret = || {
        let bytes = fs::read(file).unwrap_or_default();
        let text = String::from_utf8_lossy(&bytes);
        let is_binary = text.as_bytes() != bytes;
        is_binary && masked(&text) != text || text.contains("PRIVATE KEY-----")
    };
    match file.file_name().is_some_and(|name| name.as_encoded_bytes().starts_with(b".env")) {
        _ if about.len() > FILE_MAX => Some("it is larger than 16 MiB"),
        true => Some("it may hold secrets"),
        false => has_secret().then_some("it holds a secret"),
    }
}

fn report(story: &Story, campaign: &str, missing: &[String], changed: &[String]) -> String {
    // An indented block cannot be ended by its contents.
    let block = |text: &str| text.lines().fold(String::new(), |out, line| out + "    " + &inert(line) + "\n");
    let mut out = story.markdown();
    let _ = write!(
        out,
        "\n## Reproduce\n\nThe run is simulated by squall {}: the real programs run unmodified, in virtual time. With the same \
         programs installed, on Linux for {}:\n\n    squall run {CAMPAIGN}\n\nIt prints `INVALID (as expected)` if the failure \
         comes again. Another build of a program or library can change the timing; then try further seeds with \
         `--repeat 20`. The campaign is:\n\n{}\n`report.html` has every operation, `logs` the nodes' logs, and `inputs.json` the \
         digests of all programs and libraries.\n",
        env!("CARGO_PKG_VERSION"),
        squall_simulated::internal::Machine::here(),
        block(campaign)
    );
    if campaign.contains("<secret ") {
        out +=
            "\nFor each `<secret NAME>` of the campaign, set the variable `SQUALL_SECRET_NAME` to a value.\n";
    }
    if !changed.is_empty() {
        let _ =
            write!(out, "\nSecrets are replaced with `x` in these files:\n\n{}", block(&changed.join("\n")));
    }
    if !missing.is_empty() {
        let _ =
            write!(out, "\nThe run needs these files, which are left out:\n\n{}", block(&missing.join("\n")));
    }
    out
}
