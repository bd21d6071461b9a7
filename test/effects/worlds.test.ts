/** Goal: the checker and the simulator explore effects that yield. Method: a chat with planted mistakes, which only some batches and tries show. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { app, effect, type EffectContext, type Messages, Rejection, Service } from "maceken";
import { check } from "maceken/check";
import { always, call, eventually, simulate, sometimes, world, type WorldOptions, type WorldView } from "maceken/sim";
import { startSystem } from "maceken/testing";

const effects = {
  think: effect(async function* (): AsyncGenerator<string> {}),
  other: effect(() => "other"),
};

class Chat extends Service<typeof effects> {
  static readonly messages: Messages<Chat> = { say: true };
  draft = "";
  end = "";

  async say(startsAgain: boolean, pauses: boolean): Promise<void> {
    try {
      for await (const token of this.turn.outside("think")) {
        if (token !== "again") this.draft += token;
        else if (startsAgain) this.draft = "";
        // This call must get neither the number nor the key of the effect that yields.
        if (pauses) await Promise.race([this.turn.outside("other"), this.turn.outside("other")]);
      }
      this.end = "done";
    } catch {
      this.end = "failed";
    }
  }
}

const nodes = {
  a: app({ version: 1 })
    .service("chat", () => new Chat())
    .outside(effects),
};
const chat = (view: WorldView): Chat => view.service<Chat>("a/chat")!;
const isClean = always("one clean answer", (view) => chat(view).end !== "done" || chat(view).draft === "ab");
const ends = eventually("it ends", (view) => chat(view).end !== "");

function model(this: EffectContext<string>) {
  return [{ ok: true, value: this.last === undefined ? ["a", "b"] : ["again", "a", "b"] }] as const;
}

function worldOf(options: Partial<WorldOptions>, startsAgain = true, pauses = false) {
  const clients = { ann: [call<Chat>("a/chat").say(startsAgain, pauses)] };
  return world({ nodes, clients, effects: { think: model }, properties: [isClean, ends], ...options });
}

for (const pauses of [false, true])
  test(`a right loop passes, with a body that ${pauses ? "waits" : "does not wait"}`, async () => {
    const half = sometimes("half an answer", (view) => chat(view).draft === "a");
    const definition = worldOf({ properties: [isClean, ends, half] }, true, pauses);
    assert.equal((await check(definition)).violation, undefined);
    assert.equal((await simulate(worldOf({}, true, pauses), { seeds: 10 })).violation, undefined);
  });

test("a loop that mixes two tries is found", async () => {
  const definition = worldOf({}, false);
  assert.match(JSON.stringify((await check(definition)).violation), /one clean answer.*from the effect think/s);
  assert.notEqual((await simulate(definition, { seeds: 30 })).violation, undefined);
});

test("an effect that does not read `last` repeats nothing, and may fail after each value", async () => {
  const think = () => [{ ok: true, value: ["a", "b"] } as const, { ok: false, error: new Rejection("no") } as const];
  const failures = ["", "a", "ab"].map((draft) =>
    sometimes(`fails after "${draft}"`, (view) => chat(view).end === "failed" && chat(view).draft === draft),
  );
  const definition = worldOf({ effects: { think }, properties: [isClean, ends, ...failures] }, false);
  assert.equal((await check(definition)).violation, undefined);
});

test("an effect that the world does not declare yields nothing, and a value that is no list is refused", async () => {
  const empty = always("empty", (view) => chat(view).draft === "");
  assert.equal((await check(worldOf({ effects: {}, properties: [empty, ends] }))).violation, undefined);
  const wrong = worldOf({ effects: { think: () => [{ ok: true, value: "ab" }] } });
  await assert.rejects(check(wrong), { code: "MK_WORLD_INVALID" });
  await assert.rejects(simulate(wrong, { seeds: 1 }), { code: "MK_WORLD_INVALID" });
});

test("effects that are listed by node, as the fakes of a test are, are refused and not ignored", () => {
  assert.throws(() => worldOf({ effects: { a: { think: () => [] } } as never }), {
    code: "MK_WORLD_INVALID",
    message: /effects\.a is no function/,
  });
});

test("a system that is started from a world takes its values", async () => {
  await using system = await startSystem<typeof nodes>(worldOf({ clients: {}, properties: [isClean] }));
  await system.client("a/chat").say(true, false);
  assert.equal(system.read("a/chat").draft, "ab");
});
