// Books tickets and audits them. Arguments are NAME=VALUE; `careless` names a mistake of the test's author.
const { randomInt } = require("node:crypto");
const { readFileSync } = require("node:fs");
const { Fail, Info, always, nodes, workload } = require("squall");

const settings = Object.fromEntries(
  process.argv.slice(2).map((argument) => argument.split("=")),
);
const RULE = "each ticket is stored once";

class Lost extends Error {}

/**
 * Sends one request on a new connection.
 * @param {import("squall").Node} node
 * @param {string} f
 * @param {{ key?: unknown, value?: unknown }} [op]
 */
async function ask(node, f, { key, value } = {}) {
  const socket = await node.socket();
  const request = { once: randomInt(2 ** 47), on: "set", f, key: key ?? 0 };
  socket.write(`${JSON.stringify({ ...request, value })}\n`);
  let line = "";
  for await (const part of socket) {
    line += part;
    if (line.endsWith("\n")) break;
  }
  const answer = line.endsWith("\n") ? JSON.parse(line) : { type: "info" };
  if (answer.type === "ok") return answer.value;
  throw answer.type === "fail" ? new Fail() : new Info();
}

/**
 * @param {import("squall").Node} node
 * @param {import("squall").History} history
 */
async function audit(node, history) {
  /** @type {number[]} */
  const list = await ask(node, "read");
  const stored = new Set(list);
  const booked = history.of("book", "ok");
  const isRight =
    stored.size === list.length && booked.every((op) => stored.has(op.value));
  if (settings.careless === "not-awaited") {
    await booked.slice(0, 1).map(async () => {
      await ask(node, "read");
      always(RULE, isRight);
    });
  } else if (settings.careless === "in-a-timer") {
    setTimeout(() => always(RULE, isRight), 300);
  } else if (settings.careless === "own-exception-aside") {
    setTimeout(() => {
      if (!isRight) throw new Lost();
    }, 1);
  } else if (settings.careless === "plain-assert") {
    if (!isRight) throw new Error(`not true: ${RULE}`);
  } else if (!settings.careless) {
    always(RULE, isRight);
  }
  if (settings.notifies === "yes") {
    const failed = history.of("book", "fail");
    always(
      "a refused ticket is not booked",
      failed.every((op) => !stored.has(op.value)),
    );
  }
  always("the audit has ended", true);
}

const shop = workload();
if (settings.own === "yes") {
  shop.operation("book", { value: (draw) => draw.unique }, async (node, op) => {
    // The ticket may be booked, even if one of the other connections is refused.
    const others = settings.notifies === "yes" ? nodes(node.role) : [];
    const notices = others.map(async (it) => (await it.socket()).destroy());
    await Promise.all([ask(node, "add", op), ...notices]);
    if (settings.careless === "cleanup-fails") {
      const isLost = !(await ask(node, "read")).includes(op.value);
      using _ = {
        [Symbol.dispose]: () => isLost && readFileSync("absent"),
      };
      if (isLost) throw new Error("the ticket is lost");
    }
    if (settings.careless !== "own-exception") return;
    if (!(await ask(node, "read")).includes(op.value)) throw new Lost();
  });
  shop.final("audit", audit);
} else {
  shop.handle(["set.add", "set.read"], (node, op) => ask(node, op.f, op));
  if (settings.careless === "check-beside-handlers") {
    shop.final("never", () => always("never", false));
  }
}
shop.main();
