/** Goal: a step that moves and changes is still the same step. Method: the edits in changed-steps.ts, then edits of helpers alone. */
import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { exitCodeOf } from "#maceken/cli/command/exit-codes.js";
import { errorOfRefusal, refusalOfError } from "#maceken/cluster/parts/part-messages.js";
import { changedSteps, shop, verdictOf } from "./changed-steps.ts";
import { finish, repeats, suspended } from "./places.ts";

for (const [index, [before, after, verdict]] of changedSteps.entries())
  it(`${before} becomes ${after}`, () => {
    const expected = new RegExp(`^(?:${verdict === "moved" ? "repeat|skip" : verdict})$`);
    assert.match(verdictOf(shop(before), shop(after), index % 2 === 0), expected);
  });

it("a changed await that has left its branch is not taken for the one in its position", () => {
  const before = shop('if (!p) A("x"); else A("y")');
  assert.match(verdictOf(before, shop('if (!p) { A("y", 1); A("x", 1) }'), false), /another such call is in its place/);
});

it("a refusal has the exit code 6, also if it comes from a part", () => {
  const error = suspended(shop("A"), false).deploy(shop("B"))!;
  assert.deepEqual([error, errorOfRefusal(refusalOfError(error), 1)].map(exitCodeOf), [6, 6]);
});

for (const sleeps of [false, true])
  describe(`a step moves between the helpers of a key that is ${sleeps ? "asleep" : "awake"}`, () => {
    const body = "this.f(); for (const i of [1, 2]) A(i); this.g(); B([0].map(() => p++))";
    const early = `${body} | f() { X } g() {}`;
    const late = `${body} | f() {} g() { X }`;
    const resuming = `${late} static resume = { "work#1": "rest" }; async rest(_, reply) { await reply; Y }`;

    it("after a take-back, a call goes on with all its values, and has its note once", () => {
      const node = suspended(shop(early), sleeps);
      assert.equal(node.deploy(shop(resuming, { takesBack: true })), undefined);
      assert.match(node.notes("warn").join(), repeats);
      assert.equal(finish(node, shop(late)), "x a1 a2 x b1");
    });

    it("`static resume` lifts the refusal", () => {
      const node = suspended(shop(early), sleeps);
      assert.match(finish(node, shop(late)), repeats);
      assert.equal(finish(node, shop(resuming)), "x a1 y");
    });

    it("a call behind both helpers goes on, and the old code can come back without an option", () => {
      const node = suspended(shop(early), sleeps, "..");
      assert.equal(node.deploy(shop(late)), undefined);
      assert.deepEqual(node.notes("warn"), []);
      node.call("new", "make");
      assert.equal(finish(node, shop(early)), "x a1 a2 b1 (note)");
    });
  });
