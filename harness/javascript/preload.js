// squall preloads this file into clients, so that `import` finds the package where it is not
// installed. `require` needs no help, because it searches NODE_PATH.
"use strict";

const Module = require("node:module");
const { pathToFileURL } = require("node:url");

// Only now has no module of the client taken the functions that start processes.
require("./spawns.js").announceSpawns();

const FOUND = {
  url: pathToFileURL(`${__dirname}/index.js`).href,
  shortCircuit: true,
};

/** @type {import("node:module").ResolveHookSync} */
function resolve(specifier, context, next) {
  try {
    return next(specifier, context);
  } catch (error) {
    if (specifier !== "squall") throw error;
    return FOUND;
  }
}

if (Module.registerHooks) {
  Module.registerHooks({ resolve });
} else if (require("node:worker_threads").isMainThread) {
  // Before version 22.15, hooks run in a thread of their own, which preloads this file too.
  try {
    Module.register?.("./resolve.mjs", pathToFileURL(__filename));
  } catch (error) {
    // The client may not need the package.
    console.error(`import will not find squall's package: ${error}`);
  }
}
