//! The files of JUnit XML that test commands write.

use squall_cluster::Exit;

use super::execute::Executor;
use super::outcome::STREAM_BYTES_MAX;
use super::reporters::Withheld;
use super::suite::{self, Case};

/// Where Maven's projects and their modules have their reports.
const OF_MAVEN: [&str; 3] =
    ["target/*-reports/TEST-*.xml", "*/target/*-reports/TEST-*.xml", "*/*/target/*-reports/TEST-*.xml"];

/// The end of the name of a file to which Maven redirects a class's output. Only this has what its fixtures have printed.
const REDIRECTED: &str = "-output.txt";

#[derive(Debug, PartialEq, Eq)]
pub(super) struct Report {
    path: String,
    /// Its time of modification in words and in seconds, which tells a new report from an old one with the same text. It is
    /// empty in an image without `stat`.
    written: String,
    xml: String,
    /// Whether squall has stopped reading in this file, and so may lack later ones too.
    pub is_cut: bool,
}

impl Report {
    /// A runner may put the output of its cases only into its report.
    pub fn printed(&self) -> Withheld {
        let text = if self.has_cases() { suite::printed_in_junit(&self.xml) } else { self.xml.clone() };
        Withheld { text, has_died: false }
    }

    pub fn has_cases(&self) -> bool {
        !self.path.ends_with(REDIRECTED)
    }

    /// A file that cannot be read may have had a failure, so it is one, unless squall itself has cut it.
    pub fn cases(&self) -> Vec<Case> {
        let seconds = self.written.split_whitespace().last().filter(|it| it.contains('.'));
        suite::read_junit(&self.xml, seconds.and_then(|it| it.parse().ok())).unwrap_or_else(|why| {
            let failure = Case::failed(&self.path, vec!["the report is no JUnit XML".to_owned()]);
            Vec::from_iter((!self.is_cut).then_some(Case { output: why, ..failure }))
        })
    }
}

impl Executor<'_> {
    /// The files that the description's `reports` match now, by default those of Maven. `None` if they cannot be read.
    pub(super) async fn reports(&self, node: usize) -> Option<Vec<Report>> {
        const PRINT: &str = r#"IFS=; for pattern; do for f in $pattern; do
            [ -f "$f" ] || continue
            printf '\0%s\0' "$f"; stat -c '%y %.6Y' -- "$f" 2>/dev/null; printf '\0'
            case $f in
                *-output.txt) tr -d '\000' <"$f" ;;
                *) cat -- "$f" || exit ;;
            esac
        done; done"#;
        let mut patterns = Vec::from_iter(self.test.reports.iter().map(|it| self.render_for(it, node)));
        if patterns.is_empty() && self.test.concurrency() == 1 && self.test.runs_maven() {
            patterns = OF_MAVEN.map(str::to_owned).into();
        } else if patterns.is_empty() {
            return Some(Vec::new());
        }
        if self.test.runs_maven() {
            patterns.extend(OF_MAVEN.map(|it| it.replace("TEST-*.xml", &format!("*{REDIRECTED}"))));
        }
        let argv =
            Vec::from_iter(["/bin/sh", "-c", PRINT, "sh"].into_iter().chain(patterns.iter().map(|it| &**it)));
        let output = self.ask(node, &argv).await.ok().filter(|output| output.exit == Exit::Code(0))?;
        let text = String::from_utf8_lossy(&output.stdout);
        let parts: Vec<&str> = text.split('\0').skip(1).collect();
        let files = parts.as_chunks::<3>().0.iter().map(|report| report.map(str::to_owned));
        let mut reports =
            Vec::from_iter(files.map(|[path, written, xml]| Report { path, written, xml, is_cut: false }));
        reports.last_mut().into_iter().for_each(|it| it.is_cut = output.stdout.len() >= STREAM_BYTES_MAX);
        Some(reports)
    }
}

#[cfg(test)]
mod tests {
    use super::super::TestOf;
    use super::super::execute::{Ended, Execution};
    use super::super::hidden::Hidden;
    use super::super::outcome::{Reader, Traces};
    use super::*;

    #[test]
    fn redirected_output_counts_and_its_end_must_not_be_missing() {
        let error = "Exception in thread \"a\" java.lang.AssertionError: lost\n\tat T.run(T.java:9)";
        for (text, is_cut, expected) in
            [(error, false, Some(Hidden::Death)), ("fine", true, Some(Hidden::Cut)), ("fine", false, None)]
        {
            let report = |path: &str, xml: &str, is_cut| Report {
                path: path.into(),
                written: String::new(),
                xml: xml.into(),
                is_cut,
            };
            let reports = vec![
                report("TEST-T.xml", "<testsuite><testcase name='put'/></testsuite>", false),
                report("T-output.txt", text, is_cut),
            ];
            let mut execution = Execution::new(Ended::Passed, String::new(), String::new(), None);
            let traces = Traces { reports, lacks_reports: is_cut, ..Traces::default() };
            Reader::new(&TestOf::default()).complete("test", &mut execution, &traces);
            assert_eq!(execution.hidden.map(|it| it.0), expected, "{text}");
        }
    }

    #[test]
    fn a_dead_thread_counts_wherever_a_report_has_it() {
        let error = "<system-err>Exception in thread \"a\" java.lang.AssertionError: lost\n\tat T.run(T.java:9)</system-err>";
        for (in_case, in_suite, expected) in
            [(error, "", Some(Hidden::Death)), ("", error, Some(Hidden::Death)), ("", "", None)]
        {
            let xml = format!("<testsuite><testcase name='put'>{in_case}</testcase>{in_suite}</testsuite>");
            let printed = Traces { stdout: xml.clone().into(), ..Traces::default() };
            let report = Report { path: "T.xml".into(), written: String::new(), xml, is_cut: false };
            for traces in [printed, Traces { reports: vec![report], ..Traces::default() }] {
                let mut execution = Execution::new(Ended::Passed, String::new(), String::new(), None);
                Reader::new(&TestOf::default()).complete("test", &mut execution, &traces);
                assert_eq!(execution.hidden.map(|it| it.0), expected, "{traces:?}");
            }
        }
    }
}
