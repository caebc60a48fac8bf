// The application of `store/front.c` in Node.js. Arguments: the database's host, and a file to copy at the start.
const fs = require("node:fs");
const net = require("node:net");

const [host, file = ""] = process.argv.slice(2);

/**
 * Calls `each` with every whole line.
 * @param {net.Socket} socket
 * @param {(line: string) => void} each
 */
function lines(socket, each) {
  let rest = "";
  socket.on("data", (data) => {
    const parts = (rest + data).split("\n");
    rest = parts.pop() ?? "";
    parts.forEach(each);
  });
}

/** @param {net.Socket} client */
function converse(client) {
  /** @type {net.Socket | undefined} */
  let database;
  /** @type {((answer?: string) => void) | undefined} */
  let waiting;

  /**
   * @param {string} line
   * @returns {Promise<string | undefined>}
   */
  function attempt(line) {
    if (!database) {
      database = net.connect({ host, port: 7000, noDelay: true });
      lines(database, (answer) => waiting?.(answer));
      database.on("error", () => {});
      database.on("close", () => {
        database = undefined;
        waiting?.();
      });
    }
    database.write(`${line}\n`);
    const timer = setTimeout(() => database?.destroy(), 2000);
    return new Promise((resolve) => {
      waiting = (answer) => {
        clearTimeout(timer);
        resolve(answer);
      };
    });
  }

  client.on("error", () => {});
  client.on("close", () => database?.destroy());
  lines(client, async (line) => {
    client.write(
      `${(await attempt(line)) ?? (await attempt(line)) ?? '{"type":"info"}'}\n`,
    );
  });
}

fs.copyFileSync(file, "copy");
net.createServer({ noDelay: true }, converse).listen(7000, "0.0.0.0");
