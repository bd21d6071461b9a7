/**
 * Goal: after an edit, a suspended call continues at the right place, gets a note, or is refused, as the guide says. Method: the pairs of
 * methods in places.ts, then rollbacks, remedies and deployments in a row.
 */
import assert from "node:assert/strict";
import { describe, it } from "node:test";
import type { Version, VersionedNode } from "../../keys/sleep/versions.ts";
import { withoutFlows } from "./older-frames.ts";
import { advance, describeCases, finish, program, repeats, retry, skips, suspended } from "./places.ts";

describeCases(false);

for (const sleeps of [false, true])
  describe(`a key that is ${sleeps ? "asleep" : "awake"}`, () => {
    it("is taken back over swapped steps, with or without a lower version, but only once", () => {
      for (const version of [1, 2]) {
        const node = suspended(program("A; B", { version }), sleeps);
        assert.equal(node.deploy(program("B; A", { takesBack: true })), undefined);
        assert.match(node.notes("warn").join(), skips);
        assert.match(finish(node, program("A; B; X")), repeats);
        assert.equal(node.state.rolledBackFrames, undefined);
      }
    });

    it("goes back to earlier code without an option, but not forward again", () => {
      const node = suspended(program("A; B; C"), sleeps, "..");
      assert.equal(node.deploy(program("B; A; C")), undefined);
      node.call("new", "make");
      assert.equal(node.deploy(program("A; B; C")), undefined);
      assert.match(node.notes("warn").join(), skips);
      node.call("newest", "make");
      assert.match(finish(node, program("B; A; C")), skips);
    });

    it("follows an anonymous durable function that is renamed and changes places with another", () => {
      const declare = (name: string, step: string): string =>
        `const ${name} = durable(async (key) => { await key.a(); await key.${step}(); });`;
      const calling = (name: string, functions: string): Version =>
        program(`await ${name}(this); X`, { before: `const { durable } = require("maceken"); ${functions}` });
      const node = suspended(calling("f", declare("f", "b") + declare("other", "c")), sleeps);
      assert.equal(finish(node, calling("g", declare("other", "c") + declare("g", "b"))), "a b x");
    });

    it("keeps a call of 0.5.0 exempt beside newer ones, until it has waited again", () => {
      const old = (): VersionedNode => {
        const node = suspended(program("A; B; C", { compiled: withoutFlows }), sleeps);
        node.deploy(program("A; B; C"));
        return node;
      };
      const beside = old();
      beside.call("new", "make");
      advance(beside, "..", "new");
      assert.equal(finish(beside, program("B; A; C")), "a c (note)");
      const advanced = old();
      advance(advanced, ".");
      assert.match(finish(advanced, program("B; A; C")), repeats);
    });

    it("makes a dead letter of a call at a wrong place, if the app says so", () => {
      const node = suspended(program("A; B; X"), sleeps);
      assert.equal(finish(node, program("B; A; X", { options: 'missingMethods: "dead-letters"' })), "a");
      assert.equal(node.state.dead.size, 1);
    });

    it("hears of a missing await and a missing method at once, and continues beside a changed copy", () => {
      const old = "async work() { this.turn.schedule(this.late, 1e9); for (const i of [1, 2]) A(i) } late() {}";
      const node = suspended(program(old), sleeps);
      const { code, remedy } = node.deploy(program("B"))!;
      assert.equal(code, "MK_FRAMES_OUTDATED");
      assert.match(remedy, /changed copy.*\nThe start is also refused with MK_METHOD_MISSING: .*\.late/);
      assert.equal(finish(node, program(`async copy() { B } ${old}`)), "a1 a2");
    });

    for (const [what, after] of [
      ["an extracted helper", "async work() { const r = A; await this.rest(r) } async rest(r) { B; C(r) }"],
      ["swapped steps", "async work() { const r = A; C(r); B }"],
    ] as const)
      it(`continues after ${what} with the members that the error prints`, () => {
        const node = suspended(program("const r = A; if (p) B; C(r)"), sleeps, ".");
        const members = /in Order, `(.*?)`/.exec(node.deploy(program(after))!.remedy)![1]!;
        assert.match(members, /^static resume = \{ "work#2": /);
        // Without default values, strict TypeScript would ask for the types of the parameters.
        assert.match(members, /\(\{ r \} = Object\(\), awaited = Object\(\)\)/);
        assert.equal(finish(node, program(`${after} ${members.replace(/\/\*.*\*\//, "C(r)")}`)), "a b c1");
      });
  });

describe("a key that sleeps through a deployment", () => {
  it("follows the edits of both", () => {
    const node = suspended(program("const r = A; B; C(r)"), true, ".");
    node.deployAndKill(program("async job(p) { const s = A; B; C(s) }"), 1);
    assert.equal(finish(node, program(`async task(p) { const t = A; ${retry("B")} C(t) }`), "!"), "a b 1 b c1");
  });

  it("stays exempt after a take-back", () => {
    const node = suspended(program("A; B; X", { version: 2 }), true);
    node.deployAndKill(program("B; A; X", { takesBack: true }), 1);
    assert.equal(finish(node, program("B; A; X")), "a x (note)");
  });
});
