/**
 * Finds a call that has outlasted a restore, although no handler of its callee will answer it. It searches the callee's objects for the
 * origin of the request, and does not read the tables with which the nodes have decided to keep the call.
 */
import { withoutFinalMark } from "../../turn/state/final-calls.ts";
import { DeferredState, type NodeState } from "../../turn/state/node-state.ts";
import type { SimulatedMachine } from "../machines/simulated-machine.ts";
import { formatTarget } from "../world/format-values.ts";
import { sleepersOf } from "../world/sleeper-mirror.ts";
import { wholeTables } from "../world/whole-state.ts";
import { childrenOfObject } from "../../heap/classes/children.ts";

export const keptCallsHaveHandlers = "a call that outlasts a restore has a handler";

export class OrphanedCalls {
  /** By caller and callee: the last reset of their channel, and the caller's last number then. */
  readonly #resets = new Map<string, { readonly reset: string; readonly lastId: number }>();

  afterTurn({ name, kernel }: SimulatedMachine): void {
    const { state, lastId } = kernel!.view;
    for (const [peer, { begun }] of state.histories ?? []) {
      const reset = `${state.incarnation} ${begun}`;
      if (this.#resets.get(`${name} ${peer}`)?.reset !== reset) this.#resets.set(`${name} ${peer}`, { reset, lastId });
    }
  }

  /** Call it when no message is under way. Returns the description of such a call. */
  find(machines: ReadonlyMap<string, SimulatedMachine>): string | undefined {
    for (const [pair, { lastId }] of this.#resets) {
      const [from, to] = pair.split(" ") as [string, string];
      const [caller, callee] = [from, to].map((name) => machines.get(name)?.kernel?.view);
      if (caller === undefined || callee === undefined) continue;
      // A resting caller has yet to learn that the callee has lost its disk.
      if (caller.channels.get(to)?.incarnation !== callee.incarnationTowards(from)) continue;
      const handled = callsWithOrigins(callee.state, from);
      for (const { call, node, what } of wholeTables(caller.state).calls.values())
        if (node === to && withoutFinalMark(call) <= lastId && !handled.has(call))
          return `${from} waits for ${formatTarget(what)}, which nothing in ${to} will answer`;
    }
    return undefined;
  }
}

function callsWithOrigins(state: NodeState, caller: string): Set<unknown> {
  const calls = new Set<unknown>();
  const objects = new Set<object>([state, ...sleepersOf(state)]);
  // The loop also visits the objects that it adds.
  for (const object of objects) {
    if (object instanceof DeferredState && object.settled) continue;
    const children = [...childrenOfObject(object)];
    const fields = new Map(children);
    if (fields.get(".kind") === "node" && fields.get(".node") === caller) calls.add(fields.get(".call"));
    for (const [, value] of children) if (typeof value === "object" && value !== null) objects.add(value);
  }
  return calls;
}
