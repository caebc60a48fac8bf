import assert from "node:assert";
import { after, before, describe, it } from "node:test";
import connect from "./connect.cjs";

it("passes", () => {});
it.skip("skips", () => {});
it("asserts", () => assert.equal(1, 2));
it("disposes", () => connect.cannotDispose(() => assert.equal(1, 2)));
it("connects", () => connect());
it(
  "hangs",
  { timeout: 50 },
  () => new Promise((done) => setTimeout(done, 200)),
);
it("parent", (t) => t.test("subtests", () => assert.equal(1, 2)));
it("leaks", () => {
  setTimeout(() => Promise.reject(new Error("late")), 50);
});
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
