/** Goal: code in a form that no longer exists is refused, with its successor. Method: the compiler and the runtime get such code. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { compileModule } from "#maceken/compile/module/compile-module.js";
import { app } from "maceken";
import { startSystem } from "maceken/testing";
import { Scripted, script } from "../lib/services.ts";

const compile = (member: string) =>
  compileModule({
    code: `import { Service } from "maceken";\nexport class Desk extends Service {\n  ${member}\n}`,
    filename: "desk.js",
    format: "module",
    classPath: "desk.js",
  });

test("a module with `deferReply` is refused before it runs, with its line", () => {
  for (const member of ["ask() { return this.turn.deferReply(); }", "async ask() { await 1; this.turn.deferReply(); }"])
    assert.throws(() => compile(member), { code: "MK_COMPILE_FAILED", message: /desk\.js:3.*this\.turn\.event\(\)/s });
});

test("a call of `deferReply` that the compiler cannot see fails its turn", async () => {
  const nameSuccessor = script(({ turn }: any) => {
    try {
      return turn.deferReply();
    } catch ({ code, remedy }: any) {
      return `${code}: ${remedy}`;
    }
  });
  await using system = await startSystem({ shop: app({ version: 1 }).service("desk", () => new Scripted([])) });
  assert.match(String(await system.client("shop/desk").run(nameSuccessor)), /^MK_USAGE: .*this\.turn\.event\(\)/);
});

test("a callback that cannot be stored is refused before its module runs, with its line and the remedy", () => {
  assert.throws(() => compile("ask(id) { this.turn.when(this.reply, () => this.done(id)); }"), {
    code: "MK_COMPILE_FAILED",
    message: /desk\.js:3.*cannot store this function: the method gets the outcome as its first argument/,
    remedy: /\(outcome\) => this\.onReply\(outcome, id\)/,
  });
  for (const member of [
    "ask() { this.turn.when(this.reply, (outcome) => { this.last = outcome; }); }",
    "async ask() { await 1; const { turn } = this; turn.when(this.reply, () => {}); }",
    "ask() { this.turn.schedule(() => this.note(String(this.count)), 1); }",
    "ask() { this.turn.schedule(() => this.seen.push(1), 1); }",
    "ask() { this.turn.schedule((a, b) => this.note(b, a), 1, 'a', 'b'); }",
  ])
    assert.throws(() => compile(member), { message: /MK_CONTINUATION_ANONYMOUS/ }, member);
  assert.doesNotThrow(() => compile("play() { for (const turn of this.moves) turn.send(() => 1); }"));
});

test("a class that an earlier compiler has registered is refused", () => {
  // Up to 0.9.0, compiled classes began with this call.
  const load = new Function('const {r:$r}=__macekenBarrier; class Desk { static { $r(this,"desk.js#Desk"); } }');
  assert.throws(() => load(), { code: "MK_NOT_COMPILED", message: /desk\.js#Desk/, remedy: /Build the bundle again/ });
});
