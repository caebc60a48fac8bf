// The request that the calling code serves, across `await`.
"use strict";

const { AsyncLocalStorage } = require("node:async_hooks");

/**
 * @typedef {object} Context
 * @property {boolean} connected Whether the current attempt has made a connection already.
 * @property {Record<string, import("squall").Value>} meta Recorded with the answer.
 * @property {{ name: string, hasAsserted?: boolean, isOver?: boolean }} [check] The final check that runs.
 */

/** @type {AsyncLocalStorage<Context>} */
const context = new AsyncLocalStorage();

module.exports = { context };
