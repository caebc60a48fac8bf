// The test of `store/check.c` for the runner of Node.js.
const assert = require("node:assert");
const { randomInt } = require("node:crypto");
const fs = require("node:fs");
const net = require("node:net");
const { test } = require("node:test");

const ACKNOWLEDGED = `${process.env.STORE_BOOKS ?? "/tmp"}/acknowledged`;

/** @param {object} request */
async function ask(request) {
  const host = String(process.env.STORE_SERVER).split(":");
  const link = net.connect(Number(host.pop()), host.join(":"));
  link.setTimeout(2000, () => link.destroy(new Error("the shop timed out")));
  link.write(`${JSON.stringify({ on: "set", key: 0, ...request })}\n`);
  let line = "";
  for await (const part of link) {
    line += part;
    if (line.endsWith("\n")) break;
  }
  if (!line.endsWith("\n") || JSON.parse(line).type !== "ok")
    throw new Error("connection reset by the shop");
  return JSON.parse(line).value;
}

test("a ticket is booked", async () => {
  const ticket = randomInt(2 ** 47);
  assert.strictEqual(
    await ask({ once: ticket, f: "add", value: ticket }),
    ticket,
  );
  fs.appendFileSync(ACKNOWLEDGED, `${ticket}\n`);
});

test("tickets are kept", async () => {
  const acknowledged = fs
    .readFileSync(ACKNOWLEDGED, { encoding: "utf8", flag: "a+" })
    .split("\n")
    .filter(Boolean);
  /** @type {number[]} */
  const stored = await ask({ f: "read" });
  assert.strictEqual(stored.length, new Set(stored).size);
  const lost = acknowledged.filter(
    (ticket) => !stored.includes(Number(ticket)),
  );
  assert.deepStrictEqual(lost, []);
});
