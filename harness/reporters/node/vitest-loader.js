// A module hook that hands two classes of Vitest, which it does not export, to vitest.js.
"use strict";

/**
 * @param {string} url
 * @param {any} loaded
 */
function expose(url, loaded) {
  if (!url.includes("/vitest/dist/") || loaded.format !== "module")
    return loaded;
  const source = Buffer.from(loaded.source).toString();
  const calls = ["StateManager", "Vitest"]
    .filter((name) => source.includes(`\nclass ${name} {`))
    .map((name) => `\n;globalThis[Symbol.for("squall.vitest")]?.(${name});`);
  return calls.length > 0
    ? { ...loaded, source: source + calls.join("") }
    : loaded;
}

/**
 * @param {string} url
 * @param {unknown} context
 * @param {(url: string, context: unknown) => unknown} next
 */
async function load(url, context, next) {
  return expose(url, await next(url, context));
}

module.exports = { expose, load };
