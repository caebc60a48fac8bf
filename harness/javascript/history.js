// Operations, while they run and afterwards.
"use strict";

const { setTimeout: sleep } = require("node:timers/promises");
const { types } = require("node:util");
const { context, settle } = require("./context.js");
const { Info, describe, isDriverError, noteOwnSource } = require("./errors.js");

const OUTCOMES = ["ok", "fail", "info"];

/**
 * @param {{ f: string, key?: unknown, value?: unknown }} request
 * @param {import("./context.js").Context} running
 * @param {boolean} hasWorked
 * @returns {import("squall").Op}
 */
function opOf({ f, key = null, value = null }, running, hasWorked) {
  const { meta } = running;
  /** @type {import("squall").Op["retry"]} */
  async function retry(attempt, { times = 3, pause = 300 } = {}) {
    if (!(times >= 1))
      throw new RangeError(`\`times\` must be at least 1, not ${times}`);
    meta.attempts ??= [];
    /** @type {{ outcome: string, error?: string }[]} */
    const attempts = meta.attempts;
    // What the operation did before the first try may have had an effect.
    const wasConnected = running.connected;
    for (let left = times - 1; ; left--) {
      const own = { meta, connected: wasConnected, pending: 0, outer: running };
      let hasFailed = false;
      running.pending++;
      try {
        const result = await context.run(own, attempt);
        attempts.push({ outcome: "ok" });
        return result;
      } catch (error) {
        if (!isDriverError(error, hasWorked)) throw error;
        noteOwnSource(error, meta);
        hasFailed = settle(error, own);
        const outcome = hasFailed ? "fail" : "info";
        attempts.push({ outcome, error: describe(error) });
        if (left <= 0) {
          const haveAllFailed = attempts.every(
            (earlier) => earlier.outcome === "fail",
          );
          throw haveAllFailed ? error : new Info(describe(error));
        }
      } finally {
        running.connected ||= !hasFailed;
        running.pending--;
      }
      await sleep(pause);
    }
  }
  return { f, key, value, meta, retry };
}

/**
 * An array that refuses an `async` callback where its promise would be dropped, or count as true.
 * @extends {Array<import("squall").PastOp>}
 */
class Ops extends Array {}
for (const method of ["forEach", "filter", "some", "every", "find"]) {
  /**
   * @this {unknown[]}
   * @param {(...args: unknown[]) => unknown} callback
   * @param {unknown} [self]
   */
  const value = function (callback, self) {
    if (types.isAsyncFunction(callback)) {
      throw new TypeError(
        `${method}() does not wait for an async function; use \`for (const op of …)\``,
      );
    }
    return Reflect.get(Array.prototype, method).call(this, callback, self);
  };
  Object.defineProperty(Ops.prototype, method, { value });
}

/**
 * @param {import("squall").PastOp[]} ops
 * @param {string[]} names The operations of the workload. A misspelt one would make a check pass.
 * @returns {import("squall").History}
 */
function historyOf(ops, names) {
  const all = Ops.from(ops);
  /** @type {import("squall").History["of"]} */
  const of = (f, ...outcomes) => {
    if (!names.includes(f)) {
      throw new RangeError(
        `no operation is named \`${f}\`; there are: ${names.join(", ")}`,
      );
    }
    if (!outcomes.every((outcome) => OUTCOMES.includes(outcome))) {
      throw new RangeError(`outcomes are ok, fail and info, not ${outcomes}`);
    }
    const ended = outcomes.length > 0 ? outcomes : OUTCOMES;
    return all.filter((op) => op.f === f && ended.includes(op.outcome));
  };
  return Object.assign(Ops.from(ops), { of });
}

module.exports = { historyOf, opOf };
