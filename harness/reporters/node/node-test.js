// node:test: follows the runner's own objects, because adding a --test-reporter would change the user's.
"use strict";

const { readFileSync } = require("node:fs");
const {
  PATH,
  Reporter,
  STARTED,
  describe,
  fileName,
  now,
  quietly,
  silenceChildren,
  tellUnknown,
  uniqueName,
  wrap,
} = require("./lines.js");

const reporter = new Reporter("node");
const nanoseconds = process.hrtime.bigint;
const PROGRAM = process.execArgv.includes("--test")
  ? ""
  : fileName(process.argv[1]);
const reported = new WeakSet();
/** @type {unknown} */
let lastUnhandled;

/** @param {string} file */
const outsideTests = (file) => `${file} (outside tests)`;

/** @param {any} error */
const unwrapped = (error) =>
  error?.code === "ERR_TEST_FAILURE" && error.cause instanceof Object
    ? error.cause
    : error;

/** @param {any} test */
const startOf = (test) =>
  test?.parent && test.startTime
    ? now() - Number(nanoseconds() - test.startTime) / 1e9
    : STARTED;

/** Reports a file whose process failed, unless that process has said why. @param {any} test */
function finishFile(test) {
  const name = outsideTests(fileName(test.name));
  let isExplained = false;
  quietly(() => {
    const lines = readFileSync(PATH, "utf8").split("\n");
    isExplained = lines.some(
      (line) =>
        line.includes(`"name":${JSON.stringify(name)}`) &&
        JSON.parse(line).end >= startOf(test),
    );
  });
  if (!isExplained) reporter.fail(name, startOf(test), unwrapped(test.error));
}

/** @param {any} test */
function finish(test) {
  if (reported.has(test) || test.filtered) return;
  reported.add(test);
  const { error } = test;
  const hasFailed =
    error && !test.passed && error.failureType !== "subtestsFailed";
  if (test.constructor.name === "FileTest") {
    if (hasFailed) finishFile(test);
    return;
  }
  const titles = [];
  for (let part = test; part.parent; part = part.parent)
    titles.unshift(part.name);
  const name = test.parent
    ? uniqueName(test, [PROGRAM || fileName(test.loc?.file), ...titles])
    : outsideTests(PROGRAM);
  if (
    (test.skipped && !hasFailed) ||
    test.isTodo ||
    (test.expectFailure && test.passed)
  ) {
    if (test.subtests.length === 0)
      reporter.write(name, startOf(test), "skipped");
  } else if (hasFailed) {
    // A cancelled test shares the fate of the nearest parent that has an error of its own.
    let origin = test;
    while (
      origin.error.failureType === "cancelledByParent" &&
      origin.parent?.error
    )
      origin = origin.parent;
    const cause = unwrapped(origin.error);
    // A parent's `before` hook has run ahead of the test that it fails.
    const isEarly = origin.parent?.hooks.before.some(
      (/** @type {any} */ hook) => hook.error,
    );
    const chain = [
      ...(origin === test ? [] : describe(cause)),
      ...describe(unwrapped(error)),
    ];
    reporter.fail(
      name,
      startOf(isEarly ? origin.parent : origin),
      cause,
      chain,
    );
  } else if (
    test.parent &&
    test.subtests.length === 0 &&
    test.constructor.name !== "Suite"
  ) {
    reporter.write(name, startOf(test), "passed");
  }
}

/** @param {unknown} error */
function remember(error) {
  lastUnhandled = error;
}

/** @param {any} prototype that of the internal class `Test` */
function attach(prototype) {
  process.prependListener("unhandledRejection", remember);
  wrap(prototype, "postRun", (test, proceed) => {
    quietly(() => finish(test));
    // Once the runner stops listening, a rejection must end the process again.
    if (!test.parent) process.off("unhandledRejection", remember);
    return proceed();
  });
  // This is the only sign of an error that the runner cannot blame on a running test.
  wrap(prototype, "diagnostic", (test, proceed, [message]) => {
    if (
      !test.parent &&
      lastUnhandled !== undefined &&
      /asynchronous activity/.test(message)
    ) {
      reporter.fail(outsideTests(PROGRAM), STARTED, lastUnhandled);
    }
    return proceed();
  });
}

/** Tests are asynchronous resources, so the first one reveals their class. */
function awaitFirstTest() {
  const hook = require("node:async_hooks").createHook({
    init(_id, type, _trigger, resource) {
      if (type !== "Test") return;
      hook.disable();
      quietly(() => {
        if (resource.constructor.name !== "FileTest") silenceChildren();
        let prototype = Object.getPrototypeOf(resource);
        while (prototype.constructor.name !== "Test")
          prototype = Object.getPrototypeOf(prototype);
        attach(prototype);
      });
    },
  });
  hook.enable();
}

function watch() {
  const major = Number.parseInt(process.versions.node, 10);
  if (major < 18 || major > 26) {
    if (process.env.NODE_TEST_CONTEXT) tellUnknown(`Node.js ${major}`);
    return;
  }
  const internals = /** @type {any} */ (process);
  const isLoaded = () =>
    internals.moduleLoadList.includes(
      "NativeModule internal/test_runner/harness",
    );
  const isChild = Boolean(process.env.NODE_TEST_CONTEXT);
  let isStarted = false;
  // Asynchronous hooks slow every promise down, so ours waits until the runner installs its handlers.
  internals.on("newListener", (/** @type {unknown} */ event) => {
    if (isStarted || event !== "unhandledRejection" || !isLoaded()) return;
    isStarted = true;
    awaitFirstTest();
  });
  process.on("uncaughtExceptionMonitor", (error) => {
    remember(error);
    if (!isChild && !isStarted) return;
    if (process.listenerCount("uncaughtException") === 0)
      reporter.fail(outsideTests(PROGRAM), STARTED, error);
  });
}

module.exports = { watch };
