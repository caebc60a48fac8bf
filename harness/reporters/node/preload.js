// Every Node.js process of a command loads this file. It attaches a reporter when a test runner appears.
"use strict";

const MODULES =
  /\/(jest-circus|jest-runner|@jest\/test-result|@jest\/core|mocha)\/((?:build\/|lib\/)?(?:runner|index|mocha))\.c?js$/;

function install() {
  const { isKnown, quietly, wrap } = require("./lines.js");

  wrap(require("node:module").prototype, "load", (module, load, [file]) => {
    const result = load();
    const found = MODULES.exec(file);
    if (found)
      quietly(() => {
        const [, name, part] = found;
        const folder = `${file.slice(0, found.index)}/${name}`;
        if (name !== "mocha") {
          if (isKnown(folder, 27, 30))
            require("./jest.js").attach(`${name}/${part}`, module);
        } else if (part === "lib/mocha" && isKnown(folder, 6, 12)) {
          require("./mocha.js").attach(module.exports);
        }
      });
    return result;
  });

  if (!require("node:worker_threads").isMainThread) return;
  require("./node-test.js").watch();
  if (/vitest/.test(process.argv[1])) {
    const program = require("node:fs").realpathSync(process.argv[1]);
    const found = /^(.*)\/(vitest\.mjs|dist\/cli\.js)$/.exec(program);
    if (found && isKnown(found[1], 1, 5)) require("./vitest.js").watch();
  }
}

try {
  if (process.env.SQUALL_CASES) install();
} catch (_) {
  // This Node.js is too old, so squall reads the runner's text.
}
