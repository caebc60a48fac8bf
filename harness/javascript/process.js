// One client process: its connection, and the answers to its requests.
"use strict";

const { setTimeout: sleep } = require("node:timers/promises");
const { inspect } = require("node:util");
const { indexes } = require("./assertions.js");
const {
  context,
  isRefusal,
  keep,
  keepsConnection,
  settle,
} = require("./context.js");
const {
  Fail,
  cut,
  describe,
  isDriverError,
  noteOwnSource,
} = require("./errors.js");
const { historyOf, opOf } = require("./history.js");
const { Node, cluster } = require("./node.js");
const { send, sendError } = require("./output.js");

/** @typedef {import("squall").Value} Request */

/** Operations that change something, and for which `null` is a result. */
const NULL_IS_A_RESULT = ["queue.dequeue", "watch.change", "replica.change"];

/** How long the run goes on after its last check, so that an assertion that was not awaited is noticed. */
const LATE_ASSERTIONS_MS = 2000;

/**
 * The functions that have returned at least once, each with its kind of object.
 * @type {Set<string>}
 */
const worked = new Set();

class Process {
  #defined;
  #served = Promise.resolve();
  /** @type {unknown} */
  #connection;
  #isOpen = false;
  /** @type {string | undefined} */
  #bind;
  #isAbandoned = false;
  /** Whether opening it has made a connection, on which any operation may have sent something. */
  #isConnected = false;
  /** @type {import("squall").PastOp[]} */
  #history = [];

  /** @param {import("./workload.js").Definition} defined */
  constructor(defined) {
    this.#defined = defined;
  }

  /**
   * Serves a request after the earlier ones.
   * @param {Request} request
   */
  take(request) {
    const isClose = request.type === "close";
    const serve = () => (isClose ? this.#close() : this.#answer(request));
    // Drivers may wait for ever, so closing does not wait for an operation that has timed out.
    this.#isAbandoned ||= isClose && this.#isOpen;
    const earlier = this.#isAbandoned ? Promise.resolve() : this.#served;
    this.#served = earlier.then(serve).catch(sendError);
  }

  async #close() {
    try {
      if (this.#isOpen) await this.#defined.close(this.#connection);
    } catch (error) {
      // A broken connection may not close.
      if (!isDriverError(error, true)) throw error;
    }
  }

  /** @param {Request} request */
  async #answer(request) {
    /** @type {import("node:net").Socket[]} */
    const sockets = [];
    this.#bind ??= request.bind;
    /** @type {import("./context.js").Context} */
    const running = {
      connected: this.#isConnected || keepsConnection(),
      pending: 0,
      meta: {},
      sockets,
      bind: request.type === "invoke" ? this.#bind : undefined,
    };
    const isInvoke = request.type === "invoke";
    const name = `${request.on}.${request.f}`;
    let answer;
    try {
      const perform = () =>
        isInvoke
          ? this.#invoke(request, opOf(request, running, worked.has(name)))
          : this.#perform(request);
      answer = { type: "ok", ...(await context.run(running, perform)) };
      if (isInvoke) worked.add(name);
      if (request.type === "open") this.#isConnected = sockets.length > 0;
    } catch (error) {
      if (!isDriverError(error, worked.has(name) || this.#isAbandoned))
        throw error;
      noteOwnSource(error, running.meta);
      const hasFailed =
        (isInvoke ? settle(error, running) : error instanceof Fail) ||
        ["open", "setup"].includes(request.type);
      const closed = hasFailed && error instanceof Fail && error.closed;
      answer = {
        type: hasFailed ? "fail" : "info",
        error: describe(error),
        closed,
        ...(hasFailed && isRefusal(error) ? { refused: true } : {}),
      };
    }
    running.isOver = true;
    keep(sockets);
    const meta =
      Object.keys(running.meta).length > 0 ? running.meta : undefined;
    send({ ...answer, meta, process: request.process, id: request.id });
  }

  /** @param {Request} request */
  async #perform(request) {
    if (request.type === "evaluate") {
      return { value: await this.#evaluate(request.name) };
    } else if (request.type === "open") {
      const known = cluster.find((node) => node.name === request.node);
      const about = { ...known, name: request.node, address: request.host };
      this.#connection = await this.#defined.connect(new Node(about, request));
      this.#isOpen = true;
    } else if (request.type === "setup") {
      await this.#defined.setup?.(this.#connection);
    } else {
      for (const op of request.operations) {
        this.#history.push({ ...op, meta: op.meta ?? {} });
      }
    }
    return {};
  }

  /**
   * @param {Request} request
   * @param {import("squall").Op} op
   */
  async #invoke({ on, read_only }, op) {
    const { handlers, operations } = this.#defined;
    let name = on === "own" || on === "register" ? op.f : `${on}.${op.f}`;
    if (
      on === "register" &&
      name === "write" &&
      op.value === null &&
      handlers.has("delete")
    ) {
      name = "delete";
    }
    const run = on === "own" ? operations.get(name)?.run : handlers.get(name);
    if (!run) throw new TypeError(`no function handles \`${name}\``);
    const value = (await run(this.#connection, op)) ?? null;
    const isResult =
      on === "own" || read_only || NULL_IS_A_RESULT.includes(name);
    return value !== null || isResult ? { value } : {};
  }

  /** @param {string} name */
  async #evaluate(name) {
    const found = this.#defined.checks.get(name);
    if (!found) throw new TypeError(`no check is named \`${name}\``);
    const history = historyOf(this.#history, [
      ...this.#defined.operations.keys(),
    ]);
    const run = () => found.check(this.#connection, history);
    if (!found.isFinal) return answerOfEventually(name, await run());
    const check = { name, hasAsserted: false, isOver: false };
    const result = await context.run(
      { connected: true, pending: 0, meta: {}, check },
      run,
    );
    check.isOver = true;
    const finals = [...this.#defined.checks.values()].filter(
      (it) => it.isFinal,
    );
    if (found === finals.at(-1)) await sleep(LATE_ASSERTIONS_MS);
    if (result === undefined) return { asserted: check.hasAsserted };
    throw new TypeError(
      `\`${name}\` returned ${inspect(result)}; a final check asserts with always()`,
    );
  }
}

/**
 * Shortens what an `eventually` says. The length stays, because it shows a list that shrinks.
 * @param {string} text
 */
function report(text) {
  return text.length <= 1000
    ? cut(text, 1000)
    : `${cut(text, 950)} (${text.length} characters)`;
}

/**
 * @param {string} name
 * @param {unknown} result
 */
function answerOfEventually(name, result) {
  if (typeof result === "boolean") return result;
  if (typeof result === "string") return report(result);
  const [details, ops] =
    Array.isArray(result) && result.length === 2 ? result : [];
  if (
    typeof details === "string" &&
    Array.isArray(ops) &&
    ops.every((op) => op?.outcome)
  ) {
    return { details: report(details), operations: indexes(ops) };
  }
  throw new TypeError(
    `\`${name}\` returned ${inspect(result)}, not true, false, a string, or [string, operations]`,
  );
}

module.exports = { Process };
