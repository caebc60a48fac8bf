const { once } = require("node:events");
const net = require("node:net");

/** Connects to a server that has just stopped. */
module.exports = async function connect() {
  const server = net.createServer().listen(0, "127.0.0.1");
  await once(server, "listening");
  const { port } = server.address();
  await once(server.close(), "close");
  await once(net.connect(port, "127.0.0.1"), "connect").catch((cause) => {
    throw new Error("no store", { cause });
  });
};
