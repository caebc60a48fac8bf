// Passes each request of unencrypted HTTP/2 on to `server.py`, and answers 503 while that is away. With `ask`, it is the test.

const assert = require("node:assert");
const http2 = require("node:http2");
const net = require("node:net");
const { text } = require("node:stream/consumers");
const { setTimeout: sleep } = require("node:timers/promises");

async function pass(stream, headers) {
  const database = net.connect(7000, "db");
  database.write(headers[":path"].slice(1));
  const length = await text(database).catch(() => "");
  stream.respond({ ":status": length ? 200 : 503 });
  stream.end(length || "0");
}

async function ask(pause) {
  const front = http2.connect("http://app:8000");
  const get = async (path) =>
    Number(await text(front.request({ ":path": path })));
  try {
    const before = await get(`/+${Math.random()}`);
    await sleep(pause);
    assert.ok(before > 0 && (await get("/?")) >= before, "items are gone");
  } finally {
    front.close();
  }
}

if (process.argv[2] === "ask") {
  ask(Number(process.argv[3]));
} else {
  http2.createServer().on("stream", pass).listen(8000);
}
