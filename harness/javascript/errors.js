// The outcomes that a function throws, and what any other error means.
"use strict";

const path = require("node:path");

class Fail extends Error {
  name = "Fail";

  /** @param {{ closed?: boolean, cause?: unknown }} [options] */
  constructor(message = "refused", options = {}) {
    super(message, options);
    this.closed = options.closed ?? false;
  }
}

class Info extends Error {
  name = "Info";
}

class SquallError extends Error {
  name = "SquallError";
}

class VerdictError extends Error {
  name = "VerdictError";

  /**
   * @param {string} message
   * @param {import("squall").Result} result
   */
  constructor(message, { violations, data }) {
    super(message);
    this.violations = violations;
    this.data = data;
    // Test runners print the enumerable properties, and this one has thousands of lines.
    Object.defineProperty(this, "data", { enumerable: false });
  }
}

/** The language throws these for mistakes in a program. */
const MISTAKES = ["TypeError", "RangeError", "ReferenceError"];

/**
 * The errors that this one only wraps: those of `Promise.any`, or of a block with `using` and of its disposal.
 * @param {any} error
 * @returns {unknown[] | undefined}
 */
function partsOf(error) {
  if (error instanceof AggregateError) return error.errors;
  const isSuppressing = error?.name === "SuppressedError";
  return isSuppressing ? [error.suppressed, error.error] : undefined;
}

/**
 * Whether an error is about the system under test, not a bug in the test. If the function that
 * threw it `hasWorked`, it calls its libraries correctly.
 * @param {unknown} error
 * @returns {boolean}
 */
function isDriverError(error, hasWorked = false) {
  if (!(error instanceof Error)) {
    // Some drivers reject with plain objects.
    return typeof error === "object" && error !== null;
  }
  if (error.name === "AssertionError") return false;
  const parts = partsOf(error);
  if (parts) return parts.every((part) => isDriverError(part, hasWorked));
  if ("syscall" in error) return true;
  if (MISTAKES.includes(error.name)) {
    // `fetch` reports a network error as a TypeError with a cause.
    const cause = Object(error.cause);
    const isNetwork = "syscall" in cause || /^UND_ERR/.test(cause.code);
    return isNetwork || (hasWorked && isFromLibrary(error));
  }
  return error.constructor !== Error || isFromLibrary(error);
}

/**
 * The file or the built-in module that threw an error, and the line. Both are empty if the stack has none.
 * @param {Error} error
 */
function sourceOf(error) {
  const frame =
    /^\s+at (?:.*?\()?(?:async )?((?:file:|node:|\/).*):(\d+):\d+\)?$/m;
  const [, place = "", line = ""] = frame.exec(error.stack ?? "") ?? [];
  const file = place.startsWith("file:")
    ? require("node:url").fileURLToPath(place)
    : place;
  return { file, line };
}

/**
 * Records a driver's error that was thrown in a file that nobody has installed, because it may be a check.
 * @param {unknown} error
 * @param {object} meta
 */
function noteOwnSource(error, meta) {
  const parts = partsOf(error);
  if (parts) {
    for (const part of parts) noteOwnSource(part, meta);
    return;
  }
  const isOutage = (/** @type {unknown} */ it) =>
    "syscall" in Object(it) || it instanceof Fail || it instanceof Info;
  if ([error, Object(error).cause].some(isOutage)) return;
  const note = (/** @type {string} */ place) =>
    void Object.assign(meta, { raised_in: place, raised: describe(error) });
  // A plain object has no stack.
  if (!(error instanceof Error)) return note("an unknown line");
  const { file, line } = sourceOf(error);
  const isInstalled =
    /\/node_modules\/|^\/usr\/(share|lib)\//.test(file) ||
    file.startsWith(__dirname + path.sep);
  if (file.startsWith("/") && !isInstalled) note(`${file}:${line}`);
  // A reply that cannot be parsed may have been cut, or be a damaged value.
  else if (error instanceof SyntaxError) note("a parser");
}

/** @param {Error} error */
function isFromLibrary(error) {
  const { file } = sourceOf(error);
  if (file === "") return false;
  if (file.startsWith("node:")) return true;
  const isBelow = (/** @type {string} */ folder) =>
    file.startsWith(folder + path.sep);
  if (isBelow(__dirname)) return false;
  const own = [process.cwd(), path.dirname(process.argv[1] ?? ".")];
  return file.includes("/node_modules/") || !own.some(isBelow);
}

/**
 * At most so many characters. It never splits a surrogate pair, which is invalid in JSON. squall looks for a part of a secret
 * before the mark.
 * @param {string} text
 * @param {number} length
 */
function cut(text, length) {
  const kept = text.length > length ? `${text.slice(0, length - 1)}…` : text;
  return Buffer.from(kept).toString();
}

/**
 * One line for the history.
 * @param {unknown} error
 * @returns {string}
 */
function describe(error) {
  let text;
  if (error instanceof Fail || error instanceof Info) {
    text = error.message;
  } else if (error instanceof Error) {
    const cause =
      error.cause instanceof Error ? ` (${error.cause.message})` : "";
    text = `${error.name}: ${error.message}${cause}`;
  } else {
    text = require("node:util").inspect(error);
  }
  return cut(text.replace(/\s+/g, " ").trim(), 300);
}

module.exports = {
  Fail,
  Info,
  SquallError,
  VerdictError,
  cut,
  describe,
  isDriverError,
  noteOwnSource,
};
