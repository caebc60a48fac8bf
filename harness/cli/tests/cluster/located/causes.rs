//! The decisive step for each kind of cause. Each case is one of the servers beside this file with one changed line.

use squall_testing::Test;

use super::{BUILT, CC, POWER_LOSS, PYTHON, decisive, failed, line_of, source, story};
use crate::explained::LOAD;

const KILL: &str = "time_limit: 3s\nrecovery_limit: 4s\nschedule: {at: 1s, fault: kill, for: 100ms}\n";

pub fn tests() -> [Test; 7] {
    let python = |changed: &'static str, words| {
        move || is_told(KILL, ["server.py", "true", PYTHON], ["file.write(data)", changed], words)
    };
    let go = || {
        let changed = "if must(file.Seek(0, 1)) == 0 && must(file.Stat()).Size() > 0 { <-make(chan int) }; must(file.Write(data))";
        is_told(
            KILL,
            ["server.go", "go build", BUILT],
            ["must(file.Write(data))", changed],
            "wait in `chan receive`",
        );
    };
    let c = || {
        let changed =
            "int p[2]; if (lseek(file, 0, SEEK_END) > 20 && !pipe(p)) close(p[0]), file = p[1]; if (write";
        is_told(KILL, ["server.c", CC, BUILT], ["if (write", changed], "crashes with SIGPIPE");
    };
    let node = || {
        let changed = ["fs.writeSync(file, data)", "fs.promises.appendFile('numbers', data)"];
        is_told(POWER_LOSS, ["server.mjs", "true", "node {dir}/server.mjs"], changed, "to `numbers`");
    };
    [
        Test::new(
            "a_story_has_the_stack_of_an_exception",
            python("file.write(data if file.tell() < 20 else {}['x'])", "reports “KeyError: 'x'”"),
        ),
        Test::new(
            "a_story_has_the_stack_of_a_coloured_exception",
            python(
                r"import traceback as t; threading.excepthook = lambda e: print(''.join(t.format_exception(e.exc_value)).replace(', line ', ', line \33[35m').replace('KeyError', '\33[0mKeyError'), file=t.sys.stderr); file.write(data if file.tell() < 20 else {}['x'])",
                "reports “KeyError: 'x'”",
            ),
        )
        .nightly(),
        Test::new(
            "a_story_tells_of_a_long_sleep",
            python(
                "import time; time.sleep(store.__dict__.setdefault('nap', 600 if file.tell() else 0)); file.write(data)",
                "with a timeout of 10 min",
            ),
        ),
        Test::new(
            "a_story_tells_of_a_number_that_comes_twice",
            python(
                "store.n = getattr(store, 'n', 0) + 1; open('log', 'ab', 0).write(b'entry %d' % store.n); file.seek(0); store.n > len(file.read().split()) and file.write(data)",
                "1 comes after “entry 1”",
            ),
        ),
        Test::new("a_story_tells_of_a_stuck_goroutine", go).needs_program("go", "golang-go"),
        Test::new("a_story_names_the_write_of_a_broken_pipe", c),
        Test::new("a_story_names_the_line_of_an_asynchronous_write", node).needs_program("node", "nodejs"),
    ]
}

fn is_told(faults: &str, [file, build, start]: [&str; 3], [line, changed]: [&str; 2], words: &str) {
    let text = source(file).replace(line, changed);
    let story = story(&failed(&format!("{LOAD}{faults}"), (file, &text), build, start));
    assert!(decisive(&story)["text"].as_str().is_some_and(|it| it.contains(words)), "{story}");
    assert_eq!(decisive(&story)["locations"][0]["line"], line_of(&text, "inner"), "{story}");
}
