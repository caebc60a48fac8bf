//! The assertions of a hunt's programs, over all its runs.

use maud::{Markup, html};

use super::HuntReport;
use crate::text::{count, inert};

/// Assertions that are listed; `findings.json` has all.
const LISTED: usize = 1000;

pub(super) fn section(report: &HuntReport) -> Markup {
    let mut all: Vec<_> = report.assertions.iter().collect();
    all.sort_by_key(|assertion| (assertion.violated == 0, !assertion.is_unreached(), assertion.held));
    html! { section id="assertions" {
        h2 { "Assertions" }
        p.soft {
            "No run reached " (count(report.unreached().count() as u64)) " of " (count(all.len() as u64))
            ". That is not a finding: it shows what the hunt has not tested. The numbers count runs."
        }
        div.scroll { table {
            thead { tr { th {} th { "assertion" } th { "kind" } th { "source" } th.right { "reached" } th.right { "held" } th.right { "violated" } } }
            tbody { @for assertion in all.iter().take(LISTED) { tr {
                @let class = if assertion.violated > 0 { "no" } else if assertion.held > 0 { "yes" } else { "maybe" };
                td { span.chip.(class) { (assertion.state()) } }
                td.name { (inert(&assertion.name)) }
                td.tight { (inert(&assertion.kind)) }
                td { code { (inert(&assertion.location)) } }
                @for runs in [assertion.reached, assertion.held, assertion.violated] { td.right.num { (count(runs)) } }
            } } }
        } }
        @if all.len() > LISTED { p.soft { "… and " (count((all.len() - LISTED) as u64)) " that only findings.json lists." } }
    } }
}
