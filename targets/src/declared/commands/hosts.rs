//! Decides which roles run the test commands, and which of them faults on nodes spare.

use std::sync::Arc;

use squall_cluster::container::MountSource;
use squall_engine::described::TestCommands;
use squall_engine::seed::Seed;
use squall_engine::{Deployment, Error};

use super::crashes::Crashes;
use super::discover::TEMPLATES;
use super::drive::Driver;
use super::execute::Executor;
use super::plan::is_command;
use super::settings::TestOf;
use super::setup::await_setup;
use crate::declared::image::ImageOf;
use crate::declared::part::Part;
use crate::declared::properties::Properties;
use crate::declared::system::{RoleDefinition, System};
use crate::declared::target::Declared;

/// Whether a role seems to exist only for its test templates, whatever its entrypoint does while it waits for them.
fn serves_nobody(role: &RoleDefinition, all: &[RoleDefinition]) -> bool {
    let needs = |one: &RoleDefinition, other: &RoleDefinition| {
        one.depends_on.iter().chain(&one.after).any(|it| *it == other.name)
    };
    let image = |role: &RoleDefinition| role.image.as_ref().map(|image| image.name.clone());
    // The members of a cluster share an image, and often declare neither ports nor dependencies.
    let is_peer = |other: &RoleDefinition| {
        other.name != role.name && image(other) == image(role) && !needs(role, other)
    };
    role.image.is_some()
        && role.count == 1
        && role.definition.ports.is_empty()
        && !all.iter().any(|other| needs(other, role) || is_peer(other))
}

/// Whether an image has test commands, or a mount may bring some.
fn has_templates(image: &ImageOf) -> bool {
    let files = image.obtained.get().and_then(|it| it.templates.as_ref());
    let is_mounted = image.mounts.iter().any(|mount| {
        match (&mount.source, std::path::Path::new(TEMPLATES).strip_prefix(&mount.at)) {
            (MountSource::Machine(path), Ok(rest)) => path.join(rest).is_dir(),
            (MountSource::Machine(_) | MountSource::Text(_), Err(_)) => mount.at.starts_with(TEMPLATES),
            _ => false,
        }
    });
    is_mounted || files.is_some_and(|files| files.iter().any(is_command))
}

impl System {
    /// The roles whose images cannot be obtained, although they might have the test templates that would run.
    pub fn unsearched_roles(&self, options: &serde_json::Value) -> Vec<String> {
        let Some(target) = self.target(options).ok().filter(|_| self.looks_for_templates()) else {
            return Vec::new();
        };
        let is_missing = |role: &&RoleDefinition| {
            let obtain = |image: &ImageOf| image.obtain(&role.name, &target.front.common(), &self.whole.dir);
            !role.once && role.image.as_ref().is_some_and(|image| obtain(image).is_err())
        };
        target.system.roles.iter().filter(is_missing).map(|role| role.name.clone()).collect()
    }

    /// Whether its `test` does not say what runs where.
    fn looks_for_templates(&self) -> bool {
        let is_open = |test: &TestOf| test.has_templates() && test.on.is_none() && test.templates.is_none();
        !self.whole.has_client() && self.test.as_ref().is_none_or(is_open)
    }

    /// Gives a system whose `test` does not say what runs where the roles that have test templates. This obtains their
    /// images, which blocks.
    pub fn find_templates(&mut self, options: &serde_json::Value) -> Result<(), Error> {
        if !self.looks_for_templates() {
            return Ok(());
        }
        let target = self.target(options)?;
        let (all, mut found) = (&target.system.roles, Vec::new());
        for role in all.iter().filter(|role| !role.once) {
            let Some(image) = &role.image else { continue };
            // The run reports an image that cannot be obtained.
            if image.obtain(&role.name, &target.front.common(), &self.whole.dir).is_ok()
                && has_templates(image)
            {
                found.push((role, image));
            }
        }
        // If the servers share their image with a role for the tests, only that has the variables that the tests need.
        let leaves_them = |role: &RoleDefinition, image: &ImageOf| {
            found.iter().any(|(other, its)| {
                other.name != role.name && its.name == image.name && serves_nobody(other, all)
            })
        };
        let names =
            found.iter().filter(|(role, image)| !leaves_them(role, image)).map(|(role, _)| role.name.clone());
        let names: Vec<String> = names.collect();
        if let Some(first) = names.first().cloned() {
            self.test =
                Some(TestOf { on: Some(first), found_on: names, ..self.test.take().unwrap_or_default() });
        }
        Ok(())
    }
}

impl Declared {
    /// The places of the roles that run the test commands.
    pub(in crate::declared) fn roles_of_test(&self) -> Vec<usize> {
        let names =
            self.front.test.iter().flat_map(|test| test.on.iter().chain(test.found_on.iter().skip(1)));
        names.filter_map(|name| self.roles.iter().position(|role| role.name == *name)).collect()
    }

    /// Whether a role is spared only because of how it looks.
    fn seems_idle(&self, at: usize) -> bool {
        self.front.test.as_ref().is_some_and(|test| test.has_templates() && test.spare.is_none())
            && !self.front.spares(&self.parts[at])
            && serves_nobody(&self.system.roles[at], &self.system.roles)
    }

    /// Those of them that faults on nodes spare. Some role is always left to the faults.
    pub(in crate::declared) fn spared_roles(&self) -> Vec<usize> {
        let mut spared = self.roles_of_test();
        spared.retain(|at| self.front.spares(&self.parts[*at]) || self.seems_idle(*at));
        let running = self.system.named_roles().iter().filter(|role| !role.once).count();
        if spared.len() < running { spared } else { Vec::new() }
    }

    /// Prepares the test commands, if there are any.
    pub(in crate::declared) async fn commands<'a>(
        &'a self,
        on: &Arc<Deployment>,
        seed: Seed,
    ) -> Result<Option<Box<dyn TestCommands + 'a>>, Error> {
        let Some(test) = &self.front.test else { return Ok(None) };
        self.guesses().into_iter().for_each(|text| Properties::new(on.recorder.clone()).warn(text));
        let mut hosts: Vec<&Part> = self.roles_of_test().into_iter().map(|at| &self.parts[at]).collect();
        hosts.extend(hosts.is_empty().then(|| &self.parts[0]));
        // A harness is in images, and some program of it must send the signal.
        let is_harness =
            test.has_templates() && test.on.is_some() && hosts.iter().any(|it| it.image.is_some());
        if test.setup_complete.unwrap_or(is_harness && !self.parts.iter().all(Part::is_idle)) {
            await_setup(on, test.setup_complete.is_some()).await?;
        }
        let executor = Executor::new(test, &self.front.definition, hosts, on.clone(), seed);
        Ok(Some(match test.write.as_ref().zip(test.verify.as_ref()) {
            Some(commands) => Box::new(Crashes::new(executor, commands.into())),
            None => Box::new(Driver::prepare(executor).await?),
        }))
    }

    /// A warning for each role that is spared although it runs a program of its own.
    fn guesses(&self) -> Vec<String> {
        let guessed = self.spared_roles().into_iter().filter(|at| self.seems_idle(*at));
        guessed
            .map(|at| {
                format!(
                    "kills and pauses spare `{}`, which seems only to run the test templates; if it is a server, set \
                     `spare: false` under `test`",
                    self.roles[at].name
                )
            })
            .collect()
    }
}
