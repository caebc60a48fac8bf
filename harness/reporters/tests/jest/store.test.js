const connect = require("./connect.cjs");

it("passes", () => {});
it.skip("skips", () => {});
it("asserts", () => expect(1).toBe(2));
it("disposes", () => connect.cannotDispose(() => expect(1).toBe(2)));
it("connects", () => connect());
it("hangs", () => new Promise(() => {}), 50);
it("counts", () => expect.assertions(1));
it("interrupted", () => {
  expect.assertions(1);
  return connect();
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
    jest.useFakeTimers("modern");
    jest.setSystemTime(0);
  });
  it("clock", () => {});
});
