//! Resolves a campaign into runs. Every target, workload and fault is built once, so that errors appear before
//! anything starts.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use serde_json::Value as Json;
use squall_engine::Error;
use squall_engine::described::{Group, client_nodes, is_of_description, nodes_of_roles};
use squall_engine::protocol::{Kind, Target};
use squall_facts::UNTESTED;
use squall_facts::faults::Trait;

use super::{ALL, DEFAULT_LANES};
use super::{Campaign, Choice, Complaint, Override, Place, RunPlan, anomalies, is_everything, naming, swarm};
use crate::internal::descriptions;
use crate::registry::find;
use crate::{Refused, Registry, declared};

/// A combination of the matrix.
struct Combination<'a> {
    target: &'a Choice,
    workload: &'a Choice,
    faults: Vec<Choice>,
}

impl Campaign {
    /// Every run of this campaign (of this shard, if it has one), in order.
    pub fn resolve(&self, registry: &Registry) -> Result<Vec<RunPlan>, Refused> {
        self.plans(registry).map_err(|c| c.within(self.source.as_ref()).into())
    }

    fn plans(&self, registry: &Registry) -> Result<Vec<RunPlan>, Complaint> {
        if self.faults.iter().flatten().any(|f| f.name == ALL) {
            let mut spelled_out = self.clone();
            spelled_out.spell_out(registry, None);
            return spelled_out.plans(registry);
        }
        self.check_names(registry)?;
        self.check_selections(registry)?;
        self.check_expectations()?;
        let matrix = self.matrix();
        if matrix.is_empty() {
            return Err(Complaint::new("`exclude` leaves no combination to run", None));
        }
        let alone = matrix.len() == 1 && self.repeat == 1;
        let mut plans = Vec::new();
        let mut seen = BTreeSet::new();
        for combination in &matrix {
            let plan = self.plan(registry, combination, alone)?;
            if !seen.insert(plan.combination.clone()) {
                let text = format!("the combination {} appears twice", plan.combination);
                return Err(Complaint::new(text, combination.target.at));
            }
            for repeat in 0..self.repeat {
                plans.push(self.repeated(&plan, repeat, alone));
            }
        }
        let mine = |(index, plan)| self.shard.is_none_or(|s| s.has(index)).then_some(plan);
        Ok(plans.into_iter().enumerate().filter_map(mine).collect())
    }

    /// Builds every target, workload and fault once, to report errors with their position in the file.
    pub(super) fn check_names(&self, registry: &Registry) -> Result<(), Complaint> {
        for choice in &self.targets {
            target(registry, choice)?;
        }
        for choice in &self.workloads {
            make("workload", registry.workloads(), &consistency(choice).0)?;
        }
        for set in &self.faults {
            for (at, choice) in set.iter().enumerate() {
                self.check_fault(registry, choice)?;
                if set[..at].contains(choice) {
                    return Err(Complaint::new(format!("`{}` appears twice", choice.name), choice.at));
                }
            }
        }
        for choice in self.schedule.iter().flat_map(|s| &s.faults) {
            self.check_fault(registry, choice)?;
        }
        Ok(())
    }

    fn check_fault(&self, registry: &Registry, choice: &Choice) -> Result<(), Complaint> {
        let at = || choice.options_at.first().map(|o| o.1).or(choice.at);
        match self.provider.own_fault(choice).map_err(|e| Complaint::new(e.0, at()))? {
            Some(_) => Ok(()),
            None if registry.is_of_description(&choice.name) && self.provider.name() != "attach" => registry
                .make_fault(&choice.name, &choice.options)
                .map(drop)
                .map_err(|e| Complaint::new(e.to_string(), at())),
            None => make("fault", registry.faults(), choice).map(drop),
        }
    }

