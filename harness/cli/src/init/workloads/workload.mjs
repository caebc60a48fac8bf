// Fill in `store` and `load` with this project's own code. Let errors of connections through.
import { always, workload } from "squall";

/**
 * Stores an item at `node.host` and `node.port`, and returns once that is acknowledged.
 * @type {(node: import("squall").Node, item: number) => Promise<void>}
 */
const store = async (node, item) => {
  throw new TypeError(`fill in \`store\`, to send ${item} to ${node.host}`);
};

/**
 * Returns all stored items.
 * @type {(node: import("squall").Node) => Promise<number[]>}
 */
const load = async (node) => {
  throw new TypeError(`fill in \`load\`, to read from ${node.host}`);
};

const test = workload();

test.operation("add", { value: (draw) => draw.unique }, async (node, op) => {
  await store(node, Number(op.value));
});

test.final("audit", async (node, history) => {
  const items = await load(node);
  const stored = new Set(items.map(Number));
  always(
    "nothing is stored twice",
    stored.size === items.length,
    `${items.length - stored.size} copies`,
  );
  for (const op of history.of("add", "ok")) {
    always(
      "nothing is lost",
      stored.has(Number(op.value)),
      `item ${op.value}`,
      [op],
    );
  }
});

test.main();
