use crate::import::tests::import;
use crate::{History, Outcome, Value};

/// Operations one after the other: function, argument and answer.
fn text(ops: &[(&str, &str, &str)]) -> String {
    let line = |(i, (f, asked, answer)): (usize, &(&str, &str, &str))| {
        let (start, end) = (2 * i, 2 * i + 1);
        format!(r#"{{"f":"{f}","input":{asked},"output":{answer},"start":{start},"end":{end}}}"#) + "\n"
    };
    ops.iter().enumerate().map(line).collect()
}

fn read(ops: &[(&str, &str, &str)]) -> History {
    import(&text(ops)).unwrap_or_else(|e| panic!("{e}\n{ops:?}")).history
}

fn refused(ops: &[(&str, &str, &str)]) -> String {
    match import(&text(ops)) {
        Ok(read) => panic!("{ops:?}: {:?}", read.warnings),
        Err(error) => error.to_string(),
    }
}

/// What became of compare-and-sets after some writes: `done`, `mismatch`, or what they count as a read of.
fn became(ops: &[(&str, &str, &str)]) -> Vec<String> {
    let history = read(ops);
    let asked = |i: usize| ops[i].1.starts_with('[');
    let told = |op: crate::Op<'_>| match (op.f, op.output.as_str()) {
        ("read", _) => op.output.to_string(),
        (_, Some("mismatch")) => "mismatch".to_owned(),
        _ => "done".to_owned(),
    };
    history.ops().filter(|op| asked(op.index as usize)).map(told).collect()
}

const WRITE_0: (&str, &str, &str) = ("write", "0", "null");
const WRITE_3: (&str, &str, &str) = ("write", "3", "null");

