// Jest: the process that runs a file reports its cases, and the main one reports files that could not run.
"use strict";

const {
  Reporter,
  STARTED,
  describe,
  fileName,
  now,
  numbered,
  quietly,
  silenceChildren,
  uniqueName,
  wrap,
} = require("./lines.js");

const reporter = new Reporter("jest");
let isSupported = true;
/** @type {Map<string, number>} */
const fileStarts = new Map();

/** Circus pairs what was thrown with the place of the test. @param {any} entry */
const thrown = (entry) =>
  Array.isArray(entry) ? (entry[0] ?? entry[1]) : entry;

/** Follows the events of jest-circus for one file. */
class FileListener {
  /**
   * @param {string[]} path
   * @param {any} sandbox
   */
  constructor(path, sandbox) {
    this.path = path.filter(Boolean);
    this.sandbox = sandbox;
    this.start = now();
    /** When each test and hook started, and for the error of a shared hook, that hook. */
    this.starts = new Map();
    /** Each test's errors as they were thrown. Circus replaces the list with formatted ones. */
    this.originals = new Map();
    /** The errors that `expect.assertions` and `expect.hasAssertions` hold ready. */
    this.countErrors = new Set();
    /** @type {any} */
    this.state = undefined;
    this.unhandledCount = 0;
  }

  /** @param {any} test */
  name(test) {
    const titles = [];
    for (let part = test; part.parent; part = part.parent)
      titles.unshift(part.name);
    // The position identifies a test without keeping its sandbox alive.
    const position = [];
    for (let part = test; part.parent; part = part.parent)
      position.push(part.parent.children.indexOf(part));
    return uniqueName(position.join(), [...this.path, ...titles]);
  }

  /**
   * @param {any} event
   * @param {any} state
   */
  handle({ name, test, hook, error }, state) {
    this.state = state;
    const expect = this.sandbox[Symbol.for("$$jest-matchers-object")]?.state;
    this.countErrors
      .add(expect?.expectedAssertionsNumberError)
      .add(expect?.isExpectingAssertionsError);
    if (name === "test_start") {
      // Concurrent tests may run ahead of this event. Jest 27 marks them only by their stand-in.
      const isEarly = test.concurrent || String(test.fn) === "() => promise";
      this.starts.set(test, isEarly ? this.start : now());
      this.originals.set(test, test.errors);
    } else if (name === "hook_start") {
      this.starts.set(hook, now());
    } else if (name === "hook_failure" && hook.type.endsWith("All")) {
      if (!this.starts.has(error))
        this.starts.set(error, this.starts.get(hook));
    } else if (name === "test_skip" || name === "test_todo") {
      reporter.write(this.name(test), now(), "skipped");
    } else if (name === "test_done") {
      this.finish(test);
    }
    this.reportUnhandled();
  }

  /** @param {any} test */
  finish(test) {
    const name = this.name(test);
    const start = this.starts.get(test) ?? this.start;
    const originals = this.originals.get(test) ?? [];
    const all = Array.from(test.errors, (entry, index) =>
      thrown(originals[index] ?? entry),
    );
    const errors = all.filter(
      (error) => !error || !this.countErrors.has(error),
    );
    if (all.length === 0) {
      reporter.write(name, start, test.failing ? "skipped" : "passed");
    } else if (errors.length === 0) {
      reporter.fail(
        name,
        start,
        all[0],
        describe(all[0]).map((each) => ({ ...each, assertion: true })),
      );
    }
    // Beside another error, an unmet count of assertions is only its consequence.
    for (const [index, error] of errors.entries()) {
      reporter.fail(
        numbered(name, index),
        Math.min(start, this.starts.get(error) ?? start),
        error,
      );
    }
  }

  reportUnhandled() {
    for (const entry of this.state.unhandledErrors.slice(this.unhandledCount)) {
      const name = numbered(
        `${this.path.join(" > ")} (outside tests)`,
        this.unhandledCount++,
      );
      reporter.fail(
        name,
        this.starts.get(thrown(entry)) ?? this.start,
        thrown(entry),
      );
    }
  }
}

/** @type {Parameters<typeof wrap>[2]} */
async function runFile(_, proceed, [, config, environment, , file]) {
  if (!isSupported) return proceed();
  const listener = new FileListener(
    [config.displayName?.name, fileName(file)],
    environment.global,
  );
  quietly(() => {
    silenceChildren();
    const own = environment.handleTestEvent;
    environment.handleTestEvent = (
      /** @type {any} */ event,
      /** @type {any} */ state,
    ) => {
      quietly(() => listener.handle(event, state));
      return own?.call(environment, event, state);
    };
    delete environment.global.process.env.SQUALL_CASES;
  });
  const result = await proceed();
  quietly(() => listener.reportUnhandled());
  return result;
}

/** Replaces a module's exports, which are getters, with a copy that can be changed. @param {any} module */
function writableExports(module) {
  module.exports = Object.defineProperty({ ...module.exports }, "__esModule", {
    value: true,
  });
  return module.exports;
}

/**
 * @param {string} name the package and file of a module that has just been loaded
 * @param {any} module
 */
function attach(name, module) {
  if (name === "jest-circus/runner") {
    wrap(module, "exports", runFile);
  } else if (name === "jest-circus/build/runner") {
    wrap(writableExports(module), "default", runFile);
  } else if (name === "jest-runner/build/index") {
    wrap(
      (module.exports.default ?? module.exports).prototype,
      "runTests",
      (runner, proceed, [tests]) => {
        quietly(() => {
          for (const test of tests) {
            if (!test.context.config.testRunner.includes("jest-circus"))
              isSupported = false;
          }
          if (!isSupported) silenceChildren();
          runner.on("test-file-start", (/** @type {any[]} */ [test]) =>
            fileStarts.set(test.path, now()),
          );
        });
        return proceed();
      },
    );
  } else if (name === "@jest/test-result/build/index") {
    wrap(
      writableExports(module),
      "buildFailureTestResult",
      (_, proceed, [file, error]) => {
        if (isSupported)
          reporter.fail(fileName(file), fileStarts.get(file) ?? STARTED, error);
        return proceed();
      },
    );
  } else if (name === "@jest/core/build/index") {
    reporter.watch(
      writableExports(module),
      "runCLI",
      "(global setup or teardown)",
      () => isSupported,
    );
  }
}

module.exports = { attach };
