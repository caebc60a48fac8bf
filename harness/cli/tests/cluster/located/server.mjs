// Appends each request to a file that it never flushes, and answers with the file. This “text” takes two bytes a character.
import fs from "node:fs";
import net from "node:net";

const file = fs.openSync("numbers", "a");

function store(data) {
  fs.writeSync(file, data); // inner
}

const serve = (peer, data) => {
  store(data.subarray(3)); // outer
  peer.end(`ok${fs.readFileSync("numbers")}`);
};

net
  .createServer((peer) =>
    peer.on("error", () => {}).on("data", (data) => serve(peer, data)),
  )
  .listen(7000);
