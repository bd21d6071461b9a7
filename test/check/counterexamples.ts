/** Counterexamples to show: of states, of ways, with a crash, with a handler that throws, and as long as is asked for. */
import {
  check,
  eventually,
  eventuallyAlways,
  world,
  call,
  type CheckOptions,
  type WorldDefinition,
} from "#maceken/check/check.js";
import { app, ref } from "#maceken/index.js";
import type { Counterexample } from "#maceken/check/trace/counterexample.js";
import { script, Scripted } from "../lib/services.ts";
import { gossipWorld } from "./gossip.ts";
import { holder, member, ring } from "./rings.ts";
import { commitWorld, HastyCoordinator } from "../../examples/two-phase-commit/world.ts";

export async function counterexampleOf(
  definition: WorldDefinition,
  options: CheckOptions = {},
): Promise<Counterexample> {
  const { violation } = await check(definition, options);
  const { trace, ...rest } = violation!;
  return { nodes: [...definition.nodes.keys()], clients: [...definition.clients.keys()], ...rest, steps: trace };
}

export const hasty = () => counterexampleOf(commitWorld(3, HastyCoordinator));
export const circle = () =>
  counterexampleOf(ring([eventuallyAlways("a has it for good", holder("a"))], { x: [member("a").start()] }));
export const lost = () =>
  counterexampleOf(ring([eventually("c has it", holder("c"))], { x: [member("a").start()], y: [member("b").lose()] }));
/** Of some eight times as many events as a rumour is passed on. */
export const gossip = (hops: number, nodes = 5, rumour?: string) =>
  counterexampleOf(gossipWorld(nodes, hops, rumour), {
    walk: { steps: 1_000_000, seed: 7, maxSteps: 10_000, shrink: false },
  });

export const say: number = script(({ kept }, what) => {
  if (kept.heard.push(what) > 2) throw new RangeError(`too much:\n${what}`);
  ref<Scripted>(`${kept.other}/echo`).run(say, what);
});

/** Two nodes pass on what they hear, and throw when it is too much. The first also sends when it is born. */
export function thrown(what = "hello"): Promise<Counterexample> {
  const echo = (other: string, atBirth?: number) =>
    app({ version: 1 }).service("echo", () => new Scripted({ other, heard: [] }, atBirth));
  const begin = script(() => void ref<Scripted>("b/echo").run(say, what));
  const clients = { "a person": [call<Scripted>("a/echo").run(say, what)] };
  return counterexampleOf(world({ nodes: { a: echo("b", begin), b: echo("a") }, clients }));
}
