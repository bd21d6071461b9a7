/**
 * A violation with everything that tables, diagrams and exports need to show it, and which step sent and which consumed
 * each of its messages. Only data: trace-table.ts, trace-html.ts and others show it.
 */
import type { SentMessage, TraceStep } from "../world/trace.ts";

export interface Counterexample {
  readonly nodes: readonly string[];
  readonly clients: readonly string[];
  readonly property: string;
  readonly what: string;
  readonly steps: readonly TraceStep[];
  /** As in PropertyViolation. */
  readonly circleFrom?: number;
  readonly criticalAt?: number;
  readonly closely?: true;
}

export interface MessagePath {
  readonly from: string;
  readonly to: string;
  readonly what: string;
  readonly sentAt: number;
  /** Undefined if the message is still on its way at the end, or was lost. */
  readonly consumedAt: number | undefined;
  /** Lost in a crash of its sender or receiver. */
  readonly isLost: boolean;
}

/**
 * The messages of a trace in the order in which they were sent. Those from one node to another are also consumed in
 * that order, as channels guarantee.
 */
export function messagePaths(steps: readonly TraceStep[]): MessagePath[] {
  const consumers = new Map<string, number[]>();
  steps.forEach(({ node, from, sentBy }, at) => {
    if (from === undefined || sentBy === undefined) return;
    const key = channel(sentBy, from, node);
    const known = consumers.get(key);
    if (known === undefined) consumers.set(key, [at]);
    else known.push(at);
  });
  return steps.flatMap(({ node, sent }, sentAt) =>
    sent.map((message) => {
      const { to, what } = message;
      const from = senderOf(message, node);
      const consumedAt = consumers.get(channel(sentAt, from, to))?.shift();
      const isLost =
        consumedAt === undefined &&
        steps.some((step, at) => at > sentAt && step.isCrash === true && (step.node === from || step.node === to));
      return { from, to, what, sentAt, consumedAt, isLost };
    }),
  );
}

function channel(step: number, from: string, to: string): string {
  return `${step} ${from} ${to}`;
}

function senderOf({ from }: SentMessage, node: string): string {
  return from ?? node;
}
