// The request that the calling code serves, across `await`.
"use strict";

const { AsyncLocalStorage } = require("node:async_hooks");
const { Fail } = require("./errors.js");

/**
 * @typedef {object} Context
 * @property {boolean} connected Whether the current attempt has made a connection already.
 * @property {number} pending Its connections and tries that are under way.
 * @property {Record<string, import("squall").Value>} meta Recorded with the answer.
 * @property {{ name: string, hasAsserted?: boolean, isOver?: boolean }} [check] The final check that runs.
 */

/** @type {AsyncLocalStorage<Context>} */
const context = new AsyncLocalStorage();

/** No connection could be made. */
class Refusal extends Fail {}

/**
 * Whether an attempt that ends with this error had no effect. Other connections may have been made beside a refused one.
 * @param {unknown} error
 * @param {Context} attempt
 */
function isCertain(error, { connected, pending }) {
  if (error instanceof Refusal) return !connected && pending === 0;
  return error instanceof Fail;
}

module.exports = { Refusal, context, isCertain };
