/**
 * Runs the modules that docstring-examples.ts makes. Loading one runs its statements; then what it has made is started: apps and services in simulated
 * nodes, worlds in the checker, effects with a context. Rejects if anything fails.
 */
import assert from "node:assert/strict";
import { dirname, join } from "node:path";
import { pathToFileURL } from "node:url";
import { startNode, type App, type Client, type Duration, type EffectContext, type Service } from "maceken";
import { check, violationInWords } from "maceken/check";
import { simulate, type AnyProperty, type WorldDefinition } from "maceken/sim";
import { startSystem } from "maceken/testing";
import { surroundings } from "./docstring-examples.ts";

type Surroundings = typeof import("./example-surroundings.ts");

type AnyApp = App<any, any, any, any>;

interface Handled extends Service {
  handler(): Promise<void>;
  finish(): void;
}

interface Made {
  readonly default?: AnyApp | WorldDefinition | AnyProperty;
  /** An app whose service `example` runs it. */
  readonly example?: App<{ example: Handled }>;
  /** The time that passes meanwhile. */
  readonly passes?: Duration;
  readonly effects?: Readonly<Record<string, (args: string[], context: EffectContext) => unknown>>;
}

/** Values that are others than their examples say. */
const wrong: unknown[] = [];
Object.assign(globalThis, {
  says(found: unknown, said: unknown) {
    try {
      assert.deepEqual(found, said);
    } catch (error) {
      wrong.push(error);
    }
  },
});

/** What the examples in a folder share. */
export async function surroundingsIn(folder: string): Promise<Surroundings> {
  return (await import(pathToFileURL(join(folder, surroundings)).href)) as Surroundings;
}

/** `isReal`: the app needs a real node, because of its effects. */
export async function runExample(file: string, isReal = false): Promise<void> {
  const { default: made, example, passes = "1 min", effects = {} } = (await import(pathToFileURL(file).href)) as Made;
  const { others, worldWith } = await surroundingsIn(dirname(file));
  if (example !== undefined) await callIn(example, others, passes);
  const context = { idempotencyKey: "1", signal: new AbortController().signal } as EffectContext;
  for (const effect of Object.values(effects)) await effect(["ann", "2"], context);
  if (made !== undefined) {
    if ("nodes" in made) await explore(made);
    else if ("kind" in made) await explore(worldWith(made));
    else if (isReal && "service" in made)
      await (await startNode({ app: made, name: "ann", data: `${file}-data`, onNote: () => {} })).stop();
    else await start(made);
  }
  assert.deepEqual(wrong.splice(0), []);
}

/** Loads a module of a page, and starts the app or the world that it exports. */
export async function runModule(file: string): Promise<void> {
  const { default: made } = (await import(pathToFileURL(file).href)) as Pick<Made, "default">;
  if (made !== undefined) await start(made);
}

async function start(made: AnyApp | WorldDefinition | object): Promise<void> {
  const system = await ("nodes" in made
    ? startSystem(made as WorldDefinition)
    : "service" in made
      ? startSystem({ ann: made, ben: made })
      : undefined);
  await system?.advance("1 min");
  await system?.stop();
}

async function callIn(
  example: App<{ example: Handled }>,
  others: Surroundings["others"],
  passes: Duration,
): Promise<void> {
  const effects = { shop: { sendMail: () => {}, bookOrder: () => 1, count: [1, 2, 3] } as object };
  const system = await startSystem({ shop: example, ...others }, { effects });
  const client = system.client("shop/example") as unknown as Client<Handled>;
  const handled = client.handler();
  await client.finish();
  await system.advance(passes);
  await handled;
  await system.stop();
}

/** With each order of turns, and with faults. */
async function explore(world: WorldDefinition): Promise<void> {
  const { violation } = await check(world);
  assert.equal(violation, undefined, violation && violationInWords(violation));
  const simulated = await simulate(world, { seeds: 1 });
  assert.equal(simulated.violation, undefined);
}
