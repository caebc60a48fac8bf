//! Decides what follows when a program has ended: whether that is held against it, and who starts it again.
//!
//! | the exit | is an anomaly | its next start |
//! | --- | --- | --- |
//! | squall has caused it | no | when the fault lets the node up |
//! | of a set-up | no | never |
//! | under `watchdog` or `restart` | no, but a loop fails the recovery | after their delay; only `restart` applies before the cluster serves |
//! | during a fault that excuses it | no | when that fault ends |
//! | in the grace after such a fault | no | at once the first time, and else by healing |
//! | of a twin, a node that is no member, or before the cluster serves | no | none of its own |
//! | any other | yes | none of its own |

use std::time::Duration;

use squall_cluster::ExitEvent;

use super::Deployment;
use super::lifecycle::{self, AfterExit};
use crate::membership::Standing;

/// Why a program that has ended by itself is started again.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Restarter {
    Role,
    Watchdog,
    /// See [`Deployment::grant_late_start`].
    LateStart,
}

#[derive(Clone, Copy, Debug)]
pub(crate) struct Fate {
    /// What the node's role says.
    pub after_exit: AfterExit,
    pub restart: Option<(Restarter, Duration)>,
    /// Whether it was allowed to end, even if squall has not asked for that.
    pub is_excused: bool,
    /// Whether it has ended by itself in a cluster that serves, and has no restart.
    pub stays_down: bool,
    /// Whether only a fault excuses it, and no policy of the user's.
    pub is_blamed_on_fault: bool,
}

impl Deployment {
    /// Decides on an exit, once. `serves` says whether the cluster has started, and `lacks_room` whether the machine's disk is nearly full.
    pub(crate) fn fate(&self, node: usize, event: &ExitEvent, serves: bool, lacks_room: bool) -> Fate {
        let after_exit = if event.expected {
            lifecycle::count_anew(self, node);
            AfterExit::Nothing
        } else {
            lifecycle::decide(self, node, event.exit)
        };
        let has_finished = after_exit == AfterExit::Finished;
        let is_own = !event.expected && !has_finished;
        let watchdog = self.watchdog.filter(|_| !has_finished);
        let restart = match (after_exit, watchdog.filter(|_| serves)) {
            _ if !is_own => None,
            // Many services exit until those that they need are up, and rely on their restart policy.
            (AfterExit::RestartAfter(delay), watchdog) => Some((Restarter::Role, watchdog.unwrap_or(delay))),
            (_, Some(delay)) => Some((Restarter::Watchdog, delay)),
            (_, None) => self.grant_late_start(node, event).then_some((Restarter::LateStart, Duration::ZERO)),
        };
        let has_policy = restart.is_some_and(|(by, _)| by != Restarter::LateStart);
        if !has_policy {
            lifecycle::note_provoked_exit(self, node, event);
        }
        // A removal can take effect long after the fault that asked for it, and the node then ends by itself.
        let leaves = self.roll.standing(node) != Standing::Member;
        let is_twin = crate::described::is_twin(&*self.target, node);
        let may_end = !serves || leaves || has_finished || is_twin || watchdog.is_some() || restart.is_some();
        let is_excused = may_end || self.excuses.now(node) || lacks_room;
        let stays_down = serves && is_own && restart.is_none();
        let is_described = self.target.described().is_some();
        self.own_exits.note(node, &event.program, is_excused && stays_down && !is_twin && is_described);
        let is_blamed_on_fault =
            serves && is_own && !has_policy && !leaves && !is_twin && self.excuses.now(node);
        Fate { after_exit, restart, is_excused, stays_down, is_blamed_on_fault }
    }
}
