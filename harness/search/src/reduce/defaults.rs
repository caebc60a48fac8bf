//! Candidates in which options that a hunt draws have their defaults. The system keeps its promises under any of these values,
//! so a run that still fails shows the same bug, and the options that remain are those that it needs.

use serde_json::Value as Json;
use squall_campaign::Registry;
use squall_campaign::campaign::{Choice, RunPlan};
use squall_campaign::internal::descriptions;
use squall_engine::vary::{TargetVariations, Varied};

use super::candidates::Candidate;

/// What hunts draw for one target.
pub(super) struct Drawn(Vec<TargetVariations>);

impl Drawn {
    pub fn of(target: &Choice, registry: &Registry) -> Drawn {
        // A built-in target does not list the options that it was given.
        let is_built_in = descriptions(registry).of(target).is_ok_and(|it| it.is_none());
        let options = [Some(&target.options), is_built_in.then_some(&Json::Null)].into_iter().flatten();
        let made = options.filter_map(|options| registry.make_target(&target.name, options).ok());
        Drawn(made.map(|target| target.variations()).collect())
    }

    /// The target without all such options and without each, and then the same for the workload.
    pub fn candidates(&self, plan: &RunPlan, registry: &Registry) -> Vec<Candidate> {
        let decides_promises = |name: &str| {
            let mut conditions = self.0.iter().flat_map(|it| &it.left_out).filter_map(|it| it.when.as_ref());
            conditions.any(|(option, _)| option == name)
        };
        let of_target = self.0.iter().flat_map(|it| &it.options).filter(|it| !decides_promises(it.name()));
        let targets = without_each(&plan.target, of_target.cloned().collect()).into_iter();
        let targets = targets.map(|(what, target)| (what, RunPlan { target, ..plan.clone() }));

        let workload = registry.make_workload(&plan.workload.name, &plan.workload.options);
        let mut of_workload =
            workload.map(|it| it.variations()).map_or(Vec::new(), |it| [it.options, it.alone].concat());
        let replaced =
            Vec::from_iter(self.0.iter().filter_map(|it| it.workloads.get(&plan.workload.name)).flatten());
        // `keys` has candidates of its own, and its default is not the smallest value.
        of_workload.retain(|own| own.name() != "keys" && replaced.iter().all(|it| it.name() != own.name()));
        let workloads = without_each(&plan.workload, of_workload).into_iter();
        let workloads = workloads.map(|(what, workload)| (what, RunPlan { workload, ..plan.clone() }));
        targets.chain(workloads).map(|(what, plan)| Candidate { what, plan }).collect()
    }
}

/// `choice` without all options that have a drawn value, if there are several, and without each.
fn without_each(choice: &Choice, varied: Vec<Varied>) -> Vec<(String, Choice)> {
    let is_drawn = |it: &&Varied| {
        let value = it.name().split('.').try_fold(&choice.options, |within, key| within.get(key));
        // With a share of 1, no run has the default, and nothing says that it keeps the promises.
        it.share() < 1.0 && value.is_some_and(|value| it.values().contains(value))
    };
    let mut names = Vec::from_iter(varied.iter().filter(is_drawn).map(Varied::name));
    names.sort_unstable();
    names.dedup();
    let without = |names: &[&str]| {
        let mut choice = choice.clone();
        names.iter().for_each(|name| remove(&mut choice.options, name));
        (format!("the default of {}", names.join(", ")), choice)
    };
    (names.len() > 1).then(|| without(&names)).into_iter().chain(names.chunks(1).map(without)).collect()
}

/// Removes the option `a`, or the entry `a.b` and a map that this leaves empty.
fn remove(options: &mut Json, name: &str) {
    let Some(map) = options.as_object_mut() else { return };
    let Some((key, rest)) = name.split_once('.') else {
        map.remove(name);
        return;
    };
    map.get_mut(key).into_iter().for_each(|inner| remove(inner, rest));
    if map.get(key).and_then(Json::as_object).is_some_and(|inner| inner.is_empty()) {
        map.remove(key);
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn only_drawn_values_whose_default_is_sound_are_removed() {
        let options = json!({"bug": "x", "fsync": "always", "batch": 7, "a": 1, "settings": {"b": "2"}});
        let varied = vec![
            Varied::new("fsync", 1.0, ["always"]),
            Varied::new("batch", 0.5, [1, 10]),
            Varied::new("a", 0.5, [1]),
            Varied::new("settings.b", 0.5, ["2"]),
        ];
        let all = without_each(&Choice { options, ..Choice::named("db") }, varied);
        assert_eq!(all[0].1.options, json!({"bug": "x", "fsync": "always", "batch": 7}));
        assert_eq!(
            Vec::from_iter(all.iter().map(|(what, _)| &**what)),
            ["the default of a, settings.b", "the default of a", "the default of settings.b"]
        );
    }
}
