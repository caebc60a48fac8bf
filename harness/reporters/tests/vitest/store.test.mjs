import { afterAll, beforeAll, describe, expect, it, vi } from "vitest";
import connect from "./connect.cjs";

it("passes", () => {});
it.skip("skips", () => {});
it("asserts", () => expect(1).toBe(2));
it("disposes", () => connect.cannotDispose(() => expect(1).toBe(2)));
it("connects", () => connect());
it("hangs", () => new Promise(() => {}), 50);
let attempts = 0;
it("retries", { retry: 1 }, () => expect(++attempts).toBe(2));
it("leaks", () => {
  Promise.reject(new Error("late"));
});
describe("Broken", () => {
  beforeAll(() => connect());
  it("fixture", () => {});
});
describe("teardown", () => {
  afterAll(() => connect());
  it("cleans", () => {});
});
describe("faked", () => {
  beforeAll(() => {
    vi.useFakeTimers({ now: 0 });
  });
  it("clock", () => {});
});
