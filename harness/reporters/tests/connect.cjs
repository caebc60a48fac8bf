const { once } = require("node:events");
const net = require("node:net");

/** Connects to a server that has just stopped. */
async function connect() {
  const server = net.createServer().listen(0, "127.0.0.1");
  await once(server, "listening");
  const { port } = server.address();
  await once(server.close(), "close");
  await once(net.connect(port, "127.0.0.1"), "connect").catch((cause) => {
    throw new Error("no store", { cause });
  });
}

/** Fails, and so does its disposal. Versions without `using` get the error that it would make. */
connect.cannotDispose = async (check) => {
  const AsyncFunction = (async () => {}).constructor;
  if (typeof SuppressedError === "function")
    return new AsyncFunction(
      "check",
      "connect",
      "await using _ = { [Symbol.asyncDispose]: connect }; check();",
    )(check, connect);
  const [suppressed, error] = await Promise.all(
    [async () => check(), connect].map((it) => it().catch((e) => e)),
  );
  throw Object.assign(new Error(), {
    name: "SuppressedError",
    suppressed,
    error,
  });
};

module.exports = connect;
