// Vitest: follows the state in the main process, which every kind of worker updates.
"use strict";

const { pathToFileURL } = require("node:url");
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

const reporter = new Reporter("vitest");
/** How many errors of each task have been reported. @type {Map<string, number>} */
const errorCounts = new Map();
/** Unhandled errors, and the ids of tests, that have been reported. */
const reported = new Set();

/** @param {any} task */
function nameOf(task) {
  const titles = [];
  for (let part = task; part && !part.filepath; part = part.suite)
    titles.unshift(part.name);
  const file = task.file ?? task;
  return uniqueName(task.id, [
    file.projectName,
    fileName(file.filepath),
    ...titles,
  ]);
}

/**
 * Old versions take the start from a clock that tests can fake, so it is checked.
 * @param {any} task
 * @returns {number}
 */
function startOf(task) {
  if (!task || task.filepath) return STARTED;
  const start = task.result?.startTime / 1000;
  const latest = now() - (task.result?.duration ?? 0) / 1000 + 0.002;
  return STARTED <= start && start <= latest ? start : startOf(task.suite);
}

/** @param {any} task */
function update(task) {
  const state = task.result?.state ?? task.mode;
  // The list also keeps the errors of attempts that were retried.
  const errors = task.result?.errors ?? [];
  const isOver = ["pass", "fail", "skip", "todo"].includes(state);
  if (task.fails && !isOver) return;
  for (
    let index = errorCounts.get(task.id) ?? 0;
    index < errors.length;
    index++
  ) {
    const chain = describe(errors[index]);
    // A snapshot that differs is a plain error with a diff.
    if (typeof errors[index]?.diff === "string")
      chain[chain.length - 1].assertion = true;
    reporter.fail(
      numbered(nameOf(task), index),
      startOf(task),
      errors[index],
      chain,
    );
    errorCounts.set(task.id, index + 1);
  }
  if (!isOver || reported.has(task.id)) return;
  reported.add(task.id);
  if (task.tasks) {
    task.tasks.forEach(update);
  } else if (state !== "fail") {
    reporter.write(
      nameOf(task),
      startOf(task),
      state === "pass" && !task.fails ? "passed" : "skipped",
    );
  } else if (errors.length === 0) {
    reporter.write(nameOf(task), startOf(task), "failed");
  }
}

/** What to do after each of these methods of the state. @type {Record<string, (state: any, args: any[]) => void>} */
const AFTER = {
  updateTasks(state, [packs]) {
    for (const [id] of packs) quietly(() => update(state.idMap.get(id)));
  },
  collectFiles(_, args) {
    args.find(Array.isArray)?.forEach(update);
  },
  catchError(state) {
    for (const [index, error] of state.getUnhandledErrors().entries()) {
      if (!reported.has(error))
        reporter.fail(numbered("(unhandled error)", index), STARTED, error);
      reported.add(error);
    }
  },
};

/** @param {any} exposed a class */
function attach({ name, prototype }) {
  silenceChildren();
  if (name === "Vitest") {
    reporter.watch(
      prototype,
      "initializeGlobalSetup",
      "(global setup)",
      () => true,
    );
    return;
  }
  for (const [method, after] of Object.entries(AFTER)) {
    wrap(prototype, method, (state, proceed, args) => {
      const result = proceed();
      quietly(() => after(state, args));
      return result;
    });
  }
}

function watch() {
  const modules = require("node:module");
  Object.defineProperty(globalThis, Symbol.for("squall.vitest"), {
    value: attach,
  });
  // `register` is deprecated in later versions, and in earlier ones `registerHooks` changes how CommonJS loads.
  if (Number.parseInt(process.versions.node, 10) < 25) {
    modules.register(pathToFileURL(require.resolve("./vitest-loader.js")).href);
  } else {
    const { expose } = require("./vitest-loader.js");
    modules.registerHooks({
      load: (url, context, next) => expose(url, next(url, context)),
    });
  }
}

module.exports = { watch };
