/**
 * Judges the checker's verdict on a pair of versions with real kernels, which are deployed by a real restart on their logs.
 * A violation must happen there when its trace is played, and the check without a world must report that commit too.
 * If the checker finds none, neither may runs in random orders.
 */
import assert from "node:assert/strict";
import { MaceKenError } from "#maceken/base/error.js";
import { nameOfPath } from "#maceken/base/service-key.js";
import type { PropertyViolation, TraceStep } from "#maceken/check/check.js";
import { mismatchOf } from "#maceken/turn/state/letter-inputs.js";
import { findService } from "#maceken/turn/state/service-table.js";
import { programVersion } from "../../lib/program-version.ts";
import { Random } from "../../lib/random.ts";
import { GatedKernels } from "../agreement/driven-kernels.ts";
import { Commit } from "./commit.ts";
import { textsOf, type VersionPair } from "./pairs.ts";

type NodeName = "shop" | "bank";
const names: readonly NodeName[] = ["shop", "bank"];
const key = nameOfPath(["orders", "1"]);
const randomRuns = 12;
/** Longer than the pause before a held call is retried, and much shorter than the sleep of the shop. */
const retryMs = 301_000;

class RealShop extends GatedKernels {
  readonly #pair: VersionPair;
  /** The starts of another version that each node has had. */
  readonly starts = { shop: 0, bank: 0 };
  readonly #made = new Set<string>();

  constructor(pair: VersionPair) {
    super(
      new Map(names.map((name) => [name, { app: appOf(pair, name, "old"), dials: name === "shop" ? ["bank"] : [] }])),
    );
    this.#pair = pair;
  }

