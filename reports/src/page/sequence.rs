//! The messages of a story's steps as a sequence diagram.

use maud::{Markup, html};
use squall_facts::activity::Verb;
use squall_facts::story::{Call, Remark};

use crate::story::Story;
use crate::text::{at, counted, inert, shorten};

/// In pixels: the room for the times, the distance of two parties and of two arrows, and the width of a character.
const LEFT: usize = 150;
const COLUMN: usize = 340;
const ROW: usize = 30;
const CHARACTER: usize = 8;

struct Arrow<'a> {
    ends: [&'a str; 2],
    call: &'a Call,
    step: u32,
}

/// In order of time. A message that steps have at both its ends is drawn once.
fn arrows(story: &Story) -> Vec<Arrow<'_>> {
    let steps = story
        .numbered()
        .flat_map(|(number, _, step)| step.fields.calls.iter().map(move |call| (number, step, call)));
    let mut all =
        Vec::from_iter(steps.filter(|(.., call)| call.amount > 0).filter_map(|(number, step, call)| {
            let (own, peer) = (step.node.as_deref()?, call.peer.as_deref()?);
            let ends = match call.verb {
                Verb::Send => [own, peer],
                Verb::Receive => [peer, own],
                _ => return None,
            };
            (own != peer).then_some(Arrow { ends, call, step: number })
        }));
    all.sort_by_key(|it| (it.call.at_nanos, it.ends));
    all.dedup_by_key(|it| (it.call.at_nanos, it.ends));
    let mut sent = Vec::new();
    all.retain(|&Arrow { ends, call, .. }| {
        let message = (ends, &call.text);
        sent.extend((call.verb == Verb::Send && call.remark != Some(Remark::NeverRead)).then_some(message));
        call.verb == Verb::Send
            || sent.iter().position(|it| *it == message).map(|at| sent.remove(at)).is_none()
    });
    all
}

/// Empty unless three parties talk: a request and its answer need no picture.
pub(super) fn diagram(story: &Story) -> Markup {
    let (arrows, mut parties) = (arrows(story), Vec::new());
    for end in arrows.iter().flat_map(|it| it.ends) {
        if !parties.contains(&end) {
            parties.push(end);
        }
    }
    let x = |name: &str| LEFT + COLUMN * parties.iter().take_while(|it| **it != name).count();
    let (width, height) =
        (LEFT + COLUMN * parties.len().saturating_sub(1) + LEFT / 2, ROW * (arrows.len() + 2));
    html! { @if parties.len() > 2 {
        h3 { "Messages of these steps " span.soft { "time runs downward; dashed: never read" } }
        div.scroll { svg.sequence width=(width) height=(height) role="img" aria-label="The messages of the steps above" {
            @for name in &parties {
                text.party x=(x(name)) y="14" { (inert(name)) }
                line x1=(x(name)) x2=(x(name)) y1="22" y2=(height) {}
            }
            @for (Arrow { ends, call, step }, y) in arrows.iter().zip((2 * ROW - 6..).step_by(ROW)) {
                @let [from, to] = ends.map(x);
                @let barb = if from < to { to - 7 } else { to + 7 };
                @let label = if call.text.is_empty() { counted(call.amount, "byte") } else { inert(&call.text) };
                text.time x="0" y=(y) { (at(call.at_nanos)) ", step " (step) }
                path.unread[call.remark == Some(Remark::NeverRead)] d=(format!("M{from} {y}H{to}M{barb} {}L{to} {y}L{barb} {}", y - 4, y + 4)) {}
                text x=(from.midpoint(to)) y=(y - 6) { title { (label) } (shorten(&label, from.abs_diff(to) / CHARACTER)) }
            }
        } }
    } }
}