    fn matrix(&self) -> Vec<Combination<'_>> {
        let mut matrix = Vec::new();
        for target in &self.targets {
            for workload in &self.workloads {
                for faults in &self.faults {
                    if !self.exclude.iter().any(|e| e.matches(target, workload, faults)) {
                        matrix.push(Combination { target, workload, faults: faults.clone() });
                    }
                }
            }
        }
        matrix
    }

    /// Builds and validates the plan for the first repeat of a combination.
    fn plan(&self, registry: &Registry, of: &Combination<'_>, alone: bool) -> Result<RunPlan, Complaint> {
        let (workload, consistency) = consistency(of.workload);
        let target = target(registry, of.target)?;
        let (faults, mut warnings) = self.supported_faults(registry, of, &*target)?;
        warnings.extend(consistency.iter().flat_map(|asked| weaker_parts(registry, &workload, asked)));
        let made = make("workload", registry.workloads(), &workload)?;
        let consistency = consistency.unwrap_or_else(|| made.consistency(target.promises()));
        let combination = self.name_of(registry, of, &*target, &faults);
        let mut plan = RunPlan {
            name: combination.clone(),
            combination,
            seed: naming::seed(self.seed, alone, &workload, &faults, 0),
            lanes: self.lanes.or_else(|| is_everything(&of.faults).then_some(DEFAULT_LANES)),
            consistency,
            warnings,
            ..RunPlan::of(self, of.target.clone(), workload, faults)
        };
        let only_size =
            descriptions(registry).only_size(of.target).filter(|_| self.provider.name() != "attach");
        let size = nodes_of_roles(&*target).or(only_size);
        plan.nodes = size.filter(|_| !self.nodes_said).map_or(plan.nodes, |nodes| nodes as u32);
        self.apply_overrides(of.workload, &*target, &mut plan);
        let expected = anomalies::warnings(&plan);
        plan.warnings.extend(expected);
        let described = descriptions(registry).of(of.target).ok().flatten();
        plan.warnings.extend(
            described.iter().flat_map(|it| declared::misspelt_options(&it.system, &of.target.options)),
        );
        let problem = |plan: &RunPlan| {
            let spec = plan.spec(registry, PathBuf::new());
            spec.and_then(|spec| Ok(squall_engine::run::check(&spec)?)).err().map(|e| format!("{e:#}"))
        };
        if let Some(why) = problem(&plan) {
            // An error that remains without faults is not theirs.
            let calm = RunPlan { faults: Vec::new(), schedule: Vec::new(), ..plan };
            let of_faults = problem(&calm).as_ref() != Some(&why);
            let mut faults = of.faults.iter().chain(self.schedule.iter().flat_map(|s| &s.faults));
            let at = faults.find_map(|fault| fault.at).filter(|_| of_faults).or(of.workload.at);
            return Err(Complaint::new(why, at));
        }
        plan.feasibility(registry, &*target).map_err(|why| self.locate(why))?;
        Ok(plan)
    }

    /// The name of a combination with these `faults`. Names of runs without roles, aimed faults or a workload of the
    /// description are released, so they ignore the schedule and the description's `name`.
    fn name_of(
        &self,
        registry: &Registry,
        of: &Combination<'_>,
        made: &dyn Target,
        faults: &[Choice],
    ) -> String {
        let scheduled: Vec<&Choice> = self.schedule.iter().flat_map(|step| &step.faults).collect();
        let is_released = nodes_of_roles(made).is_none()
            && !is_of_description(&of.workload.name)
            && !faults.iter().chain(scheduled.iter().copied()).any(naming::is_aimed);
        if is_released {
            return naming::combination(of.target, of.workload, faults, &[]);
        }
        let is_namesake = |other: &Choice| {
            other.name != of.target.name
                && (declared::label(&other.name) == made.name()
                    || target(registry, other).is_ok_and(|other| other.name() == made.name()))
        };
        let mut named = of.target.clone();
        // A file with a name of its own keeps that, and folders tell copies of a description apart.
        if Path::new(&named.name).file_stem().is_some_and(|stem| stem == "target")
            && !self.targets.iter().any(is_namesake)
        {
            named.name = made.name().to_owned();
        }
        naming::combination(&named, of.workload, faults, &scheduled)
    }

    /// Returns the faults that the target supports, and a warning for each dropped one. Fails on an unsupported fault
    /// that may not be dropped.
    fn supported_faults(
        &self,
        registry: &Registry,
        of: &Combination<'_>,
        target: &dyn Target,
    ) -> Result<(Vec<Choice>, Vec<String>), Complaint> {
        let faults = &of.faults;
        // A description that cannot be loaded was refused when its target was built.
        let declared = descriptions(registry).variations(of.target).ok().flatten();
        let ruled_out_by = |choice: &Choice| {
            let declared = declared.as_ref()?;
            let mut harms = registry.make_fault(&choice.name, &Json::Null).ok()?.variations();
            // These are its default ways. It does not list them, because a hunt chooses others.
            if choice.name == "rotate" {
                harms.includes = vec!["partition".into(), "kill".into()];
            }
            let is_refused =
                choice.name != "stop" && harms.includes.iter().any(|it| target.refuses(it).is_some());
            let is_left_out = !declared.survives(&choice.name, &harms, &of.target.options);
            is_left_out.then_some("leave_out").or(is_refused.then_some("refuses"))
        };
        let key_against =
            |choice: &Choice| ruled_out_by(choice).filter(|_| self.faults_may_drop || choice.of_all);
        let (mut kept, mut warnings, mut destructive) = (Vec::new(), Vec::new(), Vec::new());
        for choice in faults {
            match (target.refuses(&choice.name), key_against(choice)) {
                (None, _) if choice.of_all && Trait::Unsurvivable.is_of(&choice.name) => {
                    destructive.push(format!("`{}`", choice.name));
                }
                (None, Some(key)) => {
                    warnings.push(format!("{UNTESTED}`{}`, because of `{key}`", choice.name))
                }
                (None, None) if choice.of_all => {
                    let made = self.provider.make_fault(registry, choice);
                    match made.and_then(|fault| Ok(fault.fits(target)?)) {
                        Ok(()) => kept.push(choice.clone()),
                        Err(e) => warnings.push(format!("{e:#}; `{}` was dropped", choice.name)),
                    }
                }
                (None, None) => kept.push(choice.clone()),
                (Some(why), _) => {
                    let (fault, target) = (&choice.name, target.name());
                    let text = format!("the target `{target}` does not support the fault `{fault}`: {why}");
                    if !self.faults_may_drop && !choice.of_all {
                        return Err(Complaint::new(text, choice.at));
                    }
                    warnings.push(format!("{text}; dropped"));
                }
            }
        }
        if let Some(key) = faults.iter().find_map(key_against).filter(|_| kept.is_empty()) {
            let names = Vec::from_iter(faults.iter().map(|it| &*it.name)).join("`, `");
            let text = format!(
                "`{key}` leaves none of the default faults (`{names}`); choose others with `--faults`, or run with `--faults none`"
            );
            return Err(Complaint::new(text, of.target.at));
        }
        let asked = kept.iter().chain(self.schedule.iter().flat_map(|step| &step.faults));
        // The options of `rotate` may replace its default ways.
        let asked = asked.filter(|it| it.name != "rotate" || it.options.get("by").is_none());
        let despite = BTreeSet::from_iter(asked.filter_map(|it| Some((&it.name, ruled_out_by(it)?))));
        warnings.extend(despite.into_iter().map(|(name, key)| {
            format!("`{name}` runs because it was asked for, although `{key}` rules it out; a violation may be no bug")
        }));
        if !destructive.is_empty() {
            let names = destructive.join(", ");
            warnings.push(format!("`all` leaves out the faults that can destroy acknowledged data: {names}"));
        }
        if is_everything(faults) {
            let own = BTreeSet::from_iter(Group::all(target).iter().flat_map(Group::own_faults));
            warnings.extend(
                own.iter().map(|name| format!("{UNTESTED}`{name}`, which `all` does not include; name it")),
            );
        }
        if is_everything(faults) && squall_engine::described::roles(target).len() > 1 {
            let names = Vec::from_iter(Trait::OfApplications.faults()).join("`, `");
            warnings.push(format!(
                "`all` leaves out the faults that need an aim, which a hunt or a campaign can give: `{names}`"
            ));
        }
        Ok((kept, warnings))
    }

    /// Applies the overrides that match this combination. Later ones take precedence.
    fn apply_overrides(&self, workload: &Choice, target: &dyn Target, plan: &mut RunPlan) {
        let mut concurrency = self.concurrency;
        let meant = |o: &&Override| o.of.matches(&plan.target, workload, &plan.faults);
        for o in self.overrides.iter().filter(meant).collect::<Vec<_>>() {
            concurrency = o.set.concurrency.unwrap_or(concurrency);
            plan.apply_settings(o.set.clone());
        }
        plan.workers = concurrency.workers(client_nodes(target, plan.nodes as usize) as u32);
    }

    fn repeated(&self, first: &RunPlan, repeat: u32, alone: bool) -> RunPlan {
        let combination = &first.combination;
        let width = self.repeat.to_string().len();
        let name = match self.repeat {
            1 => combination.clone(),
            _ => format!("{combination}-r{:0width$}", repeat + 1),
        };
        let seed = naming::seed(self.seed, alone, &first.workload, &first.faults, repeat);
        let plan = RunPlan { name, repeat, seed, ..first.clone() };
        if self.swarm { swarm::drawn(plan) } else { plan }
    }
}

