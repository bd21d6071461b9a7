/**
 * Goal: the checker explores what parts allow, and says so if a world makes no use of them. Method: a program that counts on an order
 * between two keys, and one that keeps in a volatile field what a move takes away; in one piece and in two parts, also by the command.
 */
import assert from "node:assert/strict";
import { join } from "node:path";
import { test } from "node:test";
import { pathToFileURL } from "node:url";
import { partOf, startNode } from "maceken";
import { check, world } from "maceken/check";
import { simulate } from "maceken/sim";
import { exitCode } from "#maceken/cli/command/exit-codes.js";
import { repeatingTest } from "#maceken/testing/repeating-test.js";
import { type Ended, Folder, servicesModule } from "../lib/harness.ts";

const names = Array.from({ length: 50 }, (_, at) => `k${at}`);
const [[near], [far, alsoFar]] = [0, 1].map((part) => names.filter((key) => partOf(key, 2) === part)) as [
  [string],
  [string, string],
];

const folder = new Folder();
folder.write("services.ts", servicesModule);
folder.write(
  "votes.ts",
  `import { app, ref, Service, volatile, type Messages } from "maceken";
import { always, call, sometimes, world } from "maceken/check";
import { appOf, Recorder, Relay } from "./services.ts";
class Voter extends Service {
  static readonly messages: Messages<Voter> = { vote: true, think: true, recall: true };
  thought = volatile(() => "");
  voted = false;
  vote(): void { this.voted = true; ref<Recorder>("votes/box").put(this.turn.self.service); }
  hasThought = false;
  think(): void { this.thought = "yes"; this.hasThought = true; }
  recall(): string { return this.thought; }
}
export const votes = app({ version: 1 }).keyed("voters/:key", Voter, { wasUnnamed: true, sleep: false }).service("box", () => new Recorder());
const chair = appOf({ chair: Relay });
export const inOrder = (parts: number, ...voters: string[]) => world({
  nodes: { votes: { app: votes, parts }, chair },
  clients: { x: [call<Relay>("chair/chair").tellAll(...voters.map((name) => [\`votes/\${name}.vote\`]))] },
  properties: [
    always("the votes are in order", (view) => view.service<Recorder>("votes/box")!.got.every((name, at) => name === voters[at])),
    always("there are two nodes", ({ nodes, messages }) =>
      nodes.length === 2 && messages.every(({ from, to, method }) => to === "votes" && from === (method === "vote" ? "chair" : "votes"))),
    sometimes("all have voted", (view) => view.services<Recorder>("box")[0]!.got.length === voters.length),
  ],
});
export const forgetful = (name: string) => world({
  nodes: { votes: { app: votes, parts: 2 } },
  clients: { x: [call<Voter>(\`votes/\${name}\`).vote(), call<Voter>(\`votes/\${name}\`).think(), call<Voter>(\`votes/\${name}\`).recall()] },
  properties: [always("it remembers", (view) => view.answers("x")[2]?.value !== "")],
});
export const amnesic = (name: string) => world({
  nodes: { votes: { app: votes, parts: 2 } },
  clients: { x: [call<Voter>(\`votes/\${name}\`).think(), call<Voter>(\`votes/\${name}\`).vote()] },
  properties: [always("who has voted knows why", (view) => {
    const voter = view.service<Voter>(\`votes/\${name}\`);
    return voter?.voted !== true || !voter.hasThought || voter.thought === "yes";
  })],
});
export default inOrder(2, "${far}", "${near}");`,
);
const { inOrder, forgetful, amnesic, votes } = await import(pathToFileURL(join(folder.path, "votes.ts")).href);

function assertEnds({ code, stdout, stderr }: Ended, expected: number, text: RegExp): void {
  assert.equal(code, expected, stdout + stderr);
  assert.match(stdout + stderr, text);
}

test("an order between keys holds in one piece, and not in two parts", async () => {
  assert.equal((await check(inOrder(1, far, near))).verdict, "holds");
  assert.equal((await check(inOrder(2, far, near))).violation?.property, "the votes are in order");
  assert.equal((await simulate(inOrder(1, far, near), { seeds: 3 })).violation, undefined);
  assert.equal((await simulate(inOrder(2, far, near))).violation?.property, "the votes are in order");
});

