//! Charts of a hunt's progress, with a numbered mark at each finding's discovery.

use maud::{Markup, html};

use super::{HuntReport, Sample};
use crate::text::{count, inert, round_seconds};

const WIDTH: f64 = 1100.0;
const LEFT: f64 = 64.0;
const RIGHT: f64 = WIDTH - 40.0;
const TOP: f64 = 28.0;
const BOTTOM: f64 = 160.0;

/// One measure of the samples over time.
pub(super) fn chart(report: &HuntReport, title: &str, detail: &str, measure: fn(&Sample) -> u64) -> Markup {
    let highest = report.progress.iter().map(measure).max().unwrap_or(0).max(1);
    let end = report.progress.last().map_or(0.0, |sample| sample.seconds).max(1.0);
    let x = |seconds: f64| (LEFT + (RIGHT - LEFT) * (seconds / end).min(1.0)).round();
    let y = |value: u64| (BOTTOM - (BOTTOM - TOP) * value as f64 / highest as f64).round();
    let points =
        report.progress.iter().map(|sample| format!(" L{} {}", x(sample.seconds), y(measure(sample))));
    let path = format!("M{LEFT} {BOTTOM}{}", points.collect::<String>());
    let seen = report.findings.iter().zip(1..).filter(|(finding, _)| finding.runs > 0);
    let step = tick_step(end);
    html! {
        figure.plot.wide {
            figcaption { (title) " " span { (detail) } }
            svg.curve viewBox=(format!("0 0 {WIDTH} {}", BOTTOM + 24.0)) role="img" aria-label=(title) {
                @for value in [0, highest / 2, highest] {
                    line.lane-line x1=(LEFT) x2=(RIGHT) y1=(y(value)) y2=(y(value)) {}
                    text.lane-soft x=(LEFT - 8.0) y=(y(value) + 4.0) text-anchor="end" { (count(value)) }
                }
                @for at in (1..).map(|tick| f64::from(tick) * step).take_while(|at| *at <= end) {
                    text.lane-soft x=(x(at)) y=(BOTTOM + 17.0) text-anchor="middle" { (round_seconds(at)) }
                }
                path d=(path) {}
                @for (finding, number) in seen {
                    @let at = x(finding.first_after_seconds);
                    a href=(format!("#finding-{number}")) {
                        title { (inert(&finding.signature)) }
                        line.phase x1=(at) x2=(at) y1="20" y2=(BOTTOM) {}
                        circle.point cx=(at) cy="11" r="9" {}
                        text.point-text x=(at) y="14.5" text-anchor="middle" { (number) }
                    }
                }
            }
        }
    }
}

/// A round time between labels, of which about eight at most fit.
fn tick_step(end: f64) -> f64 {
    let steps = [1.0, 2.0, 5.0, 10.0, 30.0, 60.0, 120.0, 300.0, 600.0, 1800.0];
    steps.into_iter().find(|step| end / step <= 8.0).unwrap_or((end / 8.0 / 3600.0).ceil() * 3600.0)
}
