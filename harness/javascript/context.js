// The request that the calling code serves, across `await`.
"use strict";

const { AsyncLocalStorage } = require("node:async_hooks");
const { subscribe } = require("node:diagnostics_channel");
const { Fail } = require("./errors.js");
const { SPAWNS, announceSpawns } = require("./spawns.js");

/**
 * @typedef {object} Context
 * @property {boolean} connected Whether the current attempt has made a connection already.
 * @property {number} pending Its connections and tries that are under way.
 * @property {boolean} [isOver] Whether its answer is decided.
 * @property {number} [refusedAt] When it was recorded as failed for a refusal.
 * @property {import("node:net").Socket[]} [sockets] The connections of a whole request.
 * @property {string} [bind] The address of an operation's process. It tells the package's traffic from that of drivers.
 * @property {Context} [outer] The operation of a try.
 * @property {Record<string, import("squall").Value>} meta Recorded with the answer.
 * @property {{ name: string, hasAsserted?: boolean, isOver?: boolean }} [check] The final check that runs.
 */

/** @type {AsyncLocalStorage<Context>} */
const context = new AsyncLocalStorage();

/** @type {WeakSet<Error>} */
const refusals = new WeakSet();

/**
 * The error of a connection that could not be made.
 * @param {string} text
 */
function refusal(text) {
  const error = new Fail(text, { closed: true });
  refusals.add(error);
  return error;
}

/** @param {unknown} error */
function isRefusal(error) {
  return error instanceof Fail && refusals.has(error);
}

/** The branches of a refused operation cannot connect for so long. Timers that it has begun must not be stopped for good. */
const STOPPED_MS = 2000;

/** Code that has outlived its request may work for any operation. So once it connects, no refusal is certain. */
let othersConnect = false;

/**
 * The connections that have outlived their requests. Any process may use them.
 * @type {Set<import("node:net").Socket>}
 */
const kept = new Set();

/** @param {import("node:net").Socket[]} sockets Those of a request that has ended. */
function keep(sockets) {
  for (const socket of sockets) if (socket.writable) kept.add(socket);
}

function keepsConnection() {
  for (const socket of kept) {
    if (socket.writable) return true;
    kept.delete(socket);
  }
  return false;
}

/**
 * Ends an attempt with this error, and returns whether it had no effect. Other connections may have been made beside a refused one.
 * @param {unknown} error
 * @param {Context} attempt
 */
function settle(error, attempt) {
  if (!(error instanceof Fail)) return false;
  if (!refusals.has(error)) return true;
  if (attempt.connected || attempt.pending > 0 || othersConnect) return false;
  if (keepsConnection()) return false;
  attempt.refusedAt = performance.now();
  return true;
}

/**
 * Notes that a connection is wanted, and returns whether it may be made.
 * @param {Context | undefined} attempt
 */
function mayConnect(attempt) {
  const refusedAt = attempt?.refusedAt ?? attempt?.outer?.refusedAt;
  othersConnect ||=
    !attempt || attempt.isOver === true || attempt.outer?.isOver === true;
  return refusedAt === undefined || performance.now() - refusedAt > STOPPED_MS;
}

/** The channels that tell when a program may reach the system without this package. */
const OTHER_WAYS = [
  "net.client.socket",
  "http.client.request.created",
  "undici:request:create",
  "child_process",
  SPAWNS,
];

let isConnecting = false;

/**
 * Begins a connection of the package itself.
 * @template T
 * @param {() => T} connect
 */
function ownConnection(connect) {
  isConnecting = true;
  try {
    return connect();
  } finally {
    isConnecting = false;
  }
}

function watchOtherWays() {
  /** @param {unknown} message */
  const note = (message) => {
    if (isConnecting) return;
    const attempt = context.getStore();
    mayConnect(attempt);
    if (attempt) attempt.connected = true;
    const { socket } = /** @type {{ socket?: import("node:net").Socket }} */ (
      message
    );
    if (socket) (attempt?.outer ?? attempt)?.sockets?.push(socket);
  };
  for (const channel of OTHER_WAYS) subscribe(channel, note);
  announceSpawns();
}

module.exports = {
  context,
  isRefusal,
  keep,
  keepsConnection,
  mayConnect,
  ownConnection,
  refusal,
  settle,
  watchOtherWays,
};
