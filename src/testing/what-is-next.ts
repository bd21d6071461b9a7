/** Says what an idle system waits for, for the messages of tests that wait in vain. */
import { span } from "../base/span.ts";
import { everyEffect, everyTimer } from "../sim/world/whole-state.ts";
import type { PartUnderTest } from "./part-under-test.ts";
import { formatTarget } from "../sim/world/format-values.ts";

export interface Next {
  /** A suffix for the error message, such as `; next is a timer of orders, orders.expire, in 30 min`. */
  readonly words: string;
  /** Given if advancing the time cannot help. */
  readonly remedy?: string;
}

interface Event {
  readonly inMs: number;
  readonly words: string;
}

/** `nodes` has an entry for each node or part, by its name. `nowMs`: the system's time. */
export function whatIsNext(nodes: ReadonlyMap<string, PartUnderTest>, nowMs: number): Next {
  const tries: Event[] = [];
  let timer: Event | undefined;
  const other: string[] = [];
  const cutOff: string[] = [];
  const absent = new Set<string>();
  for (const { name, node, label, machine, effects } of nodes.values()) {
    for (const effect of effects.hanging.values()) other.push(`the fake of ${node} for ${effect} has not answered`);
    if (machine.kernel === undefined || machine.process === undefined) {
      other.push(`${label} is down`);
      continue;
    }
    const { state, channels } = machine.kernel.view;
    for (const { peer, sent, acknowledged } of channels.all()) {
      const other = nodes.get(peer);
      const isThere = other !== undefined;
      if (sent === acknowledged || (isThere && other.machine.process === undefined)) continue;
      // Acknowledgements may wait for the next tick, and time stands still.
      if (isThere && sent <= (other.machine.kernel?.view.channels.get(name)?.received ?? 0)) continue;
      if (!isThere) absent.add(peer);
      cutOff.push(`${node} waits for ${peer}, which ${isThere ? "it cannot reach" : "is not in this system"}`);
    }
    for (const each of everyTimer(state)) {
      const inMs = each.timer.dueAt - nowMs;
      if (timer !== undefined && timer.inMs <= inMs) continue;
      const handler = formatTarget(each.handler());
      timer = { inMs, words: `next is a timer of ${node}, ${handler}, in ${span(inMs)}` };
    }
    for (const each of everyEffect(state)) {
      const { nextTryAt, error } = machine.kernel.view.effects.progressOf(each.key, each.call) ?? {};
      const inMs = nextTryAt === undefined ? undefined : nextTryAt - nowMs;
      const how = inMs === undefined ? "is under way" : `is tried again in ${span(inMs)}`;
      const why = error === undefined ? "" : `, after the error: ${error.split("\n", 1)[0]}`;
      const words = `the effect ${each.name} of ${node} ${how}${why}`;
      if (inMs === undefined) other.push(words);
      else tries.push({ inMs, words });
    }
  }
  const events = [...(timer === undefined ? [] : [timer]), ...tries].sort((a, b) => a.inMs - b.inMs);
  other.unshift(...events.map(({ words }) => words));
  const all = [...cutOff, ...other];
  const words = all.length === 0 ? "; nothing is going to happen" : `; ${all.join("; ")}`;
  if (absent.size > 0)
    return {
      words,
      remedy: `Give startSystem the app of ${[...absent].join(" and ")} as well, or a small one in its place.`,
    };
  if (cutOff.length > 0) return { words, remedy: "Heal the partition: `partition` has returned the function for it." };
  if (other.length > 0) return { words };
  return {
    words,
    remedy: "No time that passes changes this: make the call that it waits for, or correct the condition.",
  };
}
