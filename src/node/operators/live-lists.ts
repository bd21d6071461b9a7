/**
 * Parts of a running node's lists, however long these are: of calls, timers, effects and dead letters. What the commands of the
 * same names sort as a whole is looked through in slices here.
 */
import { pending } from "../../async/durable-promise.ts";
import { idOf } from "../../heap/objects/mark.ts";
import type { KernelView } from "../../kernel/kernel-view.ts";
import { deferredReport, type DeferredReports } from "../../observe/state/deferred.ts";
import { effectReports, type EffectReports } from "../../observe/state/effects.ts";
import { suspendedCallReport, type SuspendedCallReports } from "../../observe/state/suspended.ts";
import { timerReports, type TimerReports } from "../../observe/state/timers.ts";
import { effectOf } from "../../turn/failures/held-calls.ts";
import type { NodeState } from "../../turn/state/node-state.ts";
import { waitingCallsByStep } from "../../turn/state/suspended-call.ts";
import { TimedPromise } from "../../turn/state/timed-promises.ts";
import { deadLetterReports, type DeadLetterReports } from "./dead-letters.ts";
import type { OutsideEffects } from "../effects/outside-effects.ts";
import { inSlices } from "./slices.ts";

export type ListCommand = "dead ls" | "frames ls" | "deferred ls" | "timers ls" | "effects ls";

interface Part {
  /** Only entries with a greater ID. */
  readonly after: number;
  readonly most: number;
}

type Found = Omit<SuspendedCallReports, "count"> | DeferredReports | TimerReports | EffectReports | DeadLetterReports;

export async function partOfList(
  { kernel, effects }: { readonly kernel: KernelView; readonly effects: Pick<OutsideEffects, "progressOf"> },
  command: ListCommand,
  part: Part,
): Promise<Found> {
  const { state } = kernel;
  const { after, most } = part;
  switch (command) {
    case "frames ls": {
      const found = await lowest(
        waitingCallsByStep(state),
        (call) => (call === undefined ? 0 : idOf(call.promise)),
        part,
      );
      // Some may have ended while others were looked at.
      const calls = found.slice(0, most).filter((call) => call!.promise.state === pending);
      return { calls: calls.map((call) => suspendedCallReport(call!, state)), more: found.length > most };
    }
    case "deferred ls": {
      const found = await lowest(state.deferred.keys(), (id) => id, part);
      const ids = found.slice(0, most).filter((id) => state.deferred.has(id));
      return { deferred: ids.map((id) => deferredReport(id, state)), more: found.length > most };
    }
    case "timers ls": {
      const found = await lowest(
        state.timers,
        ([, { id, service }]) => (service instanceof TimedPromise ? 0 : id),
        part,
      );
      const timers = new Map(found.filter(([key]) => state.timers.has(key)));
      return timerReports(withOnly(state, { timers }), after, most);
    }
    case "effects ls": {
      const failed = await lowest(state.dead, ([, { input }]) => effectOf(input)?.call ?? 0, part);
      const under = await lowest(state.effects, ([, { call }]) => call, part);
      const some = withOnly(state, { dead: new Map(failed), effects: new Map(under) });
      return effectReports({ state: some, ledger: kernel.ledger }, after, most, (key) => effects.progressOf(key));
    }
    case "dead ls": {
      const found = await lowest(state.dead.keys(), (id) => id, part);
      const ids = found.filter((id) => state.dead.has(id));
      return deadLetterReports(kernel, { command, ids }, most);
    }
  }
}

/** The items with the lowest IDs, in order, and one more than asked for if there are more. */
async function lowest<T>(items: Iterable<T>, idOfItem: (item: T) => number, { after, most }: Part): Promise<T[]> {
  const found: { readonly id: number; readonly item: T }[] = [];
  await inSlices(items, (item) => {
    const id = idOfItem(item);
    if (id <= after || (found.length > most && id > found.at(-1)!.id)) return;
    let at = found.length;
    while (at > 0 && found[at - 1]!.id > id) at--;
    found.splice(at, 0, { id, item });
    if (found.length > most + 1) found.pop();
  });
  return found.map(({ item }) => item);
}

/** The state as those who describe it need it, with short tables in place of long ones. */
export function withOnly(
  { services, keyed, dead, effects, timers, paused }: NodeState,
  some: Partial<NodeState>,
): NodeState {
  return { services, ...(keyed === undefined ? {} : { keyed }), dead, effects, timers, paused, ...some } as NodeState;
}
