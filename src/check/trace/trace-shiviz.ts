/**
 * Writes a counterexample as a log for ShiViz: each event with its host and its vector clock. The first two lines say
 * how ShiViz is to parse the rest: it takes them from a file that is loaded, and they are also its default. Clients are
 * hosts too.
 */
import type { Counterexample } from "./counterexample.ts";
import { stepOutcome, whatOf } from "./trace-table.ts";

const pattern = "(?<event>.*)\\n(?<host>\\S*) (?<clock>{.*})";

export type VectorClock = Readonly<Record<string, number>>;

export interface ClockedEvent {
  readonly host: string;
  readonly clock: VectorClock;
  readonly event: string;
  /** The step that the event belongs to. */
  readonly step: number;
}

/**
 * The events, in an order in which they could have happened. A client's call and the answer to it are events of the
 * client.
 */
export function clockedEvents({ nodes, steps }: Counterexample): ClockedEvent[] {
  const events: ClockedEvent[] = [];
  const clocks = new Map<string, Record<string, number>>();
  const happen = (
    host: string,
    event: string,
    step: number,
    after: readonly (VectorClock | undefined)[],
  ): VectorClock => {
    const clock = { ...clocks.get(host) };
    for (const other of after)
      for (const [name, count] of Object.entries(other ?? {})) clock[name] = Math.max(clock[name] ?? 0, count);
    clock[host] = (clocks.get(host)?.[host] ?? 0) + 1;
    clocks.set(host, clock);
    events.push({ host, clock, event, step });
    return clock;
  };
  /** Clocks by step and node. Only the first step, in which every node starts, has a clock for more than one node. */
  const ofStep = new Map<string, VectorClock>();
  steps.forEach((step, at) => {
    if (step.node === "") {
      for (const node of nodes) ofStep.set(`${at} ${node}`, happen(node, "is born", at, []));
      return;
    }
    const call =
      step.client === undefined
        ? undefined
        : happen(clientHost(step.client), `calls ${step.node}: ${step.what}`, at, []);
    const message =
      step.from === undefined || step.sentBy === undefined ? undefined : ofStep.get(`${step.sentBy} ${step.from}`);
    const outcome = stepOutcome(step);
    const clock = happen(step.node, `${at} ${whatOf(step)}${outcome === "" ? "" : `; ${outcome}`}`, at, [
      call,
      message,
    ]);
    ofStep.set(`${at} ${step.node}`, clock);
    for (const { client, what } of step.answered) happen(clientHost(client), `gets ${what}`, at, [clock]);
  });
  return events;
}

export function traceAsShiviz(counterexample: Counterexample): string {
  const lines = clockedEvents(counterexample).flatMap(({ host, clock, event }) => [
    event.replaceAll(/\s*[\n\r]+\s*/g, " "),
    `${host} ${JSON.stringify(clock)}`,
  ]);
  return `${[pattern, "", ...lines].join("\n")}\n`;
}

/**
 * The host that stands for a client. Names of hosts have no spaces. The colon makes the name differ from that of every
 * node, because those have no colon.
 */
function clientHost(client: string): string {
  return `client:${client.replaceAll(/\s+/g, "_")}`;
}