#[test]
fn clients_say_in_many_words_whether_a_cas_took_effect() {
    for (yes, no) in [
        ("true", "false"),
        (r#""True""#, r#""False""#),
        ("1", "0"),
        (r#""1""#, r#""0""#),
        (r#""STORED""#, r#""EXISTS""#),
        (r#""OK""#, "null"),
        ("null", r#""mismatch""#),
        // The version that it made.
        ("17", "false"),
        (r#""2-7fa1""#, "null"),
    ] {
        let ops = [WRITE_3, ("cas", "[3,4]", yes), ("cas", "[3,5]", no)];
        assert_eq!(became(&ops), ["done", "mismatch"], "{yes} {no}");
    }
    assert_eq!(became(&[WRITE_3, ("cas", "[3,4]", "null"), ("cas", "[3,5]", "[3,5]")]), ["done", "done"]);
    assert!(refused(&[WRITE_3, ("cas", "[3,4]", r#""perhaps""#)]).contains("not true, false or a value"));
    let three = [("cas", "[3,4]", "true"), ("cas", "[3,5]", "null"), ("cas", "[3,5]", "false")];
    assert!(refused(&three).contains("operation 1, `cas [3,5]`, returned null"));
}

#[test]
fn an_exchange_answers_what_it_found() {
    let read = ("read", "null", "4");
    assert_eq!(became(&[WRITE_3, ("cas", "[3,4]", "3"), ("cas", "[3,5]", "4"), read]), ["done", "4"]);
    // Nothing was there.
    assert_eq!(became(&[("cas", "[null,3]", "null"), ("cas", "[4,5]", "3"), WRITE_3]), ["done", "3"]);
}

#[test]
fn where_0_and_1_are_values_the_history_says_what_they_mean() {
    let (one, three) = (("read", "null", "1"), ("read", "null", "3"));
    // It was 0, and then 1.
    assert_eq!(became(&[WRITE_0, ("cas", "[0,1]", "0"), one]), ["done"]);
    assert_eq!(became(&[WRITE_0, ("cas", "[0,1]", "0"), ("cas", "[1,0]", "1")]), ["done", "done"]);
    // One row was changed: nobody else wrote 3.
    assert_eq!(became(&[WRITE_0, ("cas", "[0,3]", "1"), ("cas", "[0,1]", "0"), three]), ["done", "mismatch"]);
    let unclear = [WRITE_0, ("write", "1", "null"), ("cas", "[0,1]", "0"), one];
    let error = refused(&unclear);
    assert!(error.contains("`cas [0,1]`, returned 0") && error.contains("compare-exchange"), "{error}");
    // Nobody wrote anything else, so either 0 or 1 was there from the beginning.
    refused(&[("cas", "[0,1]", "0"), one]);
    // The name tells.
    let named =
        unclear.map(|(f, asked, answer)| (if f == "cas" { "compareAndExchange" } else { f }, asked, answer));
    assert_eq!(became(&named), ["done"]);
    let booleans = [("write", "false", "null"), ("cas", "[false,true]", "false"), ("read", "null", "true")];
    assert_eq!(became(&booleans), ["done"]);
}

#[test]
fn so_many_answers_of_0_and_1_are_rows() {
    let mut ops = Vec::new();
    for i in 0..40 {
        let answer = if i % 2 == 0 { "1" } else { "0" };
        ops.extend([("write", "2", "null"), ("write", "1", "null"), ("write", "0", "null")]);
        ops.extend([("read", "null", "2"), ("read", "null", "0"), ("cas", "[0,2]", answer)]);
    }
    let expected: Vec<&str> = (0..40).map(|i| if i % 2 == 0 { "done" } else { "mismatch" }).collect();
    assert_eq!(became(&ops), expected);
    // Half of the reads found 2: twenty answers of something else may be chance.
    refused(&ops[..20 * 6]);
}

#[test]
fn a_value_that_is_left_behind_was_written() {
    // `UPDATE … RETURNING`.
    let ops = [WRITE_3, ("cas", "[3,4]", "4"), ("cas", "[3,5]", "null"), ("read", "null", "4")];
    assert_eq!(became(&ops), ["done", "mismatch"]);
}

#[test]
fn what_was_declined_had_no_effect() {
    let outcomes = |f: &str, answers: &[&str]| -> Vec<Outcome> {
        let ops: Vec<_> = answers.iter().map(|answer| (f, "5", *answer)).collect();
        read(&ops).ops().map(|op| op.outcome).collect()
    };
    let (done, declined) = (Outcome::Ok, Outcome::Fail);
    for f in ["acquire", "tryLock", "offer", "push", "insert"] {
        assert_eq!(outcomes(f, &["true", "false"]), [done, declined], "{f}");
        assert_eq!(outcomes(f, &[r#""OK""#, "null"]), [done, declined], "{f}");
        // Positions and tokens.
        assert_eq!(outcomes(f, &["0", "1", "2"]), [done; 3], "{f}");
        assert_eq!(outcomes(f, &["null", "1", "1"]), [done; 3], "{f}");
    }
    // Whether the element is new.
    assert_eq!(outcomes("add", &["true", "false"]), [done; 2]);
    assert!(refused(&[("enqueue", "5", "0")]).contains("a position or a token"));
    assert!(
        refused(&[("push", "5", "true"), ("push", "6", "false"), ("push", "7", "null")]).contains("push 7")
    );
}

#[test]
fn a_lock_that_answers_0_was_not_had_if_it_is_asked_again() {
    let lock = |steps: &[(u32, &str, &str)]| {
        let line = |(i, (process, f, answer)): (usize, &(u32, &str, &str))| {
            format!(r#"{{"process":{process},"f":"{f}","output":{answer},"start":{i},"end":{i}.5}}"#) + "\n"
        };
        import(&steps.iter().enumerate().map(line).collect::<String>())
    };
    let outcomes = |steps: &[(u32, &str, &str)]| -> Vec<Outcome> {
        lock(steps).unwrap().history.ops().map(|op| op.outcome).collect()
    };
    let (done, declined) = (Outcome::Ok, Outcome::Fail);
    let rows = [(0, "acquire", "1"), (1, "acquire", "0"), (0, "release", "1"), (1, "acquire", "1")];
    assert_eq!(outcomes(&rows), [done, declined, done, done]);
    let tokens = [(0, "acquire", "0"), (0, "release", "null"), (1, "acquire", "1")];
    assert_eq!(outcomes(&tokens), [done; 3]);
    assert!(lock(&rows[..3]).is_err());
}

#[test]
fn an_answer_that_repeats_its_question_says_nothing() {
    let push = r#"{"f":"push","value":false,"start":3,"end":4}"#;
    assert_eq!(import(push).unwrap().history.op(0).outcome, Outcome::Ok);
    let cas = r#"{"f":"cas","value":[0,1],"start":3,"end":4}"#;
    assert_eq!(*import(cas).unwrap().history.op(0).output, Value::list([0.into(), 1.into()]));
}
