// Describes errors, and appends cases to squall's file. Takes what it needs of Node.js before tests can fake it.
"use strict";

const { closeSync, openSync, readFileSync, writeSync } = require("node:fs");
const { relative } = require("node:path");
const { inspect, stripVTControlCharacters = String } = require("node:util");

const MESSAGE_CHARS_MAX = 4000;
const OUTPUT_CHARS_MAX = 16000;
const ERRORS_MAX = 16;

/**
 * squall looks for a part of a secret before the mark.
 * @param {string} text
 * @param {number} length
 */
function cut(text, length) {
  return text.length > length ? `${text.slice(0, length)}…` : text;
}
const PATH = process.env.SQUALL_CASES ?? "";
const FOLDER = process.cwd();
const { stringify } = JSON;
const milliseconds = Date.now;
const now = () => milliseconds() / 1000;
const STARTED = now();

/** @typedef {{class: string, message: string, assertion: boolean}} Described */

/** Runs a step of a reporter, whose failure must not reach the suite. @param {() => unknown} step */
function quietly(step) {
  try {
    step();
  } catch {}
}

/**
 * Puts `around` in the place of a method, if there is one.
 * @param {any} owner
 * @param {string} method
 * @param {(self: any, proceed: () => any, args: any[]) => any} around
 */
function wrap(owner, method, around) {
  const original = owner[method];
  if (typeof original !== "function") return;
  owner[method] = function (/** @type {any[]} */ ...args) {
    return around(this, original.bind(this, ...args), args);
  };
}

/**
 * Whether the major version of the package in a folder is in this range. Tells squall if not.
 * @param {string} folder
 * @param {number} oldest
 * @param {number} newest
 */
function isKnown(folder, oldest, newest) {
  const { name, version } = JSON.parse(
    readFileSync(`${folder}/package.json`, "utf8"),
  );
  const major = Number.parseInt(version, 10);
  if (oldest <= major && major <= newest) return true;
  tellUnknown(`${/jest/.test(name) ? "jest" : name} ${major}`);
  return false;
}

/** Lets squall warn of a runner that gets no reporter. @param {string} runner with its version */
function tellUnknown(runner) {
  unwritten.push(`${stringify({ unknown: runner })}\n`);
  flush();
}

/** Keeps the runners that tests start from reporting. */
function silenceChildren() {
  delete process.env.SQUALL_CASES;
}

/** @param {string | undefined} file */
const fileName = (file) =>
  file ? relative(FOLDER, file.replace(/^file:\/\//, "")) : "";

/** @type {Map<string, unknown[]>} */
const namesakes = new Map();

/**
 * The name of a test, with a number if another had it first.
 * @param {unknown} test
 * @param {string[]} path
 */
function uniqueName(test, path) {
  const name = path.filter(Boolean).join(" > ");
  const tests = namesakes.get(name) ?? [];
  namesakes.set(name, tests);
  const number = tests.indexOf(test) + 1 || tests.push(test);
  return number > 1 ? `${name} #${number}` : name;
}

/**
 * An error with its causes and members, innermost first.
 * @param {any} error
 * @returns {Described[]}
 */
function describe(error, seen = new Set()) {
  if (seen.has(error) || seen.size >= ERRORS_MAX) return [];
  seen.add(error);
  // Errors that come from a worker are plain objects, and some classes do not set `name`.
  const names = [error?.constructor?.name, error?.name].filter(
    (name) => name && typeof name === "string",
  );
  let message = error?.message ?? error;
  if (typeof message !== "string") message = inspect(message);
  message = stripVTControlCharacters(message).replace(
    /\n(\s+at .*(:\d+\)?|<anonymous>\))|[ >]*\d* \|( .*)?)$/gm,
    "",
  );
  if (error?.code && !message.includes(String(error.code)))
    message = `${error.code}: ${message}`;
  // The last message decides the kind of a failure, and this wrapper's says nothing.
  if (names.includes("SuppressedError") && error.error)
    return [error.suppressed, error.error].flatMap((it) => describe(it, seen));
  const inner = [
    error?.cause,
    ...(Array.isArray(error?.errors) ? error.errors : []),
  ];
  return [
    ...inner
      .filter((each) => each && typeof each !== "function")
      .flatMap((each) => describe(each, seen)),
    {
      class:
        names.find((name) => !["Object", "Error", "String"].includes(name)) ??
        "Error",
      message: cut(message, MESSAGE_CHARS_MAX),
      assertion:
        Boolean(error?.matcherResult) ||
        names.some((name) =>
          /^(Jest)?Assert(ion)?Error$|^JestExtendError$/.test(name),
        ),
    },
  ];
}

