// Node.js announces only the processes that it starts asynchronously, so this announces the others.
"use strict";

const { channel } = require("node:diagnostics_channel");

const SPAWNS = "squall.spawnSync";

/** Functions that a module has already taken out of `require("node:child_process")` stay as they are. */
function announceSpawns() {
  const [spawns, all] = [channel(SPAWNS), require("node:child_process")];
  const names = /** @type {const} */ ([
    "execFileSync",
    "execSync",
    "spawnSync",
  ]);
  for (const name of names) {
    const announced = new Proxy(all[name], {
      apply(spawn, self, values) {
        spawns.publish({});
        return Reflect.apply(spawn, self, values);
      },
    });
    Reflect.set(all, name, announced);
  }
  require("node:module").syncBuiltinESMExports();
}

module.exports = { SPAWNS, announceSpawns };
