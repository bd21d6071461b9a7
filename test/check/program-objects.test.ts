/**
 * Goal: objects that a module holds and a node stores do not disturb a search, nor the next one; where `simulate` refuses them, so does
 * `check`. Method: a table of ways to store and change them, each checked twice.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { always, call, check, world } from "#maceken/check/check.js";
import { app, type Messages, persistent, Rejection, Service } from "#maceken/index.js";
import { script, Scripted } from "../lib/services.ts";

class Plan {
  static readonly a = new Plan();
  static readonly b = new Plan();
  static readonly c = new Plan();
  static readonly d = new Plan();
  static readonly e = new Plan();
  static readonly f = new Plan();
  static readonly g = new Plan();
  static readonly h = new Plan();
  seats = 0;
}

const plans = [Plan.a, Plan.b, Plan.c, Plan.d, Plan.e, Plan.f, Plan.g, Plan.h];
let shared: Plan;

class Hall extends Service {
  static readonly messages: Messages<Hall> = { keep: true, change: true, both: true, refuse: true };
  plan: Plan | undefined;
  changes = 0;

  constructor(plan: Plan | undefined) {
    super();
    this.plan = plan;
  }

  keep(): void {
    this.plan = shared;
  }

  change(): void {
    if (this.plan === undefined) return;
    this.plan.seats++;
    this.changes++;
  }

  both(): void {
    this.keep();
    this.change();
  }

  refuse(): void {
    this.change();
    throw new Rejection("no");
  }
}

type Message = "keep" | "change" | "both" | "refuse";
const refused = /hall\.plan is an object that another node in this process has stored.*a copy of its own/;
const holds = /^holds/;

const cases: readonly (readonly [nodes: number, "at birth" | "later", Message[], plain: RegExp, constant: RegExp])[] = [
  [1, "at birth", ["change", "change", "refuse"], holds, holds],
  [1, "later", ["keep", "change", "change", "refuse"], holds, holds],
  [1, "later", ["both"], refused, refused],
  [2, "at birth", [], refused, holds],
  [2, "at birth", ["change"], refused, refused],
  [2, "later", ["keep"], refused, holds],
  [2, "later", ["keep", "change"], refused, refused],
  [2, "later", ["both"], refused, refused],
];

for (const [count, when, messages, ...expected] of cases)
  for (const [at, kind] of ["an object of a module", "a static instance"].entries())
    test(`${kind} on ${count} nodes, stored ${when}, with the calls [${messages.join(", ")}]`, async () => {
      shared = at === 0 ? { seats: 0 } : plans.pop()!;
      const hall = app({ version: 1 }).service("hall", () => new Hall(when === "at birth" ? shared : undefined));
      const nodes = ["a", "b"].slice(0, count);
      const calls = nodes.flatMap((node) => messages.map((message) => call<Hall>(`${node}/hall`)[message]()));
      const definition = world({
        nodes: Object.fromEntries(nodes.map((node) => [node, hall])),
        clients: Object.fromEntries(calls.map((each, client) => [`c${client}`, [each]])),
        properties: [
          always("each change counts once", (view) =>
            view.services<Hall>("hall").every(({ plan, changes }) => (plan?.seats ?? 0) === changes),
          ),
        ],
      });
      const result = (): Promise<string> =>
        check(definition).then(
          ({ verdict, states, violation }) => `${verdict} ${states} ${violation?.what}`,
          (error: Error) => error.message,
        );
      const first = await result();
      assert.match(first, expected[at]!);
      assert.equal(await result(), first);
    });

class Amount {
  readonly cents: number;

  constructor(cents: number) {
    this.cents = cents;
  }
}
persistent(Amount, { encode: ({ cents }) => cents, decode: (cents) => new Amount(cents) });

const free = new Amount(0);

const add = script(({ kept }, cents) => {
  kept.total = new Amount(kept.total.cents + cents);
  kept.large.delete(cents);
  kept.large.set(cents, -1);
});
const clear = script(({ kept }) => {
  kept.total = free;
  kept.large.delete(1);
  throw new Rejection("no");
});
const newTill = () =>
  new Scripted({ total: free, large: new Map(Array.from({ length: 3_000 }, (_, key) => [key, key])) });

test("values that are stored by a codec, and large Maps with deletes, are as the turns have left them", async () => {
  const till = call<Scripted>("a/till");
  const seen = new Set<string>();
  const note = always("noted", (view) => {
    const { total, large } = view.service<ReturnType<typeof newTill>>("a/till")!.kept;
    return Boolean(seen.add(`${total.cents} ${large.size} ${[...large.keys()].slice(-2).join()}`));
  });
  const nodes = { a: app({ version: 1 }).service("till", newTill) };
  const clients = { one: [till.run(add, 1)], two: [till.run(add, 2)], three: [till.run(clear)] };
  await check(world({ nodes, clients, properties: [note] }), { closely: true });
  assert.deepEqual([...seen].sort(), [
    "0 3000 2998,2999",
    "1 3000 2999,1",
    "2 3000 2999,2",
    "3 3000 1,2",
    "3 3000 2,1",
  ]);
});
