/** Goal: each rule of the judge notices its fault. Method: the ledger of a correct run, with one violation planted. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { judge, probeId, type rules } from "./judge.ts";
import type { Entry, What } from "./ledger.ts";
import type { Event, Message, Program, Step, Via } from "./program.ts";
import { runProgram } from "./run.ts";

const send: Message = { op: "send", account: "a" };
const job = (order: string, via: Via, step: Step): Event => ({ app: "shop", op: "job", order, via, body: [step] });

const program: Program = {
  seed: 1,
  shop: { holds: "app", first: { refuses: [], sends: "schema" } },
  billing: { holds: "app", first: { refuses: ["schema"], sends: "plain" } },
  history: [
    job("a", "keyed", { wait: send }),
    job("a", "void", { wait: { op: "within", ms: 5_000, of: [send] } }),
    job("b", "void", { wait: send }),
    job("c", "void", { wait: send }),
    job("a", "unkeyed", { wait: send }),
    job("a", "void", { wait: send, isOneWay: true }),
    job("a", "void", { wait: send, catches: true }),
    { app: "shop", op: "cancel", order: "b" },
    { app: "shop", op: "erase", order: "c" },
  ],
};
const { entries, violations } = await runProgram(program);

const find = (what: What, id = ""): Entry => entries.findLast((entry) => entry.what === what && entry.id === id)!;
const removed = (entry: Entry): Entry[] => entries.filter((each) => each !== entry);
const changed = (entry: Entry, facts: Partial<Entry>): Entry[] =>
  entries.map((each) => (each === entry ? { ...each, ...facts } : each));
const copied = (entry: Entry, after: Entry): Entry[] =>
  entries.toSpliced(entries.indexOf(after) + 1, 0, { ...entry, at: after.at + 0.5, now: after.now });
const moved = (entry: Entry, after: Entry): Entry[] => copied(entry, after).filter((each) => each !== entry);
const sentAgain = (id: string, after = find("fit")): Entry[] => copied(find("sent", id), after);

const refusal = { error: "MK_ARGUMENTS_INVALID" };
const planted: Record<keyof typeof rules, () => Entry[]> = {
  "nothing happens twice": () => copied(find("ran", "j0.0:"), find("helped")),
  "a message runs with the arguments that were first sent": () => changed(find("ran", "j0.0:"), { value: "other" }),
  "a step gets the answers of its own messages, which have run": () => removed(find("ran", "j0.0:")),
  "a refusal that nobody catches ends no call": () => changed(find("left", "j0.0"), refusal),
  "a job fails only if it is cancelled or dropped": () => changed(find("ended", "j0"), refusal),
  "every call ends": () => removed(find("ended", "j0")),
  "a mismatch ends without an operator": () => moved(find("left", "j0.0"), find("helped")),
  "no call stays listed as held when the versions fit": () => changed(find("listed"), { app: "billing" }),
  "a call is sent again within seconds of the callee's start": () => changed(find("sent", "j0.0:"), { now: 60_000 }),
  "the pauses between the tries grow": () => [...entries, ...Array(200).fill(find("sent", "j0.0:"))],
  "a message that has run is not sent again": () => sentAgain("j0.0:", find("ran", "j0.0:")),
  "a refusal that the program catches is not sent again": () => sentAgain("j6.0:"),
  "nothing is sent again after its await has ended": () => sentAgain("j1.0:0", find("left", "j1.0")),
  "nothing is sent again after its time limit": () => changed(find("sent", "j1.0:0"), { now: 5_001 }),
  "nothing is sent again after its job was cancelled": () => sentAgain("j2.0:", find("cancelled", "j2")),
  "nothing is sent again after its key was erased": () => sentAgain("j3.0:"),
  "a call whose client has got the error waits for an operator": () => sentAgain("j4.0:"),
  "a client with an idempotency key gets its answer": () => removed(find("answered", "j0")),
  "a refused one-way message waits for an operator": () => moved(find("ran", "j5.0:"), find("fit")),
  "no one-way message is lost": () => removed(find("ran", "j5.0:")),
  "held calls delay no other customer": () => moved(find("ended", probeId), find("fit")),
};

test("the run is correct, and only the messages that are still wanted have run", () => {
  assert.deepEqual(violations, []);
  const ran = entries.filter(({ what, id }) => what === "ran" && !id.startsWith(probeId));
  assert.deepEqual(ran.map(({ id }) => id).sort(), ["j0.0:", "j4.0:", "j5.0:"]);
});

for (const [rule, plant] of Object.entries(planted))
  test(`the judge finds a planted violation of "${rule}"`, () => {
    const found = judge(plant(), program).map((violation) => violation.rule);
    assert.ok(found.includes(rule), `it has found only: ${found}`);
  });

test("the judge finds that a caller that holds nothing loses its order", async () => {
  const older = await runProgram({ ...program, shop: { ...program.shop, holds: "nowhere" } });
  assert.ok(older.violations.some(({ rule }) => rule === "a refusal that nobody catches ends no call"));
});
