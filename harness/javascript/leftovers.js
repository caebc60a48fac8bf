// What a final check has started and not awaited. An assertion in it would be lost if the run ended first.
"use strict";

const { setTimeout: sleep } = require("node:timers/promises");
const { promiseHooks } = require("node:v8");
const { context } = require("./context.js");

/** Drivers keep promises that never settle, so the wait is short. */
const WAIT_MS = 2000;
const LOOK_EVERY_MS = 10;

class Leftovers {
  /** @type {Set<Promise<unknown>>} */
  #pending = new Set();

  /** @param {import("./context.js").Context["check"]} check */
  constructor(check) {
    this.stop = promiseHooks.createHook({
      init: (promise) => {
        if (context.getStore()?.check === check) this.#pending.add(promise);
      },
      settled: (promise) => this.#pending.delete(promise),
    });
  }

  /** Waits for them, so that a late assertion can end the run as an error of the test. */
  async settled() {
    for (let waited = 0; waited < WAIT_MS; waited += LOOK_EVERY_MS) {
      await sleep(LOOK_EVERY_MS);
      if (this.#pending.size === 0) return;
    }
  }
}

module.exports = { Leftovers };
