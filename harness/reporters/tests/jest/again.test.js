const assert = require("node:assert");

let attempts = 0;
jest.retryTimes(1);
it("retries", () => assert.equal(++attempts, 2));