  /** Returns false if the start is refused. The node then goes on with the code that it had. */
  deploy(name: NodeName): boolean {
    const [from, to] = this.starts[name] === 0 ? (["old", "present"] as const) : (["present", "old"] as const);
    try {
      // The version that was evaluated last owns the names of the classes, so the one that starts comes last.
      const takesBack = to === "old" ? appOf(this.#pair, name, from).version : undefined;
      this.restart(name, { app: appOf(this.#pair, name, to), takesBack });
    } catch (error) {
      if (!(error instanceof MaceKenError)) throw error;
      this.restart(name, { app: appOf(this.#pair, name, from), takesBack: undefined });
      return false;
    }
    this.starts[name]++;
    return true;
  }

  call(method: string): void {
    this.#made.add(method);
    this.request("shop", { service: key, method, args: [], key: method });
    assert.ok(this.turn("shop", "external"));
  }

  /** What can happen next, apart from starts and retries, by a word for each. */
  possible(): Map<string, () => void> {
    const all = new Map<string, () => void>();
    for (const method of ["place", "cancel"]) if (!this.#made.has(method)) all.set(method, () => this.call(method));
    for (const name of names)
      if (this.hasMessage(name))
        all.set(`message for ${name}`, () => {
          this.deliverMessage(name);
          this.#turnOfProgram(name);
        });
    const { timers, effects, local } = this.kernel("shop").state;
    for (const { dueAt } of timers.values()) all.set("timer", () => this.#after(() => this.advanceTo("shop", dueAt)));
    for (const each of effects.keys())
      all.set("effect", () => this.#after(() => this.deliverOutcome("shop", each, { ok: true, value: undefined })));
    if (local.size > 0) all.set("local", () => this.#turnOfProgram("shop"));
    return all;
  }

  retry(): void {
    this.advanceTo("shop", this.kernel("shop").clock.now + retryMs);
    while (this.turn("shop", "system") !== undefined);
  }

  #after(prepare: () => void): void {
    prepare();
    this.#turnOfProgram("shop");
  }

  /** A kernel also has turns of its own, which the checker lacks, as when idempotency keys expire. */
  #turnOfProgram(name: NodeName): void {
    while (this.turn(name)?.input.kind === "system");
  }

  get held(): number {
    return [...this.kernel("shop").state.dead.values()].filter((letter) => mismatchOf(letter) !== undefined).length;
  }

  get hasFailed(): boolean {
    return this.failures.length > 0;
  }

  get values(): { readonly status: string | undefined; readonly cents: number } {
    const order = findService(this.kernel("shop").state, key) as { status: string } | undefined;
    return {
      status: order?.status,
      cents: (findService(this.kernel("bank").state, "bank") as { cents: number }).cents,
    };
  }

  get isRight(): boolean {
    const { status, cents } = this.values;
    return (
      !this.hasFailed && this.held === 0 && (status === "paid" ? cents === 500 : status === "cancelled" && cents === 0)
    );
  }
}

function appOf(pair: VersionPair, name: NodeName, which: "old" | "present") {
  const [declarations, app] = textsOf(pair, which)[name];
  return programVersion({ [`shop/${name}`]: `${declarations}\nexports.default = ${app};` });
}

function play(shop: RealShop, { node, what, isStart, client, from }: TraceStep): void {
  if (isStart) return assert.ok(shop.deploy(node as NodeName), `${node} ${what}, but the real start is refused`);
  if (what.startsWith("retries")) return shop.retry();
  const own = what.endsWith("its timer") ? "timer" : what.includes("effect") ? "effect" : "local";
  const word = client === undefined ? (from === undefined ? own : `message for ${node}`) : /\.(\w+)\(/.exec(what)![1]!;
  const happen = shop.possible().get(word);
  assert.ok(happen, `real kernels cannot take the step ${node}: ${what}`);
  happen();
}

function confirm(pair: VersionPair, { property, what, trace }: PropertyViolation): void {
  const shop = new RealShop(pair);
  for (const step of trace.slice(1)) play(shop, step);
  if (property === "no handler throws") return assert.ok(shop.hasFailed, "no real handler has thrown");
  assert.deepEqual([...shop.possible().keys()], [], "the real nodes are not quiet");
  if (property.startsWith("a refused start"))
    return assert.ok(!shop.deploy(what.includes("of shop") ? "shop" : "bank"), "the real start is accepted");
  assert.ok(!shop.isRight, `the real nodes end well: ${JSON.stringify(shop.values)}`);
  const lastCents = trace.flatMap(({ changes }) => changes).findLast((line) => line.startsWith("bank.cents"));
  assert.equal(String(shop.values.cents), lastCents?.split(" ").at(-1) ?? "0");
}

/** Takes random steps until the changed nodes are deployed, or rolled back, and nothing is left to do. */
function runAtRandom(pair: VersionPair, changed: readonly NodeName[], random: Random): void {
  const shop = new RealShop(pair);
  const goal = pair.rollback && random.chance(50) ? 2 : 1;
  const taken: string[] = [];
  for (let retries = 0; ;) {
    assert.ok(taken.length < 300, `the real run does not end: ${taken.slice(0, 40)}`);
    const possible = shop.possible();
    for (const name of changed) if (shop.starts[name] < goal) possible.set(`start ${name}`, () => shop.deploy(name));
    if (shop.held > 0 && (possible.size > 0 || retries++ < 2)) possible.set("retry", () => shop.retry());
    if (possible.size === 0) break;
    taken.push(random.from([...possible.keys()]));
    possible.get(taken.at(-1)!)!();
  }
  assert.ok(
    shop.isRight,
    `the checker finds nothing, but ${taken} ends with ${JSON.stringify(shop.values)} ${shop.failures}`,
  );
}

/** Returns "holds", or the violated property. Throws if the real kernels disagree. */
export async function judgePair(pair: VersionPair): Promise<string> {
  const filesOf = (which: "old" | "present") =>
    Object.fromEntries(
      Object.entries(textsOf(pair, which)).map(([name, [declarations, app]]) => [
        `${name}.ts`,
        `import { app, effect, ref, Service } from "maceken";\n${declarations}\nexport default ${app};`,
      ]),
    );
  const commit = new Commit(filesOf("old"), filesOf("present"));
  const { violation, end, deployment } = await commit.withWorld({ rollback: pair.rollback });
  if (violation !== undefined) {
    assert.equal(deployment!.cause, "deployment");
    confirm(pair, violation);
    const { finding } = await commit.withoutWorld({ rollback: pair.rollback });
    assert.ok(finding !== undefined, `without a world, the check misses this: ${violation.what}`);
    return violation.property;
  }
  assert.equal(end, "complete");
  const random = new Random(pair.seed);
  for (let run = 0; run < randomRuns; run++) runAtRandom(pair, deployment!.nodes as NodeName[], random);
  return "holds";
}
