// The client protocol: reads squall's requests, and passes each to its process or answers it.
"use strict";

const path = require("node:path");
const { watchOtherWays } = require("./context.js");
const { drawOf } = require("./draw.js");
const { isDriverError, noteOwnSource } = require("./errors.js");
const { decode } = require("./json.js");
const { statesAfter } = require("./model.js");
const { cluster, options } = require("./node.js");
const { send, sendError, takeOutput } = require("./output.js");
const { Process } = require("./process.js");

/**
 * @typedef {import("./workload.js").Definition} Definition
 * @typedef {import("./process.js").Request} Request
 */

const OF_A_PROCESS = ["open", "setup", "invoke", "history", "evaluate"];

/**
 * @param {Definition} defined
 * @param {Request} request
 */
function hello({ handlers, operations, checks, model }, request) {
  Object.assign(options, request.options);
  cluster.push(...(request.nodes ?? []));
  /** @param {boolean} isFinal */
  const names = (isFinal) =>
    [...checks.keys()].filter((name) => checks.get(name)?.isFinal === isFinal);
  const own = {
    operations: [...operations.keys()],
    eventually: names(false),
    final: names(true),
    model: model !== undefined,
  };
  return {
    type: "hello",
    protocol: 1,
    client: path.basename(process.argv[1] ?? ""),
    supports: [...handlers.keys()],
    own: operations.size + checks.size > 0 || model ? own : undefined,
  };
}

/**
 * @param {Definition} defined
 * @param {Request} request
 */
function generate(defined, request) {
  const draw = drawOf(request);
  const all = [...defined.operations];
  let rest =
    draw.random() * all.reduce((sum, [, { weight }]) => sum + weight, 0);
  const chosen = all.find(([, { weight }]) => {
    rest -= weight;
    return rest < 0;
  });
  const [f, { key, value, readOnly }] = chosen ?? all[all.length - 1];
  // The functions that draw a key may count, so they do not run for an operation that is discarded.
  if (request.only?.includes(f) === false) return { f };
  return {
    f,
    key: key?.(draw) ?? null,
    value: value?.(draw) ?? null,
    read_only: Boolean(readOnly),
  };
}

/**
 * Unknown messages are ignored.
 * @param {Definition} defined
 * @param {Map<number, InstanceType<typeof Process>>} processes
 * @param {Request} request
 */
function dispatch(defined, processes, request) {
  const { type, process, id } = request;
  if (type === "open") processes.set(process, new Process(defined));
  if (OF_A_PROCESS.includes(type) || type === "close") {
    processes.get(process)?.take(request);
    if (type === "close") processes.delete(process);
  } else if (type === "hello") {
    send(hello(defined, request));
  } else if (type === "generate") {
    send({ type: "ok", process, id, value: generate(defined, request) });
  } else if (defined.model && (type === "init" || type === "step")) {
    send({
      type: "ok",
      process,
      id,
      value: statesAfter(defined.model, request),
    });
  }
}

/**
 * Calls `take` with each line. `readline` would also split at U+2028, which JSON allows in strings.
 * @param {import("node:stream").Readable} input
 * @param {(line: string) => void} take
 */
function eachLine(input, take) {
  let rest = "";
  input.setEncoding("utf8").on("data", (chunk) => {
    const lines = (rest + chunk).split("\n");
    rest = lines.pop() ?? "";
    for (const line of lines) if (line.trim()) take(line);
  });
}

/** @param {Definition} defined */
function serve(defined) {
  takeOutput();
  watchOtherWays();
  // Under faults, drivers emit errors that belong to no operation. They would end the program.
  for (const event of ["uncaughtException", "unhandledRejection"]) {
    process.on(event, (error) => {
      if (!isDriverError(error, true)) return sendError(error);
      console.error(error);
      const meta = {};
      noteOwnSource(error, meta);
      if ("raised" in meta) send({ type: "info", meta });
    });
  }
  const processes = new Map();
  eachLine(process.stdin, (line) => {
    try {
      dispatch(defined, processes, decode(line));
    } catch (error) {
      sendError(error);
    }
  });
  // Connections of drivers would keep the program alive.
  process.stdin.on("end", () => process.exit(0));
}

module.exports = { eachLine, serve };
