// A client of NAME: JSON lines in, JSON lines out. Build it with `npm install && npm run build`, and try it with
// `squall check-client -- node client.js`.
//
// Never retry. Answer `fail` only if the operation certainly had no effect, otherwise `info`.
import { once } from "node:events";
import { connect, type Socket } from "node:net";
import { createInterface } from "node:readline";

type Value = number | null;
type Request = {
  type: string;
  process: number;
  id: number;
  host: string;
  port: number;
  bind?: string;
  f: "read" | "write" | "cas";
  key: number;
  value: Value | Value[];
};
type Connection = { socket: Socket; replies: AsyncIterator<string> };

const connections = new Map<number, Connection>();

/** Performs one operation. Replace it with calls of your driver. */
async function invoke({ socket, replies }: Connection, { f, key, value }: Request): Promise<object> {
  const command = { read: "get", write: "set", cas: "cas" }[f];
  socket.write([command, `r${key}`, ...[value].flat().map((word) => word ?? "none")].join(" ") + "\n");
  const { done, value: reply } = await replies.next();
  if (done) throw new Error("the connection was closed");
  if (f === "read") return { value: reply === "none" ? null : Number(reply) };
  return reply === "mismatch" ? { value: reply } : {};
}

async function perform(request: Request): Promise<object> {
  if (request.type === "open") {
    const socket = connect({ host: request.host, port: request.port, localAddress: request.bind });
    const replies = createInterface({ input: socket })[Symbol.asyncIterator]();
    connections.set(request.process, { socket, replies });
    await once(socket, "connect");
  }
  return request.type === "invoke" ? invoke(connections.get(request.process)!, request) : {};
}

const say = (answer: object) => process.stdout.write(JSON.stringify(answer) + "\n");

for await (const line of createInterface({ input: process.stdin })) {
  const request: Request = JSON.parse(line);
  const ids = { process: request.process, id: request.id };
  if (request.type === "hello") {
    say({ type: "hello", protocol: 1, client: "NAME", supports: ["read", "write", "cas"] });
  } else if (request.type === "close") {
    connections.get(request.process)?.socket.destroy();
    connections.delete(request.process);
  } else if (["open", "setup", "invoke"].includes(request.type)) {
    // Not awaited: a process that waits must not hold up the others.
    perform(request).then(
      (answer) => say({ type: "ok", ...answer, ...ids }),
      (error) => say({ type: request.type === "invoke" ? "info" : "fail", error: String(error), ...ids }),
    );
  }
}
process.exit(0);
