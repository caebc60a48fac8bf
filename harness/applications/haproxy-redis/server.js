// `PUT /sets/KEY/ELEMENT` adds an element, and `GET /sets/KEY` lists them all.
const http = require("node:http");
const net = require("node:net");

const [host, port, redisHost, redisPort] = process.argv.slice(2);

/**
 * Sends one command on a connection of its own, and returns the numbers in an array that it gets.
 * @param {string[]} words
 * @returns {Promise<number[]>}
 */
function redis(...words) {
  return new Promise((resolve, reject) => {
    const socket = net.connect(Number(redisPort), redisHost);
    let reply = "";
    socket.setTimeout(1500, () => socket.destroy(new Error("timeout")));
    socket.on("error", reject);
    socket.on("close", () => reject(new Error("the connection was closed")));
    socket.on("data", (data) => {
      reply += data;
      const [first, ...rest] = reply.split("\r\n").slice(0, -1);
      if (first === undefined) return;
      if (first[0] === "*" && rest.length < 2 * Number(first.slice(1))) return;
      if (first[0] === "-") reject(new Error(first));
      else resolve(rest.filter((_, index) => index % 2).map(Number));
      socket.destroy();
    });
    const parts = words.map((word) => `$${word.length}\r\n${word}\r\n`);
    socket.write(`*${words.length}\r\n${parts.join("")}`);
  });
}

const server = http.createServer(async (request, response) => {
  const [, kind, key, element] = (request.url ?? "").split("/");
  try {
    if (kind === "health") response.end();
    else if (request.method === "PUT") {
      await redis("SADD", key, element);
      response.end();
    } else response.end(JSON.stringify(await redis("SMEMBERS", key)));
  } catch (error) {
    response.statusCode = 503;
    response.end(String(error));
  }
});
server.listen(Number(port), host);
