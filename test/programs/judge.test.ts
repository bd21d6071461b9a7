/**
 * Goal: the judge of generated programs can fail, and owes nothing to the code that it judges. Method: violations are planted in the
 * ledger of one real run.
 */
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { judgeHistories, type Row } from "./history-judge.ts";
import { judge } from "./judge.ts";
import { type Entry, Ledger } from "./ledger.ts";
import type { Program } from "./program.ts";
import { runProgram } from "./run.ts";

const item = "orgs/a/items/1";
const tell = { op: "tell", to: "hub", via: "plain", body: [] } as const;
const timers = [5, 10].map((ms) => ({ op: "timer", ms, body: [] }) as const);
const write = { op: "write" } as const;
const transaction = ["/items/1", "/items/2"].map((callee) => ({ op: "direct", callee, body: [write] }) as const);
const program: Program = {
  ...{ seed: 1, parts: 1, sleep: "never", holds: false, nightMs: 15_000, born: [] },
  ...{ recordsKeys: true, limits: { backlogBytes: 8_000 } },
  effects: { rate: { count: 2, per: 10 } },
  history: [
    { op: "request", client: "key", to: "orgs/a", via: "plain", body: [tell, tell, { op: "effect" }] },
    { op: "request", client: "key", to: "orgs/a/tasks/1", via: "plain", body: [{ op: "timer", ms: 5, body: [] }] },
    {
      op: "request",
      client: "key",
      to: item,
      via: "waiting",
      body: [{ op: "try", body: [{ op: "stream", body: [] }] }],
    },
    { op: "wait", ms: 2_000 },
    { op: "request", client: "key", to: item, via: "plain", body: [{ op: "read" }, { op: "erase" }] },
    { op: "request", client: "key", to: "orgs/b", via: "plain", body: [tell, { ...tell, to: "loose" }, ...timers] },
    { op: "backlog", of: "timers", isShort: true },
    { op: "request", client: "key", to: "orgs/c/items/1", via: "plain", body: [write, { op: "label" }] },
    { op: "request", client: "key", to: "orgs/c/items/2", via: "plain", body: [write, write] },
    { op: "request", client: "key", to: "orgs/c", via: "plain", body: [...transaction, { op: "join" }] },
    { op: "request", client: "key", to: "hub", via: "plain", body: [{ op: "read" }] },
    { op: "request", client: "key", to: "loose", via: "plain", body: [{ op: "everyByName", body: [] }] },
    { op: "wait", ms: 300 },
    { op: "request", client: "key", to: "loose", via: "plain", body: [{ op: "everyByName", body: [] }] },
  ],
};
const run = await runProgram(program);

/** The rules that are broken when `plant` has changed a copy of the ledger. */
function rulesAfter(plant: Plant, settings: Partial<Program> = {}): string[] {
  const ledger = Object.assign(new Ledger(() => 0), structuredClone({ ...run.ledger }));
  ledger.entries.length = ledger.entries.findIndex(({ id }) => id === "last");
  ledger.effectStarts.length = ledger.effectStarts.findIndex(({ id }) => id === "last.0");
  plant((what, id) => ledger.entries.find((entry) => entry.what === what && entry.id === id)!, ledger);
  return judge(ledger, { ...program, ...settings }, run.final!).map(({ rule }) => rule);
}

type Plant = (entry: (what: string, id: string) => Entry, ledger: Ledger) => unknown;
const set = (entry: object, fields: Partial<Entry>) => Object.assign(entry, fields);
const bornOf = ({ entries }: Ledger, key: string) =>
  entries.find((entry) => entry.what === "born" && entry.key === key)!;

