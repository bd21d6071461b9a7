/** Worlds whose nodes have one service each, called `it`. */
import { call, world, type WorldOptions, type WorldView } from "#maceken/check/check.js";
import { app, effect, type Service } from "#maceken/index.js";

export const effects = { pay: effect(async (_, cents: number) => cents) };

/** The node is called `a`, unless `names` has others. */
export function worldOf(make: () => Service<any>, options: Omit<WorldOptions, "nodes"> = {}, names = ["a"]) {
  const one = app({ version: 1 }).service("it", make).outside(effects);
  return world({ nodes: Object.fromEntries(names.map((name) => [name, one])), ...options });
}

export const at = call<any>("a/it") as Record<string, (...args: unknown[]) => any>;
export const it = (view: WorldView) => view.service<any>("a/it")!;
