/**
 * Goal: a part reports another one within seconds, once, with the true cause, and stays quiet in an ordinary restart or move. Method: the
 * failure detector and the watch, driven check by check with invented evidence. Real processes are in troubles.long.test.ts.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { MaceKenError } from "maceken";
import { PartContact } from "#maceken/driver/parts/part-contact.js";
import type { Note } from "#maceken/kernel/contract/kernel-effect.js";
import { diagnose, type Evidence, type PartOwner } from "#maceken/node/parts/diagnosis.js";
import { checkEveryMs, PartWatch } from "#maceken/node/parts/part-watch.js";

const running: PartOwner = { name: "process 7", state: "runs", wasMet: true, missesUs: false, isLocal: false };

/** Part 1 of three watches parts 0 and 2. Part 0 always answers, and the test decides what part 2 does. */
class Scene {
  readonly notes: Note[] = [];
  readonly contacts = [new PartContact(), new PartContact(), new PartContact()];
  readonly versions = [1, 1, 1];
  readonly watch: PartWatch;
  owner: Evidence["owner"] | "no database" = running;
  lookups = 0;
  #nowMs = 0;
  #deafChecks = 0;

  constructor({ isSupervised = false, outputOfPart0 = "other", hasMet = true } = {}) {
    this.contacts[0]!.met({ id: "0", output: outputOfPart0 });
    if (hasMet) this.meet();
    this.watch = new PartWatch({
      part: { node: "carts", index: 1, count: 3 },
      host: "here",
      output: "own",
      isSupervised,
      findOwners: async ({ suspects }) => {
        const { owner } = this;
        this.lookups++;
        if (owner === "no database") throw new MaceKenError("MK_DATABASE_UNAVAILABLE", "away");
        return new Map(suspects.map((index) => [index, owner]));
      },
      contactWith: (index) => this.contacts[index]!,
      reachOf: () => ({ state: "away" }),
      versions: () => this.versions,
      heldMessages: () => 2,
      wallMs: () => this.#nowMs,
      onNote: (note) => this.notes.push(note),
    });
  }

  meet(): void {
    this.contacts[2]!.met({ id: "2", output: "other" });
  }

