/** Generated worlds, symmetric ones and slightly broken ones, have the same verdicts with `symmetric` as without it. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { app, ref, Service, type Messages } from "maceken";
import { always, call, check, world, type WorldOptions, type WorldView } from "maceken/check";
import { seededChance } from "#maceken/sim/time/choices.js";

const fair = ["back", "any", "all", "ask", "later", "note", "sign", "first heard", "count"] as const;
const unfair = ["first", "if smaller", "only p2", "note first"] as const;
type Step = (typeof fair)[number] | (typeof unfair)[number];

/** Passes a message on. By how often it was passed, the plan says what happens to it. */
class Peer extends Service {
  static readonly messages: Messages<Peer> = { take: true, read: true };
  readonly plan: Step[][];
  readonly name: string;
  readonly others: string[];
  readonly heard = new Set<string>();
  count = 0;
  sign = "";
  constructor(plan: Step[][], name: string, others: string[]) {
    super();
    this.plan = plan.map((steps) => [...steps]);
    this.name = name;
    this.others = [...others];
  }
  read() {
    return this.count;
  }
  async take(hops: number, from: string) {
    const { others } = this;
    const pass = (to: string): void => void ref<Peer>(`${to}/peer`).take(hops + 1, this.name);
    for (const step of this.plan[hops] ?? []) {
      if (step === "back") pass(from);
      else if (step === "any") pass(this.turn.choose(others));
      else if (step === "all") for (const other of others) pass(other);
      else if (step === "ask") this.count = await ref<Peer>(`${from}/peer`).read();
      else if (step === "later") await this.turn.sleep("1 s");
      else if (step === "note") this.heard.add(from);
      else if (step === "sign") this.sign = `${from} was here`;
      else if (step === "first heard") pass([...this.heard][0] ?? from);
      else if (step === "count") this.count++;
      else if (step === "first") pass(others[0]!);
      else if (step === "note first") this.heard.add(others[0]!);
      else if (step === "if smaller" ? from < this.name : this.name === "p2") this.count++;
    }
  }
}

function generated(seed: number): { options: WorldOptions; names: string[]; isFair: boolean; plan: Step[][] } {
  const choose = seededChance(seed);
  const pick = <T>(all: readonly T[]): T => all[choose(all.length)]!;
  const names = ["p1", "p2", "p3"].slice(0, 2 + choose(2));
  const plan: Step[][] = [
    [pick(["any", "all"] as const)],
    [pick(fair), pick(fair)],
    [pick(fair)],
    [pick(fair.slice(3))],
  ];
  const isFair = seed % 2 === 0;
  if (!isFair) plan[1 + choose(2)]![0] = pick(unfair);
  const peer = (name: string, others: string[]) =>
    app({ version: 1 }).service("peer", () => new Peer(plan, name, others));
  const hasOwnClients = names.length === 2 && choose(2) === 0;
  const othersOf = (name: string): string[] => names.filter((each) => each !== name);
  const start = (node: string) => [call<Peer>(`${node}/peer`).take(0, node)];
  const [watched, most, other] = [pick(names), 1 + choose(3), pick(names)];
  const isRight = pick([
    ({ count }: Peer) => count < most,
    ({ sign, count }: Peer) => !sign.startsWith(other) || count === 0,
    ({ heard }: Peer) => heard.size < 2 || !heard.has(other),
  ]);
  const options = {
    nodes: { ...Object.fromEntries(names.map((name) => [name, peer(name, othersOf(name))])), hub: peer("hub", names) },
    clients: Object.fromEntries((hasOwnClients ? names : ["hub"]).map((node, at) => [`client${at}`, start(node)])),
    properties: [always("right", (view: WorldView) => isRight(view.service<Peer>(`${watched}/peer`)!))],
  };
  return { options, names, isFair, plan };
}

test("generated worlds have the same verdicts with and without their symmetry", async (t) => {
  const counts = { violated: 0, used: 0, unused: 0, broken: 0, large: 0 };
  for (let seed = 0; seed < 120; seed++) {
    const { options, names, isFair, plan } = generated(seed);
    const what = `seed ${seed}: ${JSON.stringify(plan)}`;
    const plain = await check(world(options), { maxStates: 2_000, closely: true });
    if (plain.end === "states") {
      counts.large++;
      continue;
    }
    const result = await check(world({ ...options, symmetric: [names] }), { closely: seed % 3 === 0 });
    assert.equal(result.violation?.property, plain.violation?.property, what);
    const gap = result.gaps.find(({ kind }) => kind === "symmetry");
    if (plain.violation !== undefined) counts.violated++;
    else if (gap === undefined) counts[result.isSymmetric ? "used" : "unused"]++;
    else {
      assert.ok(!isFair, `${what}: ${gap.what}`);
      assert.equal(result.verdict, "incomplete", what);
      counts.broken++;
    }
  }
  t.diagnostic(JSON.stringify(counts));
  assert.ok(counts.violated > 5 && counts.used > 20 && counts.broken > 10);
});
