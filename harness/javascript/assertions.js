// `always` and `sometimes`.
"use strict";

const { inspect } = require("node:util");
const { context } = require("./context.js");
const { cut } = require("./errors.js");
const { send } = require("./output.js");

/** squall records no more failures of one property than this. */
const FAILURES_MAX = 10;

/** @type {Map<string, number>} */
const sent = new Map();

/** @param {readonly import("squall").PastOp[]} ops */
function indexes(ops) {
  return ops.flatMap((op) => op.index ?? []).slice(0, 20);
}

/**
 * @param {"always" | "sometimes"} kind
 * @param {string} name
 * @param {boolean} holds
 * @param {unknown} [details]
 * @param {readonly import("squall").PastOp[]} [ops]
 */
function assert(kind, name, holds, details = "", ops = []) {
  // A promise, an empty array and the string "0" are all truthy.
  if (typeof name !== "string" || typeof holds !== "boolean") {
    const got = `${inspect(name)} and ${inspect(holds)}`;
    throw new TypeError(
      `${kind}() takes a name and then true or false, not ${got}`,
    );
  }
  const { check } = context.getStore() ?? {};
  if (check?.isOver) {
    throw new TypeError(
      `${kind}() was called after \`${check.name}\` had returned; await everything that it starts`,
    );
  }
  if (check) check.hasAsserted = true;
  const key = `${kind} ${holds} ${name}`;
  const count = sent.get(key) ?? 0;
  if (count >= (kind === "always" && !holds ? FAILURES_MAX : 1)) return;
  const text = typeof details === "string" ? details : inspect(details);
  const why = holds
    ? {}
    : { details: cut(text, 1000), operations: indexes(ops) };
  send({ type: "assert", kind, name, holds, ...why });
  sent.set(key, count + 1);
}

/** @type {typeof import("squall").always} */
function always(name, holds, details, ops) {
  assert("always", name, holds, details, ops);
  const meta = context.getStore()?.meta;
  if (meta && !holds) {
    meta.violated ??= [];
    if (!meta.violated.includes(name)) meta.violated.push(name);
  }
}

/** @type {typeof import("squall").sometimes} */
function sometimes(name, holds) {
  assert("sometimes", name, holds);
}

module.exports = { always, indexes, sometimes };
