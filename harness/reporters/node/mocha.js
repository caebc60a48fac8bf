// Mocha: listens to the outermost runner. With --parallel, that is the one in each worker.
"use strict";

const {
  Reporter,
  STARTED,
  fileName,
  now,
  quietly,
  silenceChildren,
  uniqueName,
  wrap,
} = require("./lines.js");

const reporter = new Reporter("mocha");
let isRunning = false;

/** @param {any} test a test or a hook */
function nameOf(test) {
  return uniqueName(test.retriedTest?.() ?? test, [
    fileName(test.file),
    ...(test.parent ? test.titlePath() : [test.title]),
  ]);
}

/** @param {any} runner */
function listen(runner) {
  isRunning = true;
  silenceChildren();
  const starts = new WeakMap();
  const finished = new WeakSet();
  let testStart = now();
  /** @type {(test: any, error: any) => void} */
  const fail = (test, error) => {
    const name = nameOf(test) + (finished.has(test) ? " (after its end)" : "");
    // An uncaught error may come from any earlier test.
    reporter.fail(
      name,
      error?.uncaught ? STARTED : (starts.get(test) ?? STARTED),
      error,
    );
  };
  /** @type {Record<string, (test: any, error: any) => unknown>} */
  const handlers = {
    test(test) {
      testStart = now();
      starts.set(test, testStart);
    },
    hook: (hook) =>
      starts.set(hook, /^"\w+ each"/.test(hook.title) ? testStart : now()),
    pass: (test) =>
      reporter.write(nameOf(test), starts.get(test) ?? STARTED, "passed"),
    pending: (test) =>
      reporter.write(nameOf(test), starts.get(test) ?? now(), "skipped"),
    fail,
    retry: fail,
    "test end": (test) => finished.add(test),
    end() {
      isRunning = false;
    },
  };
  for (const [event, handle] of Object.entries(handlers)) {
    runner.prependListener(
      event,
      (/** @type {any} */ test, /** @type {any} */ error) =>
        quietly(() => handle(test, error)),
    );
  }
  process
    .off("uncaughtExceptionMonitor", reportLate)
    .on("uncaughtExceptionMonitor", reportLate);
}

/** @param {unknown} error */
function reportLate(error) {
  if (!isRunning) reporter.fail("(unhandled error)", STARTED, error);
}

/** @param {any} Mocha */
function attach(Mocha) {
  wrap(Mocha.Runner.prototype, "run", (runner, proceed) => {
    if (!isRunning) quietly(() => listen(runner));
    return proceed();
  });
  // The parallel runner itself fails only when a worker crashes or cannot load its file.
  wrap(Mocha.Runner.prototype, "fail", (runner, proceed, [test, error]) => {
    if (!isRunning && runner.isParallelMode?.())
      quietly(() => reporter.fail(nameOf(test), STARTED, error));
    return proceed();
  });
  const steps = {
    loadFilesAsync: "(loading)",
    runGlobalSetup: "(global setup)",
    runGlobalTeardown: "(global teardown)",
  };
  for (const [method, name] of Object.entries(steps)) {
    reporter.watch(
      Mocha.prototype,
      method,
      name,
      (mocha) => !isRunning && !mocha.isWorker,
    );
  }
}

module.exports = { attach };