/// Splits the `consistency` option, if any, from the rest of the workload.
fn consistency(workload: &Choice) -> (Choice, Option<String>) {
    let mut plain = workload.clone();
    let explicit = plain.options.as_object_mut().and_then(|o| o.remove("consistency"));
    if plain.options.as_object().is_some_and(|o| o.is_empty()) {
        plain.options = Json::Null;
    }
    let explicit = explicit.map(|c| c.as_str().map_or_else(|| c.to_string(), str::to_owned));
    (plain, explicit)
}

/// Warnings for the parts of a `mix` that check less than the model that was asked for.
fn weaker_parts(registry: &Registry, workload: &Choice, asked: &str) -> Vec<String> {
    let parts = workload.options["of"].as_array().filter(|_| workload.name == "mix").into_iter().flatten();
    let warning = |part: &Json| {
        let name = part.as_str().or_else(|| Some(part.as_object()?.keys().next()?))?;
        let part = registry.make_workload(name, &Json::Null).ok()?;
        let checked = part.consistency(asked);
        (part.variations().lowers_model && checked != asked).then(|| {
            format!("{UNTESTED}`{asked}` for `{name}`, which checks only `{checked}` within a `mix`; use `register` instead")
        })
    };
    parts.filter_map(warning).collect()
}

/// Builds a target from its description file or from the registry.
fn target(registry: &Registry, choice: &Choice) -> Result<Arc<dyn Target>, Complaint> {
    if !declared::is_path(&choice.name) {
        return make("target", registry.targets(), choice);
    }
    let loaded = descriptions(registry).load(&choice.name, &choice.options);
    let target = loaded.map_err(|e| Complaint::new(e.0, choice.at))?.target(&choice.options);
    let at = choice.options_at.first().map(|o| o.1).or(choice.at);
    Ok(Arc::new(target.map_err(|e| Complaint::new(e.to_string(), at))?))
}

