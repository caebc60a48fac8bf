use super::*;

fn report() -> HuntReport {
    let finding = |signature: &str, runs, known| Finding {
        signature: signature.into(),
        explanation: "<script>alert(1)</script>".into(),
        run: Some("it's #1".into()),
        runs,
        known,
        ..Finding::default()
    };
    let findings =
        vec![finding("a/<new>", 2, false), finding("a/known", 1, true), finding("a/old", 0, false)];
    HuntReport { passed: 5, failed: 3, findings, ..HuntReport::default() }
}

#[test]
fn the_page_counts_only_new_findings_and_keeps_text_inert() {
    let page = page(&report(), "store/h");
    assert!(page.contains("✗ 1 new finding</b> in 8 runs") && page.contains("25.0 %"), "{page}");
    assert!(!page.contains("<script") && !page.contains("<new>"));
    assert!(page.contains("./it%27s%20%231/report.html") && page.contains(r"'store/h/it'\''s #1'"));
    assert!(page.contains("id=\"finding-2\"") && !page.contains("id=\"finding-3\""));
}

#[test]
fn junit_fails_on_new_findings_and_on_too_few_verdicts() {
    let xml = junit(&report(), "h");
    assert!(xml.contains("tests=\"3\" failures=\"1\" errors=\"0\" skipped=\"1\""), "{xml}");
    assert!(!xml.contains("<script") && !xml.contains("a/old"));
    let broken = HuntReport { doubts: vec![Doubt::untested("too few")], ..HuntReport::default() };
    assert!(junit(&broken, "h").contains("failures=\"0\" errors=\"1\""));
    assert_eq!(headline(&broken).1, "unknown");
}

#[test]
fn symptoms_of_one_cause_count_once_and_never_vanish() {
    let symptom = |signature: &str, cause: &str| Finding {
        signature: signature.into(),
        runs: 1,
        story: Some(crate::story::Story { same_cause_as: Some(cause.into()), ..Default::default() }),
        ..Finding::default()
    };
    let mut report = HuntReport { findings: vec![symptom("a", "b"), symptom("b", "a")], ..report() };
    assert!(report.new_causes() == 1 && page(&report, "h").contains("symptom of 1"));
    report.findings[0].known = true;
    assert!(report.new_causes() == 1 && !page(&report, "h").contains("symptom of 1"));
}