test("what does not count on that order holds in two parts", async () => {
  const { nodes, clients, properties } = inOrder(2, far, near);
  const anyOrder = world({
    nodes: Object.fromEntries(nodes),
    clients: Object.fromEntries(clients),
    properties: properties.slice(1),
  });
  assert.equal((await check(anyOrder)).verdict, "holds");
});

test("keys that are all in one part are a gap", async () => {
  const { verdict, gaps } = await check(inOrder(2, far, alsoFar));
  assert.equal(verdict, "holds with gaps");
  assert.deepEqual(
    gaps.map(({ kind }) => kind),
    ["parts"],
  );
  assert.match(gaps[0]!.what, /no two parts of votes/);
});

test("a restore of a node in parts is a gap", async () => {
  const { nodes, clients } = inOrder(2, far, near);
  const plain = world({ nodes: Object.fromEntries(nodes), clients: Object.fromEntries(clients) });
  const { verdict, gaps } = await check(plain, { faults: ["restored backup", "lost disk"] });
  assert.deepEqual([verdict, ...gaps.map(({ kind }) => kind)], ["holds with gaps", "backup", "kept"]);
});

test("a part may move between any two turns", async () => {
  const { violation } = await check(forgetful(far));
  assert.ok(violation!.trace.some(({ node, what }) => node === "votes.1" && what === "restarts or moves"));
});

test("a counterexample names the parts, and replays", async () => {
  const checked = await folder.run("check", "votes.ts", "--html", "votes.html");
  assertEnds(checked, exitCode.violated, /the votes are in order[^]*votes\.1/);
  assertEnds(await folder.run("replay", "votes.trace.json"), exitCode.ok, /every step did what was recorded/);
});

test("a failed simulation is repeated by a test that crashes or moves one part", async () => {
  for (const [kind, line] of [
    ["move", /await system\.move\("votes", "key\d+"\)/],
    ["crash", /system\.crash\("votes", { key: "key\d+", downMs/],
  ] as const) {
    const definition = amnesic(far);
    const { violation } = await simulate(definition, { faults: [kind], faultyMs: 3_000, seeds: 100 });
    assert.match(await repeatingTest(definition, violation!, "votes.ts", { faults: [kind] }, Infinity), line);
  }
});

test("a search begins with the data of all parts", async () => {
  await (await startNode({ app: votes, name: "votes", data: join(folder.path, "data"), parts: 2 })).stop();
  assertEnds(
    await folder.run("check", "votes.ts", "--from", "data", "--trace", "from.json"),
    exitCode.violated,
    /as stored/,
  );
  assertEnds(await folder.run("replay", "from.json"), exitCode.ok, /every step did what was recorded/);
  assertEnds(
    await folder.run("check", "votes.ts", "--from", "data/part-1"),
    exitCode.appFailed,
    /only some parts of votes/,
  );
});

test("a world with parts that cannot be is refused", () => {
  const { app } = inOrder(1).nodes.get("chair");
  assert.throws(() => world({ nodes: { chair: { app, parts: 2 } } }), {
    code: "MK_WORLD_INVALID",
    message: /no keyed/,
  });
  assert.throws(() => world({ nodes: { votes: { app: votes, parts: 3 } } }), {
    message: /`parts` of node votes is 1, 2/,
  });
  assert.throws(() => world({ nodes: { votes: { app: votes, parts: 2 }, "votes.1": app } }), {
    code: "MK_WORLD_INVALID",
  });
});

test("a world that is made for an app calls its keys and its named service", async () => {
  folder.write(
    "tally.ts",
    `import { app, ref, Service, type Messages } from "maceken";
export class Sum extends Service {
  static readonly messages: Messages<Sum> = { get: true, set: true };
  total = 0;
  get(): number { return this.total; }
  set(total: number): void { this.total = total; }
}
export class Tally extends Service {
  static readonly messages: Messages<Tally> = { count: true };
  async count(): Promise<void> { const sum = ref<Sum>("tally/a"); await sum.set((await sum.get()) + 1); }
}
export default app({ version: 1 }).keyed("tallys/:key", Tally, { wasUnnamed: true }).service("a", () => new Sum());`,
  );
  assertEnds(await folder.run("check", "tally.ts", "--no-trace"), exitCode.violated, /\.count\(\)/);
  const { stdout } = await folder.run("check", "tally.ts", "--print-world");
  assert.doesNotMatch(stdout, /call<Tally>\("tally\/a"\)|call<Sum>\("tally\/[^a]/);
});
