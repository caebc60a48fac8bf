const assert = require("node:assert");
const connect = require("./connect.cjs");

it("passes", () => {});
it.skip("skips", () => {});
it("asserts", () => assert.equal(1, 2));
it("disposes", () => connect.cannotDispose(() => assert.equal(1, 2)));
it("connects", () => connect());
it("hangs", () => new Promise(() => {})).timeout(50);
let attempts = 0;
it("retries", () => assert.equal(++attempts, 2)).retries(1);
describe("Broken", () => {
  before(() => connect());
  it("fixture", () => {});
});
describe("teardown", () => {
  after(() => connect());
  it("cleans", () => {});
});
describe("faked", () => {
  before(() => {
    Date.now = () => 0;
  });
  it("clock", () => {});
});
