// The cluster: its nodes, and the options of its target.
"use strict";

const { once } = require("node:events");
const net = require("node:net");
const { context, mayConnect, ownConnection, refusal } = require("./context.js");
const { Info, describe } = require("./errors.js");
const { decode, encode } = require("./json.js");

/**
 * A node as `hello` describes it.
 * @typedef {{ name: string, address: string, role?: string, ports?: Record<string, number> }} About
 */

const TIMEOUT = 2000;

/** @type {Record<string, import("squall").Value>} */
const options = {};
/** @type {About[]} */
const cluster = [];

class Node {
  /**
   * @param {About} about
   * @param {{ port?: number, bind?: string }} [open]
   */
  constructor(about, open = {}) {
    this.name = about.name;
    this.role = about.role;
    this.host = about.address;
    this.ports = about.ports ?? {};
    this.port = open.port || (this.ports.client ?? 0);
    this.bind = open.bind;
  }

  async socket({ port = this.port, timeout = TIMEOUT } = {}) {
    const attempt = context.getStore();
    if (!mayConnect(attempt))
      throw refusal(
        `no connection to ${this.name}: the operation has failed already`,
      );
    const socket = ownConnection(() =>
      net.connect({
        host: this.host,
        port,
        localAddress: this.bind ?? (attempt?.outer ?? attempt)?.bind,
        noDelay: true,
      }),
    );
    const timer = setTimeout(
      () => socket.destroy(new Info("timed out")),
      timeout,
    );
    if (attempt) attempt.pending++;
    try {
      await once(socket, "connect");
    } catch (cause) {
      const text = `no connection to ${this.name}: ${describe(cause)}`;
      throw attempt?.connected ? new Info(text) : refusal(text);
    } finally {
      clearTimeout(timer);
      if (attempt) attempt.pending--;
    }
    if (attempt) attempt.connected = true;
    (attempt?.outer ?? attempt)?.sockets?.push(socket);
    return socket;
  }

  /** @type {import("squall").Node["http"]} */
  async http(method, path, { body, headers, timeout = TIMEOUT } = {}) {
    const isRaw =
      body === undefined ||
      typeof body === "string" ||
      body instanceof Uint8Array;
    const payload = isRaw ? body : encode(body);
    const socket = await this.socket({ timeout });
    const timer = setTimeout(
      () => socket.destroy(new Info(`no reply within ${timeout} ms`)),
      timeout,
    );
    try {
      const request = require("node:http").request({
        createConnection: () => socket,
        host: this.host,
        port: this.port,
        method,
        path,
        headers: {
          ...(isRaw ? {} : { "Content-Type": "application/json" }),
          ...(payload === undefined
            ? {}
            : { "Content-Length": Buffer.byteLength(payload) }),
          ...headers,
        },
      });
      // An error after the response has begun also ends the response, which reports it.
      request.on("error", () => {});
      const [reply] = await once(request.end(payload), "response");
      const bytes = Buffer.concat(await reply.toArray());
      if (reply.statusCode >= 500)
        throw new Info(`${reply.statusCode} ${bytes}`);
      return {
        status: reply.statusCode,
        body: bytes,
        json: () => decode(bytes.toString()),
      };
    } finally {
      clearTimeout(timer);
      socket.destroy();
    }
  }
}

/** @type {typeof import("squall").nodes} */
function nodes(role) {
  const found = cluster.filter(
    (node) => role === undefined || node.role === role,
  );
  if (role !== undefined && found.length === 0) {
    const known = [...new Set(cluster.flatMap((node) => node.role ?? []))].join(
      ", ",
    );
    throw new RangeError(`no role is named \`${role}\`; there are: ${known}`);
  }
  return found.map((about) => new Node(about));
}

module.exports = { Node, cluster, nodes, options };