  /** "paused": nothing arrives because this part does not read the connection. */
  async pass(seconds: number, part2: "answers" | "silent" | "deaf" | "paused" | "away"): Promise<void> {
    const [first, , last] = this.contacts;
    if (part2 === "away") last!.state = "away";
    for (let ms = 0; ms < seconds * 1000; ms += checkEveryMs) {
      this.#nowMs += checkEveryMs;
      first!.heardHeartbeat(0);
      first!.check(true, false);
      if (part2 === "answers" || part2 === "deaf") last!.heardHeartbeat(part2 === "deaf" ? this.#deafChecks++ : 0);
      last!.check(part2 !== "away", part2 === "paused");
      await this.watch.check();
    }
  }

  /** The notes since the last call, without their evidence. */
  take(): string[] {
    return this.notes.splice(0).map(({ level, message }) => `${level} ${message.split(/[:,]/)[0]}`);
  }
}

for (const [fault, owner, words] of [
  ["silent", running, "hangs"],
  ["silent", { ...running, missesUs: true }, "cannot be reached"],
  ["deaf", running, "cannot be reached"],
  ["away", "none", "has no process"],
  ["silent", "no database", "does not answer"],
] as const)
  test(`a part that is ${fault} and ${words} gets one warning within five seconds, and a note when it is back`, async () => {
    const scene = new Scene();
    await scene.pass(10, "answers");
    assert.equal(scene.lookups, 0);
    scene.owner = owner;
    await scene.pass(5, fault);
    assert.match(JSON.stringify(scene.notes), /"remedy":"\w/);
    assert.deepEqual(scene.take(), [`warn part 2 of carts ${words}`]);
    await scene.pass(60, fault);
    assert.deepEqual([scene.take(), scene.watch.view.missingParts.length], [[], 1]);
    assert.ok(scene.lookups <= 35, `${scene.lookups} lookups`);
    scene.meet();
    assert.deepEqual(scene.watch.view.missingParts, []);
    await scene.pass(1, "answers");
    assert.deepEqual(scene.take(), ["info part 2 of carts answers again"]);
  });

test("a long turn, a quick restart and a connection that is not read are not reported", async () => {
  const scene = new Scene();
  await scene.pass(3, "silent");
  await scene.pass(1, "answers");
  await scene.pass(60, "paused");
  scene.owner = "none";
  await scene.pass(3, "away");
  scene.meet();
  await scene.pass(1, "answers");
  assert.deepEqual(scene.take(), []);
});

test("a slow restart is no warning until requests begin to fail, and a slow first start not even a note", async () => {
  for (const hasMet of [true, false]) {
    const scene = new Scene({ isSupervised: true, hasMet });
    scene.owner = "none";
    await scene.pass(5, "away");
    scene.owner = { ...running, wasMet: false };
    await scene.pass(4, "away");
    assert.deepEqual(scene.take(), hasMet ? ["info part 2 of carts has no process"] : []);
    await scene.pass(3, "away");
    assert.deepEqual(scene.take(), ["warn part 2 of carts is starting"]);
  }
});

test("of the parts that share an output, only the first that sees a trouble writes its note", async () => {
  for (const seesIt of [true, false]) {
    const scene = new Scene({ outputOfPart0: "own" });
    scene.contacts[0]!.suspects = seesIt ? [2] : [];
    await scene.pass(5, "silent");
    assert.equal(scene.watch.missing(2)?.cause, "hung");
    await scene.pass(1, "answers");
    assert.equal(scene.take().length, seesIt ? 0 : 2);
  }
});

test("the end of a trouble is noted also if the part that reported it has been replaced", async () => {
  const scene = new Scene({ outputOfPart0: "own" });
  scene.versions[0] = 0;
  await scene.pass(5, "answers");
  assert.deepEqual(scene.take(), []);
  scene.contacts[0]!.met({ id: "upgraded", output: "own" });
  scene.versions[0] = 1;
  await scene.pass(1, "answers");
  assert.deepEqual(scene.take(), ["info all parts of carts run version 1 of the app again"]);
});

test("versions that stay mixed are reported once, and those of a deployment are not", async () => {
  const scene = new Scene();
  scene.versions[2] = 2;
  await scene.pass(2, "answers");
  scene.versions.fill(2);
  await scene.pass(1, "answers");
  scene.versions[2] = 1;
  await scene.pass(3, "answers");
  assert.deepEqual([scene.take(), scene.watch.view.seesOtherVersion], [[], false]);
  await scene.pass(2, "answers");
  assert.match(scene.notes[0]!.message, /version 1 in part 2 and version 2 in parts 0, 1; .* held back \(2 so far\)/);
  await scene.pass(60, "answers");
  scene.versions.fill(2);
  await scene.pass(1, "answers");
  assert.deepEqual(scene.take(), [
    "warn the versions of carts are mixed",
    "info all parts of carts run version 2 of the app again",
  ]);
});

test("the evidence decides the cause", () => {
  const refused = { state: "unreachable", sinceMs: 0, reason: "connect ECONNREFUSED 10.0.0.2:7101" } as const;
  const cases: [Evidence["lostAs"], Partial<PartOwner>, string, Evidence["reach"]?][] = [
    ["silent", { state: "suspended" }, "hung"],
    ["away", { state: "suspended", wasMet: false }, "hung"],
    ["silent", { state: "lost" }, "hung"],
    ["silent", { state: "lost" }, "stopped", refused],
    ["away", { state: "lost" }, "stopped"],
    ["silent", { wasMet: false }, "starting"],
    ["left", {}, "starting"],
    ["away", { wasMet: false, missesUs: true }, "unreachable", refused],
    ["away", { missesUs: undefined }, "unreachable", refused],
    ["away", {}, "unreachable", { state: "refused", code: "MK_PEER_ROLLED_BACK" }],
    ["silent", { missesUs: undefined }, "unknown"],
    ["silent", { missesUs: undefined, isLocal: true }, "hung"],
  ];
  for (const [lostAs, owner, cause, reach = { state: "away" } as const] of cases) {
    const evidence = { lostAs, reach, owner: { ...running, ...owner }, host: "here" };
    assert.equal(diagnose(evidence).cause, cause, JSON.stringify(evidence));
  }
});