/// Builds the chosen kind. Errors point at the name or at the offending option.
fn make<T: ?Sized>(what: &str, kinds: &[Kind<T>], choice: &Choice) -> Result<Arc<T>, Complaint> {
    let system =
        crate::suggest::nearest(&choice.name, crate::systems::all().iter().map(|system| system.name));
    let has_near_kind =
        || crate::suggest::nearest(&choice.name, kinds.iter().map(|kind| kind.name)).is_some();
    let kind = find(what, kinds, &choice.name).map_err(|e| match system.filter(|_| what == "target") {
        Some(meant) if meant != choice.name && !has_near_kind() => {
            format!("no target is named `{}`; did you mean `{meant}`?", choice.name)
        }
        _ => e.0,
    });
    let kind = kind.map_err(|text| Complaint::new(text, choice.at))?;
    (kind.build)(&choice.options).map_err(|e| Complaint::new(e.to_string(), error_position(kind, choice, &e)))
}

/// The position of the first option that causes the same error on its own.
fn error_position<T: ?Sized>(kind: &Kind<T>, choice: &Choice, error: &Error) -> Option<Place> {
    let text = error.to_string();
    let fails = |name: &str| {
        let one = Json::Object([(name.to_owned(), choice.options[name].clone())].into_iter().collect());
        (kind.build)(&one).is_err_and(|e| e.to_string() == text)
    };
    choice.options_at.iter().find(|(name, _)| fails(name)).map(|(_, at)| *at).or(choice.at)
}
