//! Histories as people record them. Each is valid if `SEEN` is 2, and invalid if it is 1.

use super::{code, squall, stderr, stdout};

const FORMS: [(&str, &str); 16] = [
    (
        "--model register",
        r#"{"kind":"call","id":1,"value":{"op":"put","key":"x","value":1}}
           {"kind":"return","id":1}
           {"kind":"call","id":2,"value":{"op":"put","key":"x","value":2}}
           {"kind":"call","id":3,"value":{"op":"get","key":"y"}}
           {"kind":"return","id":2}
           {"kind":"call","id":4,"value":{"op":"get","key":"x"}}
           {"kind":"return","id":4,"value":{"value":SEEN}}
           {"kind":"return","id":3,"value":null}"#,
    ),
    (
        "--model cas-register",
        r#"{"op_name":"write","value":1,"invoke_ts":1,"return_ts":2}
           {"op_name":"cas","expected":1,"new":2,"result":true,"invoke_ts":3,"return_ts":4}
           {"op_name":"read","result":SEEN,"invoke_ts":5,"return_ts":6}"#,
    ),
    ("--model register", "kind,value,start,end\nwrite,1,1,2\nwrite,2,3,4\nread,SEEN,5,6\n"),
    (
        "--model cas-register",
        "{:process 0 :type :invoke :f :write :value [7 1]} {:process 0 :type :ok :f :write :value [7 1]}
         {:process 0 :type :invoke :f :cas :value [7 1 2]} {:process 0 :type :ok :f :cas :value [7 1 2]}
         {:process 0 :type :invoke :f :read :value [7 nil]} {:process 0 :type :ok :f :read :value [7 SEEN]}",
    ),
    (
        "--model register --initial 1",
        "INFO jepsen.util - [ 100 ] 0 :invoke :write 2\nINFO jepsen.util - [ 200 ] 0 :ok :write 2\n\
         INFO jepsen.util - [ 300 ] 1 :invoke :read nil\nINFO jepsen.util - [ 400 ] 1 :ok :read SEEN\n",
    ),
    (
        "--model fifo-queue",
        r#"{"f":"enq","value":2,"start":1,"end":2} {"f":"enq","value":1,"start":3,"end":4}
           {"f":"deq","output":SEEN,"start":5,"end":6}"#,
    ),
    (
        "--model ordered-map",
        r#"{"f":"put","key":1,"value":5,"start":1,"end":2} {"f":"put","key":2,"value":5,"start":3,"end":4}
           {"f":"del","key":1,"start":5,"end":6} {"f":"range","input":[0,9],"output":{"SEEN":5},"start":7,"end":8}"#,
    ),
    (
        "--consistency serializable",
        r#"{"process":0,"start":0,"end":5,"value":[["rp",["=",1],[]],["insert",1,10]]}
           {"process":1,"start":1,"end":6,"value":[["rp",["=",10],[]],["insert",2,SEEN]]}"#,
    ),
    (
        "--model cas-register",
        r#"{"kind":"call","id":1,"value":{"op":"cas","key":"x","old":null,"new":2}} {"kind":"return","id":1,"value":{"ok":true}}
           {"kind":"call","id":2,"value":{"op":"put","key":"x","value":3}} {"kind":"return","id":2,"value":{"error":"timeout"}}
           {"kind":"call","id":3,"value":{"op":"get","key":"x"}}
           {"kind":"return","id":3,"value":{"ok":true,"value":SEEN},"error":"OK"}"#,
    ),
    (
        "--model ordered-map",
        r#"{"start":0,"end":5,"value":[["w","2",10]]} {"start":6,"end":7,"value":[["scan",[null,null],{"SEEN":10}]]}"#,
    ),
    (
        "--model ordered-map",
        r#"{"f":"put","key":2,"value":"7","start":1,"end":2} {"f":"put","key":7,"value":"2","start":3,"end":4}
           {"f":"scan","args":[0,9],"result":[[2,"7"],[7,"SEEN"]],"start":5,"end":6}"#,
    ),
    (
        "--model ordered-map",
        r#"{"f":"put","key":1,"value":1,"start":1,"end":2} {"f":"delete","key":SEEN,"output":false,"start":3,"end":4}"#,
    ),
    (
        "--consistency strict-serializable",
        "{:process 0 :type :invoke :f :txn :value [[:w 1 1] [:w 2 1] [:delete 2]]}
         {:process 0 :type :ok :f :txn :value [[:w 1 1] [:w 2 1] [:delete 2 nil]]}
         {:process 0 :type :invoke :f :txn :value [[:r SEEN nil]]} {:process 0 :type :ok :f :txn :value [[:r SEEN nil]]}",
    ),
    (
        "--model counter --consistency linearizable",
        r#"{"f":"add","value":0,"start":1,"end":2} {"f":"add","value":2,"start":3,"end":4} {"f":"read","value":SEEN,"start":5,"end":6}"#,
    ),
    (
        "--model register --clock-error 1ms",
        r#"{"f":"read","value":SEEN,"start":1,"end":2} {"f":"write","value":2,"start":3,"end":4}"#,
    ),
    (
        "--check reentrant-mutex",
        r#"{"process":2,"f":"lock","start":1,"end":2} {"process":SEEN,"f":"lock","start":3,"end":4}"#,
    ),
];

#[test]
fn each_form_gets_both_verdicts_with_certificates() {
    let dir = tempfile::tempdir().unwrap();
    let run = |words: &str| squall(dir.path(), &words.split(' ').collect::<Vec<_>>()).output().unwrap();
    let mut wrong = Vec::new();
    for (number, (flags, form)) in FORMS.into_iter().enumerate() {
        for (seen, expected) in [("2", 0), ("1", 1)] {
            std::fs::write(dir.path().join("h"), form.replace("SEEN", seen)).unwrap();
            let outputs = [run(&format!("check h --certificate c {flags}")), run("verify h --certificate c")];
            if outputs.each_ref().map(code) != [expected, 0] {
                let said = outputs.each_ref().map(|output| stdout(output).to_owned() + stderr(output));
                wrong.push(format!("form {number} with {seen}: {said:?}"));
            }
        }
    }
    assert!(wrong.is_empty(), "{wrong:#?}");
}