const plants: Readonly<Record<string, Plant>> = {
  "1: only some messages of a turn have arrived": (entry) => set(entry("effect", "r0.2"), { commits: 0 }),
  "1, 2: a service's state disagrees with the messages that it has sent": (entry) =>
    set(entry("fire", "r1.0"), { count: 1 }),
  "1: a service's last state differs from its committed turns": (entry) => set(entry("fire", "r1.0"), { commits: 0 }),
  "2: an effect of an undone turn has run": (_, { effectStarts }) =>
    effectStarts.push({ ...effectStarts[0]!, id: "r9", idempotencyKey: "9" }),
  "3: a message was handled twice": (entry) => set(entry("begin", "r0.0"), { commits: 2 }),
  "3: a message was lost": (entry) => set(entry("begin", "r0.1"), { what: "other" }),
  "3: a message has overtaken an earlier one": (entry) => set(entry("begin", "r0.0"), { at: 999 }),
  "3, 4, 5, 6: a step was committed twice": (entry) => set(entry("begin", "r0.1"), { id: "r0.0" }),
  "4, 8: a try block has ended without its end, its catch or a dead letter": (entry) => {
    set(entry("left", "r2.0"), { commits: 0 });
    set(entry("erase", "r4.1"), { what: "other" });
  },
  "3: a message has overtaken one of its owner, or one to its service": (entry) =>
    set(entry("begin", "r5.1"), { at: entry("send", "r5.1").at }),
  "5: a timer has fired before an earlier one of its owner": (entry) => set(entry("timer", "r5.3"), { dueAt: 0 }),
  "14: accepted work has never ended": (_, { effectsDone }) => effectsDone.delete("r6.59"),
  "14: a heavy owner's waiting work has grown without bound": (_, { backlogs }) =>
    Object.assign(backlogs[0]!, { addedEffects: 60 }),
  "14: a small owner was refused because of a heavy one": (_, { backlogs }) =>
    Object.assign(backlogs[0]!, { refusal: "MK_HELD_BACK" }),
  "14: a small owner has waited for a heavy one": (_, { backlogs }) => Object.assign(backlogs[0]!, { isServed: false }),
  "5: a timer has fired early": (entry) => set(entry("fire", "r1.0"), { now: 0 }),
  "5: a timer has never fired": (entry) => set(entry("fire", "r1.0"), { what: "other" }),
  "6, 8: a request was never answered": (_, { requests }) => requests[0]!.answers.splice(0),
  "6: a repeated request has got another answer": (_, { requests }) =>
    requests[0]!.answers.push({ value: "r0.9", askedAfter: 2 }),
  "6: an accepted call has never run": (_, { givenUp }) =>
    givenUp.push({
      id: "r99",
      owner: "hub",
      isPlain: true,
      tries: 1,
      outcomes: ["MK_KEY_REUSED"],
      wasInterrupted: false,
    }),
  "6: a call that was given up has run after a later one": (_, { givenUp }) =>
    givenUp.push(
      ...["r1", "r0"].map((id) => ({
        id,
        owner: "hub",
        isPlain: true,
        tries: 1,
        outcomes: ["ok"],
        wasInterrupted: false,
      })),
    ),
  "7: an effect has never run": (_, { effectsDone }) => effectsDone.delete("r4.1"),
  "7: an effect has no idempotency key of its own": (_, { effectStarts }) =>
    effectStarts.push({ ...effectStarts[0]!, id: "r0.2", idempotencyKey: "9" }),
  "7: an effect that has begun before is told that it has not": (_, { effectStarts }) =>
    effectStarts.push(effectStarts[0]!),
  "7: a paused effect has started": (_, { effectStarts }) => Object.assign(effectStarts[0]!, { isPaused: true }),
  "7: an effect has exceeded its rate": (_, { effectStarts }) =>
    effectStarts.unshift(effectStarts[0]!, effectStarts[0]!),
  "7: yielded values have come out of order": (entry) => set(entry("value", "r2.0.0 2"), { value: 3 }),
  "8: a dropped message has run": (_, { droppedMessages }) => droppedMessages.add("r0.1"),
  "8: a message has failed unnoticed": (entry) => set(entry("begin", "r0.1"), { commits: 0 }),
  "12: a handler has read rows that differ from the keys": (entry) => set(entry("read", "r4.0"), { value: [] }),
  "13: code of an erased key has run": (entry) => set(entry("left", "r2.0"), { attempt: 999 }),
  "13: a key has appeared below an owner that does not exist": (_, ledger) =>
    set(bornOf(ledger, "orgs/a"), { key: "orgs/z" }),
  "15: two keys are in one group of a unique list": (entry) =>
    set(entry("write", "r8.0"), { what: "label", value: entry("label", "r7.1").value }),
  "15: a join has seen another state than the turns have left": (entry) =>
    Object.assign(entry("peeked", "r9.2 /items/1").value!, { text: entry("write", "r7.0").value }),
  "15: a direct call has returned without running in that turn": (entry) =>
    set(entry("called", "r9.1"), { what: "other" }),
  "15: a failed direct call has left a trace": (entry) => set(entry("returned", "r9.1"), { what: "failed" }),
  "15: a read has seen half of a turn": (entry) => {
    const rows = [entry("write", "r9.0.0"), entry("write", "r8.1")].map(({ key, value }) => `${key} ${value}`);
    set(entry("read", "r10.0"), { value: rows });
  },
};

test("the judge accepts the real run", () => {
  assert.deepEqual([run.violations, rulesAfter(() => {})], [[], []]);
});

for (const [rule, plant] of Object.entries(plants))
  test(`the judge notices: ${rule}`, () => {
    assert.ok(rulesAfter(plant).includes(rule), rulesAfter(plant).join("\n"));
  });

test("a timer may pass an earlier one of another owner", () => {
  const plant: Plant = (entry) => set(entry("timer", "r5.2"), { dueAt: 0 });
  assert.deepEqual(rulesAfter(plant), []);
});

test("a named timer must continue the one that it replaces", () => {
  const rule = "5: a periodic timer is first due at the wrong time";
  const startsFromNow: Plant = (entry) =>
    set(entry("every", "r13.0"), { dueAt: entry("every", "r13.0").now + program.nightMs / 2 });
  assert.ok(rulesAfter(startsFromNow).includes(rule));
});

test("the judge and its ledger import nothing but each other and the types of programs", () => {
  const texts = ["judge", "ledger", "program"].map((name) =>
    readFileSync(new URL(`${name}.ts`, import.meta.url), "utf8"),
  );
  const imported = new Set(texts.flatMap((text) => Array.from(text.matchAll(/ from "(.+)"/g), ([, path]) => path)));
  assert.deepEqual([...imported].sort(), ["./ledger.ts", "./program.ts"]);
});

test("the judge of histories notices rows that are lost, doubled or another key's", () => {
  const ledger = Object.assign(new Ledger(() => 0), structuredClone({ ...run.ledger }));
  ledger.entries.length = ledger.entries.findIndex(({ id }) => id === "last");
  const history = run.histories.get("orgs/c")!;
  const rulesFor = (entries: readonly Row[]) =>
    judgeHistories(ledger, new Map([["orgs/c", { ...history, entries }]]))
      .map(({ rule }) => rule)
      .join();
  assert.equal(rulesFor(history.entries), "");
  for (const lost of ["message", "call", "result", "change", "answer"])
    assert.match(rulesFor(history.entries.filter(({ type }) => type !== lost)), /missing/, lost);
  assert.match(rulesFor([...history.entries, ...history.entries]), /doubled/);
  assert.match(rulesFor(run.histories.get("orgs/b")!.entries), /another's/);
});