/**
 * The failure that was on its way out when the disposal of a `using` threw this error. One of a library is left out,
 * because it is as likely to be about the same outage.
 * @param {any} error
 * @returns {any}
 */
function replacedBy(error) {
  let first = error;
  for (let depth = 0; first?.name === "SuppressedError"; depth++) {
    if (depth === ERRORS_MAX) return undefined;
    first = first.suppressed;
  }
  if (first === error) return undefined;
  const place = /^\s+at .*/m.exec(first?.stack)?.[0] ?? "";
  const isOwn = !/node:|node_modules/.test(place);
  return isOwn || describe(first).some((it) => it.assertion)
    ? first
    : undefined;
}

/** Lines wait here while a test fakes the file system. @type {string[]} */
const unwritten = [];

function flush() {
  quietly(() => {
    const file = openSync(PATH, "a");
    try {
      for (; unwritten.length > 0; unwritten.shift())
        writeSync(file, unwritten[0]);
    } finally {
      closeSync(file);
    }
  });
}

/** Writes the cases of one runner. Each ends when it is written. */
class Reporter {
  /** @param {string} runner */
  constructor(runner) {
    this.runner = runner;
  }

  /**
   * @param {string} name
   * @param {number} start
   * @param {"passed" | "skipped" | "failed"} outcome
   * @param {Described[]} errors
   * @param {string} [output]
   * @param {Described[]} [replaced]
   */
  write(name, start, outcome, errors = [], output, replaced) {
    // The clock rounds down.
    const line = {
      runner: this.runner,
      name,
      start,
      end: now() + 0.001,
      outcome,
      errors,
      replaced,
      output,
    };
    // Strict parsers refuse the escapes of lone surrogates.
    const text = stringify(line, (_, value) =>
      typeof value === "string"
        ? value.replace(/\p{Surrogate}/gu, "\ufffd")
        : value,
    );
    unwritten.push(`${text}\n`);
    flush();
    if (unwritten.length === 1) process.off("exit", flush).on("exit", flush);
  }

  /**
   * @param {string} name
   * @param {number} start
   * @param {any} error
   * @param {Described[]} [errors] replaces the error's description
   */
  fail(name, start, error, errors) {
    /** @type {string | undefined} */
    let output;
    /** @type {Described[] | undefined} */
    let replaced;
    quietly(() => {
      const first = replacedBy(error);
      if (first) replaced = describe(first);
      errors = first
        ? describe(error, new Set([first]))
        : (errors ?? describe(error));
      output = cut(stripVTControlCharacters(error.stack), OUTPUT_CHARS_MAX);
    });
    quietly(() => this.write(name, start, "failed", errors, output, replaced));
  }

  /**
   * Reports the rejections of an asynchronous method under a name.
   * @param {any} owner
   * @param {string} method
   * @param {string} name
   * @param {(self: any) => boolean} applies
   */
  watch(owner, method, name, applies) {
    wrap(owner, method, async (self, proceed) => {
      const start = now();
      try {
        return await proceed();
      } catch (error) {
        if (applies(self)) this.fail(name, start, error);
        throw error;
      }
    });
  }
}

/**
 * The name for one of several errors of a case.
 * @param {string} name
 * @param {number} index
 */
const numbered = (name, index) =>
  index > 0 ? `${name} (error ${index + 1})` : name;

module.exports = {
  PATH,
  Reporter,
  STARTED,
  describe,
  fileName,
  isKnown,
  now,
  numbered,
  quietly,
  silenceChildren,
  tellUnknown,
  uniqueName,
  wrap,
};
