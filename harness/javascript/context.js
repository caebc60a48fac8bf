// The request that the calling code serves, across `await`.
"use strict";

const { AsyncLocalStorage } = require("node:async_hooks");
const { Fail } = require("./errors.js");

/**
 * @typedef {object} Context
 * @property {boolean} connected Whether the current attempt has made a connection already.
 * @property {number} pending Its connections and tries that are under way.
 * @property {boolean} [isRefused] Whether it is recorded as failed for a refusal. Its other branches must not connect any more.
 * @property {Context} [outer] The operation of a try.
 * @property {Record<string, import("squall").Value>} meta Recorded with the answer.
 * @property {{ name: string, hasAsserted?: boolean, isOver?: boolean }} [check] The final check that runs.
 */

/** @type {AsyncLocalStorage<Context>} */
const context = new AsyncLocalStorage();

/** No connection could be made. */
class Refusal extends Fail {}

/**
 * Ends an attempt with this error, and returns whether it had no effect. Other connections may have been made beside a refused one.
 * @param {unknown} error
 * @param {Context} attempt
 */
function settle(error, attempt) {
  if (!(error instanceof Refusal)) return error instanceof Fail;
  attempt.isRefused = !attempt.connected && attempt.pending === 0;
  return attempt.isRefused;
}

module.exports = { Refusal, context, settle };
